// Reads the response to a wait, which the daemon has summed up in `render/status/sum-up.ts`.

import { ConfetdError } from '../lib/index.ts';
import { type Problem, type RenderWaitResponse, Status_State } from '../proto/generated/render.ts';
import { STATES, stateName } from '../proto/index.ts';
import { FINDINGS } from './findings.ts';

/**
 * A finding that only a newer version knows counts as a failure.
 * @throws if the response has no verdict, since the absence of problems proves nothing.
 */
export function verdictOf({ verdict }: RenderWaitResponse) {
  if (verdict === undefined)
    throw new ConfetdError(
      'failed_precondition',
      "the daemon's answer has no verdict: use the same version of confetd and confetctl",
    );
  const activation = (['reloaded', 'updated'] as const).find((method) => method === verdict.activation);
  return {
    state: stateName(verdict),
    findings: verdict.findings.map((name) => FINDINGS.find((finding) => finding === name) ?? 'failed'),
    ...(activation && { activation }),
  };
}

/** Whether a notice is the warning of a file, such as `Unverified`, and not the problem of another one. */
export function isWarning({ state }: Problem): boolean {
  return state === Status_State.UNSPECIFIED;
}

/** The most severe first. A skipped value has no state, and comes last. */
export function sortedBySeverity(problems: readonly Problem[]): Problem[] {
  const rank = (one: Problem) => (isWarning(one) ? STATES.length : STATES.indexOf(stateName(one)));
  return problems.toSorted((a, b) => rank(a) - rank(b));
}
