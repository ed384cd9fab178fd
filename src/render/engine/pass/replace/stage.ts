import { hash } from 'node:crypto';
import { basename, dirname, join } from 'node:path';
import { ConfetdError, systemCode } from '../../../../lib/index.js';
import type { Resource } from '../../../confdir/index.js';
import { type Reason, reasonOf } from '../../core/reasons.js';
import { type Attributes, withoutSetId } from '../../disk/files.js';
import type { StagingPlace, StaleFiles } from '../../disk/stale-files.js';
import type { PassOutcome } from '../../target/history.js';
import type { Target } from '../../target/target.js';
import { check } from '../check.js';
import type { Look } from '../compare.js';
import type { PassContext } from '../context.js';
import { leave, type Proposal } from '../propose.js';
import { type Result, resultOf } from '../result.js';
import { recordSwap } from './swap-record.js';

/** Checked and recorded, ready to be swapped in. */
export interface Staged extends Proposal {
  /** The staged file; undefined if the destination is to be removed. */
  readonly path: string | undefined;
  /** Removes the staged file, and the record of the swap. */
  discard(): Promise<void>;
}

export function isStaged(one: Staged | Result): one is Staged {
  return 'discard' in one;
}

/** Discards everything that is staged. */
export function discardAll(
  prepared: readonly (Staged | Result)[],
  status: 'held' | 'postponed' | 'stopped',
  reason?: Reason,
): Promise<readonly Result[]> {
  return Promise.all(prepared.map(async (one) => (isStaged(one) ? withdraw(one, status, reason) : one)));
}

/** Discards a staged file. Returns the result for it. */
export async function withdraw(staged: Staged, status: PassOutcome, reason?: Reason): Promise<Result> {
  await staged.discard();
  return leave(staged, status, { reason });
}

/**
 * Writes a proposal to a staged file, checks it, and records the swap. Never rejects: a failure is returned as a
 * result.
 */
export async function stage(proposal: Proposal, context: PassContext): Promise<Staged | Result> {
  const { target, due, draft } = proposal;
  const { checkCmd, absent } = target.resource;
  const isChecked = checkCmd !== undefined && !context.pass.syncOnly && !absent;
  target.waitsFor &&= { code: 'Applying' };
  try {
    const made = await (isChecked ? stageThenCheck : stageAndRecord)(proposal, context);
    return { ...proposal, ...made };
  } catch (error) {
    const status = context.stopping.aborted ? 'stopped' : 'failed';
    return resultOf(target, due, status, { reason: reasonOf(error), revision: draft.revision });
  }
}

type Made = Pick<Staged, 'path' | 'discard'>;

/** Records the swap only after the check has passed, since a failed check must not cause a reload. */
async function stageThenCheck(proposal: Proposal, context: PassContext): Promise<Made> {
  const { target, draft, look: found } = proposal;
  const { content, revision } = draft;
  if (content === undefined) return stageAndRecord(proposal, context);
  const { files, log } = context.deps;
  const { staged, like } = await prepare(target.resource, found, context);
  const copy = await files.createCheckCopy(staged, found.wanted, content, like);
  const path = copy?.path ?? (await writeDraft(proposal, content, context));
  const remove = (): Promise<void> => (copy?.remove() ?? files.remove(path)).catch(() => undefined);
  try {
    await check(target, { path, content, revision }, context);
    if (copy === undefined) {
      const withdraw = await recordSwap(target, found, draft, context);
      return { path, discard: () => discard(path, withdraw, context) };
    }
  } catch (error) {
    // Saves the outcome of the check, best effort.
    await context.states.save(target.state).catch(() => undefined);
    if (context.pass.keepStage) log.info({}, `Keeping staged file: ${path}`);
    else await remove();
    throw error;
  }
  // Staged only now, so that other accounts can't change it while the check runs.
  await remove();
  return stageAndRecord(proposal, context);
}

/** Without a check between staging and swapping, the swap can be recorded while the file is being staged. */
async function stageAndRecord(proposal: Proposal, context: PassContext): Promise<Made> {
  const { target, draft, look: found } = proposal;
  const [staged, recorded] = await Promise.allSettled([
    draft.content === undefined ? undefined : writeDraft(proposal, draft.content, context),
    recordSwap(target, found, draft, context),
  ]);
  const path = staged.status === 'fulfilled' ? staged.value : undefined;
  const withdraw = recorded.status === 'fulfilled' ? recorded.value : undefined;
  if (staged.status === 'fulfilled' && withdraw !== undefined) {
    return { path, discard: () => discard(path, withdraw, context) };
  }
  await discard(path, withdraw, context);
  throw staged.status === 'rejected' ? staged.reason : (recorded as PromiseRejectedResult).reason;
}

