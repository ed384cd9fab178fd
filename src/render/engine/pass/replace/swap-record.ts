import { messageOf } from '../../../../lib/index.js';
import type { Resource } from '../../../confdir/index.js';
import type { Reason } from '../../core/reasons.js';
import { reloaderOf } from '../../schedule/owed-reload.js';
import { subtreesReadBy } from '../../target/read-names.js';
import type { BegunSwap, DestinationState } from '../../target/record.js';
import type { Target } from '../../target/target.js';
import { askedAttributes, type Look } from '../compare.js';
import type { PassContext } from '../context.js';
import { type Draft, sha256 } from '../draft.js';
import { scopeOf } from '../guard.js';
import type { Result } from '../result.js';
import { fileToRestore } from './taken.js';

/** Whether the previous file has to stay available until everything after the swap has succeeded. */
export function keepsPrevious({ verifyCmd, groupName, rollbackOnReloadFailure, service }: Resource): boolean {
  return (
    verifyCmd !== undefined || groupName !== undefined || rollbackOnReloadFailure || service !== undefined
  );
}

/**
 * Records that a swap begins and that a reload will be due. The destination must not change until this has resolved.
 * If nothing follows the swap, a crash leaves nothing to make up for, so the record is written together with its end,
 * which saves a sync. Returns a function that withdraws the record.
 */
export async function recordSwap(
  target: Target,
  look: Look,
  draft: Draft,
  { states, pass }: PassContext,
): Promise<() => Promise<void>> {
  const { state, resource } = target;
  const { swap: before, reload: reloadBefore, cutOff } = state;
  const withdraw = (): void => {
    state.swap = before;
    state.reload = reloadBefore;
    state.cutOff = cutOff;
  };
  const reloads = reloaderOf(resource) !== undefined && !pass.syncOnly;
  const keeps = keepsPrevious(resource);
  // A file that was made for an item must be recorded as such, or it would never be removed.
  const durable = reloads || keeps || before !== undefined || resource.item !== undefined;
  try {
    // The current file may itself be unverified: then the one before it is the one to restore.
    const kept =
      before?.former !== undefined && look.now !== undefined && sha256(look.now.content) === before.sha256;
    const previous = fileToRestore(target, look.now);
    let former: BegunSwap['former'];
    if (kept) former = before.former;
    else if (previous === undefined) former = 'none';
    else if (keeps && states.directory !== undefined) {
      const { content, mode, uid, gid } = previous;
      await states.savePrevious(resource.dest, content);
      former = { mode, uid, gid };
    }
    // A service may already have read the file of an interrupted swap.
    const isUnknown = before !== undefined && resource.service !== undefined;
    const owed = isUnknown ? 'pending' : (before?.reloadBefore ?? reloadBefore);
    const { stamp, origin, madeFromKeys } = draft;
    state.swap = { ...stamp, origin, madeFromKeys, former, reloadBefore: owed };
    state.item = resource.item;
    if (reloads) {
      state.reload = 'pending';
      state.cutOff = undefined;
    }
    if (durable) await states.save(state);
  } catch (error) {
    withdraw();
    throw error;
  }
  return () => {
    withdraw();
    return durable ? states.save(state) : Promise.resolve();
  };
}

/** What the states of swapped targets contained before their swaps became final. */
export type Before = ReadonlyMap<Target, Adopted>;
type Adopted = Pick<
  DestinationState,
  'swap' | 'applied' | 'origin' | 'madeFromKeys' | 'scope' | 'read' | 'asked' | 'made'
>;

/** Makes the recorded swaps final. Returns what the states contained before, so that they can still be undone. */
export function adopt(targets: readonly Target[]): Before {
  const before = new Map<Target, Adopted>();
  for (const target of targets) {
    const { state, resource } = target;
    const { swap, applied, origin, madeFromKeys, scope, read, asked, made } = state;
    if (swap === undefined) continue;
    before.set(target, { swap, applied, origin, madeFromKeys, scope, read, asked, made });
    state.applied = { revision: swap.revision, nowMs: swap.nowMs, sha256: swap.sha256 };
    state.origin = swap.origin;
    state.madeFromKeys = swap.madeFromKeys;
    state.scope = scopeOf(resource);
    state.read = subtreesReadBy(target);
    state.asked = askedAttributes(resource);
    state.made ||= swap.former === 'none';
    state.swap = undefined;
  }
  return before;
}

/**
 * Saves the states after everything that follows the swaps, and adds the errors to the results. A state that wasn't
 * saved causes at most one extra reload after the next start.
 */
export async function clearRecords(
  results: readonly Result[],
  targets: ReadonlySet<Target>,
  { states }: PassContext,
): Promise<readonly Result[]> {
  const unsaved = new Map<Target, Reason>();
  await Promise.all(
    [...targets].map(async (target) => {
      const { state, resource } = target;
      try {
        await states.save(state);
        if (keepsPrevious(resource) && state.swap === undefined) await states.dropPrevious(resource.dest);
      } catch (error) {
        const detail = `can't save the state of ${resource.dest}: ${messageOf(error)}`;
        unsaved.set(target, { code: 'StateFailed', detail });
      }
    }),
  );
  return results.map((result) => {
    const reason = unsaved.get(result.target);
    return reason === undefined ? result : { ...result, status: 'failed', reason };
  });
}
