import { dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../../../lib/index.js';
import type { FileNow } from '../../disk/files.js';
import type { Target } from '../../target/target.js';
import type { Reloaded } from '../activate/reload.js';
import type { PassContext } from '../context.js';
import { sha256 } from '../draft.js';
import { keepEdit } from './backup.js';
import { stageFile } from './stage.js';
import { swapFile } from './swap.js';
import type { Before } from './swap-record.js';

/** The files as they were before the swaps of this process; `now` is undefined if there was none. */
export type PreviousFiles = ReadonlyMap<Target, { readonly path: string; readonly now: FileNow | undefined }>;

/**
 * Restores the files from before the swaps that are still recorded. If a file can't be restored, this is logged and
 * the record stays. Returns the targets that are as they were before.
 */
export async function restoreAll(
  targets: readonly Target[],
  previousFiles: PreviousFiles,
  context: PassContext,
): Promise<readonly Target[]> {
  // All files are restored before the first record is cleared: after a crash in between, all records are still there
  // and the next start continues.
  const restored = await Promise.all(targets.map((target) => restoreFile(target, previousFiles, context)));
  const there = targets.filter((_target, at) => restored[at] === true);
  await Promise.all(there.map((target) => clearRecord(target, context)));
  return targets.filter(({ state }) => state.swap === undefined);
}

async function restoreFile(
  target: Target,
  previousFiles: PreviousFiles,
  context: PassContext,
): Promise<boolean> {
  const { state, resource } = target;
  const { files } = context.deps;
  if (state.swap === undefined) return true;
  try {
    const path = previousFiles.get(target)?.path ?? (await files.resolve(resource.dest));
    const former = await previousOf(target, previousFiles, context);
    const now = await files.read(path);
    const known = [state.swap.sha256, former && sha256(former.content)];
    if (now !== undefined && !known.includes(sha256(now.content))) await keepEdit(resource, now, context);
    if (former === undefined) {
      await files.remove(path);
      await files.syncDirectory(dirname(path));
    } else if (!isDeepStrictEqual(former, now)) {
      // Otherwise it is still in place, because the swap failed or a crash prevented it.
      const { content } = former;
      const stage = await stageFile(target, { path, now }, former, content, context);
      await swapFile(target, stage, { path, attributes: former, content }, context);
      await files.syncDirectory(dirname(path));
    }
    return true;
  } catch (error) {
    const { dest } = resource;
    context.deps.log.error({ dest, error: messageOf(error) }, `the previous ${dest} can't be restored`);
    return false;
  }
}

async function clearRecord(target: Target, context: PassContext): Promise<void> {
  const { state, resource } = target;
  const { swap } = state;
  if (swap === undefined) return;
  state.swap = undefined;
  state.reload = swap.reloadBefore;
  const { dest } = resource;
  const { log } = context.deps;
  log.warn({ dest }, `Target config ${dest} has been restored`);
  try {
    await context.states.save(state);
    await context.states.dropPrevious(dest);
  } catch (error) {
    // The next start finds the record and restores the file again.
    log.error({ dest, error: messageOf(error) }, `can't save that ${dest} has been restored`);
  }
}

/** The file from before the recorded swap; undefined if there was none. */
async function previousOf(
  target: Target,
  previousFiles: PreviousFiles,
  context: PassContext,
): Promise<FileNow | undefined> {
  const { former } = target.state.swap ?? {};
  if (former === 'none') return undefined;
  const kept = former && (await context.states.previous(target.resource.dest));
  const previous = former && kept ? { ...kept, ...former } : previousFiles.get(target)?.now;
  if (previous !== undefined) return previous;
  throw new Error(former === undefined ? 'its content was not saved' : 'its saved copy is missing');
}

/**
 * After a failed reload, restores the previous files of the resources with `rollback_on_reload_failure`. Returns
 * their targets, which need another reload.
 */
export async function rollBack(
  failed: Reloaded,
  before: Before,
  previousFiles: PreviousFiles,
  context: PassContext,
): Promise<readonly Target[]> {
  const swapped = [...before.keys()].filter(
    ({ resource }) => resource.rollbackOnReloadFailure && failed.dests.includes(resource.dest),
  );
  if (swapped.length === 0 || context.ended.aborted) return [];
  for (const target of swapped) Object.assign(target.state, before.get(target));
  const back = await restoreAll(swapped, previousFiles, context);
  for (const { state } of back) state.reload = 'pending';
  const dests = back.map(({ resource }) => resource.dest);
  if (dests.length > 0)
    context.report({ type: 'restored', dests, command: failed.command, outcome: failed.outcome });
  return back;
}

/**
 * Repairs a group whose swaps were interrupted by a crash. If only some of the files are new, the previous ones are
 * restored, so that a service that starts meanwhile never reads half of a change, even while the source is
 * unavailable. If all are new they stay, and the next pass verifies and reloads them. Paused files are left alone.
 */
export async function repairGroup(members: readonly Target[], context: PassContext): Promise<void> {
  const begun = members.filter(
    ({ state, resource }) => state.swap !== undefined && context.pauses.reason(resource.dest) === undefined,
  );
  // A service may have read the new files before the crash, even if their keys have changed back since.
  for (const { state, resource } of begun)
    if (state.swap !== undefined && resource.service !== undefined)
      state.swap = { ...state.swap, reloadBefore: 'pending' };
  const swapped = await Promise.all(begun.map((target) => isInPlace(target, context)));
  if (swapped.every(Boolean)) return;
  const dests = begun.map(({ resource }) => resource.dest);
  context.deps.log.warn({ dests }, 'a swap of these files was interrupted: the previous ones are restored');
  await restoreAll(begun, new Map(), context);
}

async function isInPlace({ state, resource }: Target, { deps: { files } }: PassContext): Promise<boolean> {
  try {
    const now = await files.read(await files.resolve(resource.dest));
    return (now === undefined ? '' : sha256(now.content)) === state.swap?.sha256;
  } catch {
    return false;
  }
}
