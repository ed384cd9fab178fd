import type { Reason } from '../core/reasons.js';
import type { Work } from '../schedule/reload-group.js';
import { admit, avoidObstacles } from './activate/admission.js';
import { reloadByCommand } from './activate/by-command.js';
import { applyToService } from './activate/by-service.js';
import { type Reader, readerOf } from './activate/reader.js';
import { type Turn, takeTurn, withKeysOfTurn } from './activate/rollout.js';
import type { PassContext } from './context.js';
import { isProposal, type Proposal, propose } from './propose.js';
import { type PreviousFiles, restoreAll } from './replace/restore.js';
import { discardAll, isStaged, type Staged, stage } from './replace/stage.js';
import { swap } from './replace/swap.js';
import { fileToRestore } from './replace/taken.js';
import { isObstacle, NO_RELOAD, type PassResult, type Result, undone } from './result.js';
import { verify } from './verify.js';

/**
 * Runs one pass over a reload group: brings all due files up to date with the keys, then has them taken up, by a reload
 * command or by the service that reads them. Never rejects: failures are part of the results.
 */
export async function runPass(work: Work, newest: PassContext): Promise<PassResult> {
  const context = withKeysOfTurn(work, newest);
  const reader = readerOf(work, context);

  // Render and compare. A service doesn't get every change immediately.
  let proposed = await proposeAll(work, context);
  if (reader === undefined) return replaceAll(undefined, { proposed, isLate: () => false }, work, context);
  proposed = await admit(reader, proposed, work, context);
  const turn = await takeTurn(reader, proposed, work, context);
  const done = await replaceAll(reader, turn, work, context);
  turn.end(done);
  return done;
}

/** Replaces the files that differ, and has them taken up. */
async function replaceAll(
  reader: Reader | undefined,
  { proposed, isLate }: Pick<Turn, 'proposed' | 'isLate'>,
  work: Work,
  context: PassContext,
): Promise<PassResult> {
  const { due, members, atomic } = work;

  // Stage and check: nothing that is visible to others.
  let prepared: readonly (Staged | Result)[] = await Promise.all(
    proposed.map(async (one) => (isProposal(one) ? stage(one, context) : one)),
  );
  if (context.stopping.aborted && due.length > 0)
    return { results: await discardAll(prepared, 'stopped'), ...NO_RELOAD };
  if (reader !== undefined) prepared = await avoidObstacles(reader, prepared, context);
  if (atomic) prepared = await allOrNone(prepared);
  if (isLate()) prepared = await discardAll(prepared, 'postponed');

  // Swap all together, so that the files of one service differ in age as briefly as possible.
  const previousFiles: PreviousFiles = new Map(
    prepared
      .filter(isStaged)
      .map(({ target, look }) => [target, { path: look.path, now: fileToRestore(target, look.now) }]),
  );
  const results = await Promise.all(prepared.map(async (one) => (isStaged(one) ? swap(one, context) : one)));
  const swapped = members.filter(({ state }) => state.swap !== undefined);
  const torn = atomic
    ? results.find(({ target, status }) => previousFiles.has(target) && status === 'failed')
    : undefined;
  if (torn !== undefined) {
    await restoreAll(swapped, previousFiles, context);
    const reason = groupReason('GroupRolledBack', torn);
    return { results: undone(results, new Set(swapped), reason, context), ...NO_RELOAD };
  }

  // Verify; if that fails, the previous files are restored.
  const refused = await verify(members, previousFiles, context);
  if (refused !== undefined)
    return { results: undone(results, new Set(swapped), refused, context), ...NO_RELOAD };

  // Have the files taken up. If that fails, the previous ones may be restored. Then clear the records.
  return reader === undefined
    ? reloadByCommand(work, results, previousFiles, context)
    : applyToService(reader, work, results, previousFiles, context);
}

async function proposeAll(
  { due, members }: Work,
  context: PassContext,
): Promise<readonly (Proposal | Result)[]> {
  const beganAtMs = context.deps.clock.monotonicMs();
  const known = new Set(
    members.map(({ state }) => (state.applied === undefined ? undefined : state.item?.of)),
  );
  return Promise.all(
    due.map((target) => {
      const { item } = target.resource;
      const isNewItem = item !== undefined && target.state.applied === undefined && known.has(item.of);
      return propose(target, target.begin(beganAtMs), isNewItem, context);
    }),
  );
}

/** In an atomic group, if one of the due files can't be swapped, none is. */
async function allOrNone(prepared: readonly (Staged | Result)[]): Promise<readonly (Staged | Result)[]> {
  const culprit = prepared.find((one): one is Result => !isStaged(one) && isObstacle(one));
  if (culprit === undefined) return prepared;
  return discardAll(prepared, 'held', groupReason('GroupBlocked', culprit));
}

function groupReason(code: 'GroupBlocked' | 'GroupRolledBack', { target, reason }: Result): Reason {
  return { code, by: target.resource.dest, cause: reason ?? { code: 'Applying' } };
}
