import { sleep } from '../../../../lib/io/index.js';
import type { FileChange } from '../../../service/index.js';
import type { Work } from '../../schedule/reload-group.js';
import type { PassContext } from '../context.js';
import { isProposal, leave, type Proposal } from '../propose.js';
import { isStaged, type Staged, withdraw } from '../replace/stage.js';
import { takenContent } from '../replace/taken.js';
import type { Result } from '../result.js';
import type { Reader } from './reader.js';
import { isRefused, refusalReason } from './refusals.js';

/**
 * Decides which changes a service may get now. Contents that it has refused aren't tried again, and a reload that would
 * come too soon after the last one waits before anything is staged, so that later changes join it.
 */
export async function admit(
  reader: Reader,
  proposed: readonly (Proposal | Result)[],
  work: Work,
  context: PassContext,
): Promise<readonly (Proposal | Result)[]> {
  const admitted = withoutRefused(proposed, work, context);
  const postponedMs = await waitForTurn(reader, admitted.filter(isProposal), work, context);
  if (postponedMs === 0) return admitted;
  const { reason } = work.pacing;
  return admitted.map((one) => (isProposal(one) ? leave(one, 'postponed', { reason, postponedMs }) : one));
}

function withoutRefused(
  proposed: readonly (Proposal | Result)[],
  { atomic }: Work,
  context: PassContext,
): readonly (Proposal | Result)[] {
  const isKnown = ({ target, draft }: Proposal): boolean => isRefused(target, draft.stamp.sha256, context);
  // The files of an atomic group are tried together as soon as one of them is new.
  if (atomic && !proposed.filter(isProposal).every(isKnown)) return proposed;
  return proposed.map((one) =>
    isProposal(one) && isKnown(one) ? leave(one, 'refused', { reason: refusalReason(one.target) }) : one,
  );
}

/** Waits for a random part of reload_splay. Returns how long the changes are postponed; 0 if it is their turn. */
async function waitForTurn(
  { spec, service }: Reader,
  proposals: readonly Proposal[],
  { members, pacing }: Work,
  context: PassContext,
): Promise<number> {
  if (proposals.length === 0) return 0;
  for (const { due } of proposals) pacing.swapped(due, spec.name);
  const changed = proposals.map(({ target }) => target);
  const { postponedMs, restMs } = pacing.turnToSwap(changed, members, context);
  if (postponedMs + restMs === 0) return 0;
  const isUnproven = members.some(({ state }) => state.reload === 'pending');
  if (!isUnproven && (await service.prepare(proposals.map(changeOf))).method === 'runtime') return 0;
  if (restMs > 0) await sleep(context.deps.clock, restMs, context.stopping);
  return postponedMs;
}

/** Withdraws what would harm the service although its check has accepted it. */
export async function avoidObstacles(
  { spec, service }: Reader,
  prepared: readonly (Staged | Result)[],
  { sensitivity }: PassContext,
): Promise<readonly (Staged | Result)[]> {
  const staged = prepared.filter(isStaged);
  if (staged.length === 0) return prepared;
  const { conflicts } = await service.prepare(staged.map(changeOf));
  return Promise.all(
    prepared.map(async (one) => {
      if (!isStaged(one)) return one;
      const found = conflicts.get(one.target.resource.dest);
      if (found === undefined) return one;
      const redact = sensitivity.outputRedactor([one.target.resource]);
      return withdraw(one, 'failed', { code: 'ServiceConflict', service: spec.name, detail: redact(found) });
    }),
  );
}

function changeOf({ target, draft, look }: Proposal): FileChange {
  return { dest: target.resource.dest, before: takenContent(target, look.now), after: draft.content };
}
