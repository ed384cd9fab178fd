import { dirname } from 'node:path';
import { systemCode } from '../../../../lib/index.js';
import { reasonOf } from '../../core/reasons.js';
import type { Attributes } from '../../disk/files.js';
import type { Target } from '../../target/target.js';
import type { PassContext } from '../context.js';
import type { Swapped } from '../facts.js';
import { type Result, resultOf } from '../result.js';
import { keepBackup, keepOriginal } from './backup.js';
import type { Staged } from './stage.js';

/** Replaces a destination with its staged file, after a backup. Never rejects. */
export async function swap(staged: Staged, context: PassContext): Promise<Result> {
  const { target, due, draft, look, drift } = staged;
  const { resource } = target;
  const { dest } = resource;
  const { revision, content } = draft;
  const { files, clock, log } = context.deps;
  let isReplaced = false;
  try {
    await keepOriginal(target, look, context);
    await keepBackup(resource, look, context);
    if (content === undefined || staged.path === undefined) await files.remove(look.path);
    else await swapFile(target, staged.path, { path: look.path, attributes: look.wanted, content }, context);
    isReplaced = true;
    const swappedAtMs = clock.monotonicMs();
    const durable = files.syncDirectory(dirname(look.path));
    target.swaps++;
    target.swappedAtMs = clock.wallMs();
    target.reportedDrift = '';
    target.isRenewed = false;
    const [before, after] = [look.now?.content, content];
    const isSensitive = context.sensitivity.isSensitive(resource);
    const fact: Swapped = {
      type: 'swapped',
      target,
      due,
      revision,
      before,
      after,
      isSensitive,
      drift,
      atMs: swappedAtMs,
    };
    // Otherwise it is reported with what the service has said.
    const isFinal = resource.service === undefined || context.pass.syncOnly;
    if (isFinal) context.report(fact);
    await durable;
    const what = content === undefined ? 'removed' : 'updated';
    const reason = drift ? 'the file was edited by hand' : target.history.because(due);
    log.info(
      { dest, resource: resource.name, revision, because: reason },
      `Target config ${dest} has been ${what}`,
    );
    return resultOf(target, due, 'written', { revision, swappedAtMs, swapped: isFinal ? undefined : fact });
  } catch (error) {
    // A swap that stays recorded is verified, reloaded and counted as applied.
    if (!isReplaced) await staged.discard();
    return resultOf(target, due, 'failed', { revision, reason: reasonOf(error) });
  }
}

/** Replaces a destination with a staged file. That is durable once its directory has been synced. */
export async function swapFile(
  target: Target,
  staged: string,
  { path, attributes, content }: { path: string; attributes: Attributes; content: Buffer },
  { deps: { files } }: PassContext,
): Promise<void> {
  const { inPlace, stageDir } = target.resource;
  // The destination has changed by then, so this can't make the swap fail. The next start removes what is left.
  const removeStaged = (): Promise<void> => files.remove(staged).catch(() => undefined);
  const writeThrough = async (): Promise<void> => {
    await files.overwrite(path, attributes, content);
    await removeStaged();
  };
  try {
    if (inPlace) await writeThrough();
    else await files.rename(staged, path);
  } catch (error) {
    const code = systemCode(error);
    if (inPlace && code === 'ENOENT') {
      // There is no file whose attributes could be kept.
      await files.create(path, attributes, content);
      await removeStaged();
    } else if (code === 'EBUSY' || (code === 'EXDEV' && stageDir === undefined)) {
      // A bind mount: others have mounted the inode, so it must stay.
      await writeThrough();
    } else throw error;
  }
  target.fileVersion = await files.version(path);
}
