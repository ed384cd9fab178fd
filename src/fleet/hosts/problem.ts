import * as v from 'valibot';
import type { Problem } from '../../proto/generated/render.js';
import type { EveryField } from '../../proto/index.js';
import { ReportedReasonSchema, reportedReason } from './reason.js';
import { CountSchema } from './summary.js';

/** See `Problem` in render.proto. */
export const ReportedProblemSchema = v.object({
  subject: v.string(),
  reason: ReportedReasonSchema,
  more: CountSchema,
});
/** An entry of a daemon's list of problems, as a host writes it into the store. */
export type ReportedProblem = Readonly<v.InferOutput<typeof ReportedProblemSchema>>;

export function reportedProblem({ subject, reason, more }: Problem): ReportedProblem {
  return { subject, reason: reportedReason(reason), more } satisfies EveryField<Problem, 'scope'>;
}