/** Best effort: a staged file that remains is removed at the next start. */
async function discard(
  path: string | undefined,
  withdraw: (() => Promise<void>) | undefined,
  { deps: { files } }: PassContext,
): Promise<void> {
  await Promise.allSettled([path === undefined ? undefined : files.remove(path), withdraw?.()]);
}

/** Stages a file with its final mode and owner. Returns its path. */
async function writeDraft(
  { target, look: found }: Proposal,
  content: Buffer,
  context: PassContext,
): Promise<string> {
  const { uid, gid, owner, group } = target.resource;
  const { wanted } = found;
  try {
    return await stageFile(target, found, wanted, content, context);
  } catch (error) {
    // The file belongs to another user, and no owner was requested: only root can preserve it.
    if (systemCode(error) !== 'EPERM' || (uid ?? gid ?? owner ?? group) !== undefined) throw error;
    const own = { mode: withoutSetId(wanted.mode), uid: undefined, gid: undefined };
    return stageFile(target, found, own, content, context);
  }
}

/**
 * Writes a file that can replace the one at `path`, with its ACL and extended attributes. Its content is durable, its
 * name isn't.
 */
export async function stageFile(
  target: Target,
  found: Pick<Look, 'path' | 'now'>,
  attributes: Attributes,
  content: Buffer,
  context: PassContext,
): Promise<string> {
  const { staged, like } = await prepare(target.resource, found, context);
  await context.deps.files.create(staged, attributes, content, like);
  return staged;
}

/** Chooses the path of a staged file, and the file whose ACL and extended attributes it gets. */
async function prepare(
  resource: Resource,
  { path, now }: Pick<Look, 'path' | 'now'>,
  context: PassContext,
): Promise<{ readonly staged: string; readonly like: string | undefined }> {
  const { files, random } = context.deps;
  const { directory, beginning } = placeOf(resource, path);
  if (resource.stageDir !== undefined) await checkStageDir(resource, path, context);
  const staged = join(directory, `${beginning}${hex(files.process)}${hex(random.uint32())}`);
  // A file that is overwritten in place keeps them anyway.
  return { staged, like: now === undefined || resource.inPlace ? undefined : path };
}

/** Next to the destination, so that relative includes work and the swap is a rename, unless the resource says otherwise. */
function placeOf({ stageDir }: Resource, path: string): StagingPlace {
  const name = basename(path);
  if (stageDir === undefined) return { directory: dirname(path), beginning: `.${name}.` };
  // Destinations with the same file name may share the directory.
  const digest = hash('sha256', path).slice(0, 8);
  return { directory: stageDir, beginning: `.${name}-${digest}.` };
}

/**
 * Without a rename the service could read half a file, so a directory that doesn't allow one is refused before
 * anything changes.
 */
async function checkStageDir(
  resource: Resource,
  path: string,
  { deps: { files } }: PassContext,
): Promise<void> {
  const { stageDir = '', dest, position, inPlace, createDestDirs } = resource;
  const wrong = (what: string): ConfetdError =>
    new ConfetdError('config', `${position.file}:${position.line}: stage_dir ${stageDir} ${what}`);
  try {
    if (createDestDirs) await files.makeDirectory(stageDir, 0o755);
    if (inPlace || (await files.canRename(stageDir, dirname(path)))) return;
  } catch (error) {
    if (systemCode(error) !== 'ENOENT') throw error;
    throw wrong("doesn't exist: create it, or write create_dest_dirs = true");
  }
  throw wrong(`is on another file system or mount than ${dest}: choose a directory on the same one`);
}

/** Removes the staged files of a destination that were left by interrupted passes. */
export async function removeStale(
  resource: Resource,
  stale: StaleFiles,
  { deps: { files, log } }: PassContext,
): Promise<void> {
  const { dest } = resource;
  try {
    for (const path of await stale.remove(placeOf(resource, await files.resolve(dest))))
      log.info({ dest, path }, 'removed a stale staged file');
  } catch {
    // The pass reports a missing or inaccessible directory.
  }
}

function hex(word: number): string {
  return word.toString(16).padStart(8, '0');
}
