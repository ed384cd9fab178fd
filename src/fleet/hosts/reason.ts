import * as v from 'valibot';
import type { NextStep, Reason } from '../../proto/generated/render.ts';
import { type EveryField, STEP_COMMANDS, type Step } from '../../proto/index.ts';
import { RevisionSchema } from '../records/parse.ts';
import { limitJsonLength, listOf, StringsSchema, truncateMiddle } from './bounds.ts';

/** See `NextStep` in render.proto. Whoever reads a record has reached the store already, and needs no flags for it. */
const StepSchema = v.object({
  text: v.string(),
  command: v.fallback(v.optional(v.picklist(STEP_COMMANDS)), undefined),
  operands: v.optional(StringsSchema),
  revision: v.optional(RevisionSchema),
  hosts: v.optional(v.string()),
  isDetail: v.optional(v.boolean()),
} satisfies EveryField<NextStep, 'storeFlags'>);

/** Readers of a report don't need these fields. Most of them, such as the output of a command, are quoted in the message. */
type Unreported =
  | 'quotes'
  | 'exit'
  | 'output'
  | 'service'
  | 'cause'
  | 'until'
  | 'all'
  | 'keys'
  | 'count'
  | 'minimum'
  | 'errno'
  | 'usesLastValid'
  | 'since';

/** See `Reason` in render.proto. Fields that don't apply are absent. */
export const ReasonSchema = v.object({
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
  isOptional: v.optional(v.boolean()),
  by: v.optional(v.string()),
  rollout: v.optional(v.string()),
  host: v.optional(v.string()),
} satisfies EveryField<Reason, Unreported>);

/** The fields of a reason or a warning that all readers have. A daemon that is asked directly sends more. */
export type CommonReason = Readonly<Omit<v.InferOutput<typeof ReasonSchema>, 'steps'>> & {
  readonly steps?: readonly Step[] | undefined;
};

export const NO_REASON = { code: '', message: '' };

/** In characters of JSON. */
const MAX_STEPS_LENGTH = 1_200;

/** Limits the size of a reason, and leaves out the fields that records don't have. */
export function abridgeReason(reason: CommonReason = NO_REASON): v.InferOutput<typeof ReasonSchema> {
  const steps = (reason.steps ?? []).map((step) => ({
    ...nonEmptyFields(StepSchema, step),
    text: step.text,
  }));
  return {
    ...nonEmptyFields(ReasonSchema, { ...reason, steps: limitJsonLength(MAX_STEPS_LENGTH, steps) }),
    code: reason.code,
    message: truncateMiddle(reason.message),
  };
}

/** Picks the fields that a schema has, except for 0, false, and empty strings and lists. */
function nonEmptyFields<Name extends string>(
  { entries }: { readonly entries: Readonly<Record<Name, unknown>> },
  message: Readonly<Partial<Record<NoInfer<Name>, unknown>>>,
): object {
  return Object.fromEntries(
    (Object.keys(entries) as Name[])
      .map((name) => [name, message[name]] as const)
      .filter(([, value]) => (Array.isArray(value) ? value.length > 0 : value)),
  );
}
