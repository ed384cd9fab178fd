import { dirname } from 'node:path';
import { messageOf } from '../../../lib/index.ts';
import { hasPrivateKey } from '../../../lib/text/index.ts';
import { runForFiles } from '../../../services/index.ts';
import type { RenderFiles } from '../../disk/index.ts';
import type { RenderDeps } from '../../wiring.ts';
import { lacksCapability, wasDenied } from './privileges.ts';
import { ReadWatch, showsReads } from './reads.ts';
import { OUT_OF_TIME, type SandboxCommand, type SandboxFile, type SandboxResult } from './types.ts';

type Deps = Pick<RenderDeps, 'run' | 'files'>;

/**
 * Writes the files to their real destinations, runs the commands, and restores the previous files. Only for a host that
 * is discarded afterwards: a service could load the files meanwhile, and new directories and what the commands write stay.
 */
export async function runAtDestinations(
  deps: Deps,
  files: readonly SandboxFile[],
  commands: readonly SandboxCommand[],
  signal: AbortSignal,
): Promise<readonly SandboxResult[]> {
  const restores: (() => Promise<void>)[] = [];
  try {
    for (const file of files) restores.unshift(await install(file, deps.files));
    return await Array.fromAsync(commands, (command) => runCommand(deps, command, signal));
  } catch (error) {
    const reason = `the files can't be written to their destinations: ${messageOf(error)}`;
    return commands.map(() => ({ type: 'unfinished', reason }));
  } finally {
    for (const restore of restores) await restore();
  }
}

/** Returns the function that undoes it. */
async function install(
  { dest, content, mode, uid, gid }: SandboxFile,
  files: RenderFiles,
): Promise<() => Promise<void>> {
  await files.makeDirectory(dirname(dest), 0o755);
  const path = await files.resolve(dest);
  const previous = await files.read(path);
  const attributes = {
    mode: mode ?? previous?.mode ?? (hasPrivateKey(content) ? 0o600 : 0o644),
    ...(files.isRoot ? { uid, gid } : { uid: undefined, gid: undefined }),
  };
  if (content === undefined) await files.remove(path);
  else await files[previous === undefined ? 'create' : 'overwrite'](path, attributes, content);
  if (previous === undefined) return () => files.remove(path);
  return () => files[content === undefined ? 'create' : 'overwrite'](path, previous, previous.content);
}

async function runCommand(
  { run, files: { isRoot } }: Deps,
  { kind, command, dests, revision, timeoutMs, context }: SandboxCommand,
  signal: AbortSignal,
): Promise<SandboxResult> {
  const target = { dests, revision, context, staged: kind === 'check' ? dests[0] : undefined };
  const reads = new ReadWatch(dests.filter(showsReads));
  const result = await runForFiles(run, command, target, { timeoutMs, signal });
  if (signal.aborted) return { type: 'unfinished', reason: OUT_OF_TIME };
  if ((isRoot ? lacksCapability : wasDenied)(result)) return { type: 'denied', ...result };
  return { type: 'ran', ...result, unread: reads.unread };
}
