import * as v from 'valibot';
import { STEP_COMMANDS } from '../../proto/index.js';
import { RevisionSchema } from '../records/parse.js';
import { limitJsonLength, listOf, StringsSchema, truncateMiddle } from './bounds.js';
import type { ReasonFields } from './status.js';

/** See `NextStep` in render.proto. Whoever reads a record has reached the store already, and needs no flags for it. */
const StepSchema = v.object({
  text: v.string(),
  command: v.fallback(v.optional(v.picklist(STEP_COMMANDS)), undefined),
  operands: v.optional(StringsSchema),
  revision: v.optional(RevisionSchema),
  hosts: v.optional(v.string()),
  isDetail: v.optional(v.boolean()),
});

/** See `Reason` in render.proto. Fields that don't apply are absent. */
export const ReportedReasonSchema = v.object({
  code: v.string(),
  /** After a failure, this includes the last lines of the command or the service. */
  message: v.string(),
  summary: v.optional(v.string()),
  steps: v.optional(listOf(StepSchema)),
  caveat: v.optional(v.string()),
  severity: v.optional(v.string()),
  isError: v.optional(v.boolean()),
  rolledBack: v.optional(v.boolean()),
  item: v.optional(v.string()),
  isExpected: v.optional(v.boolean()),
  by: v.optional(v.string()),
  rollout: v.optional(v.string()),
  host: v.optional(v.string()),
});
/** A reason or a warning, as a host writes it into the store. */
export type ReportedReason = Readonly<v.InferOutput<typeof ReportedReasonSchema>>;

/** In characters of JSON. */
const MAX_STEPS_LENGTH = 1_200;

export function reportedReason(reason: ReasonFields | undefined): ReportedReason {
  if (reason === undefined) return { code: '', message: '' };
  const {
    code,
    message,
    summary,
    caveat,
    severity,
    isError,
    rolledBack,
    item,
    isExpected,
    by,
    rollout,
    host,
  } = reason;
  const steps = reason.steps.map(({ text, command, operands, revision, hosts, isDetail }) => ({
    text,
    ...withoutEmpty({ command, operands, revision, hosts, isDetail }),
  }));
  const fields = { summary, caveat, severity, isError, rolledBack, item, isExpected, by, rollout, host };
  return {
    code,
    message: truncateMiddle(message),
    ...withoutEmpty({ ...fields, steps: limitJsonLength(MAX_STEPS_LENGTH, steps) }),
  };
}

function withoutEmpty(fields: object): object {
  return Object.fromEntries(
    Object.entries(fields).filter(([, value]) => (Array.isArray(value) ? value.length > 0 : value)),
  );
}
