import { chmod, chown, mkdir, readdir, rm, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { makeTemporaryDirectory } from '../../../lib/node/index.js';
import { commandText, hasSrcPlaceholder, type RunCommand } from '../../../lib/subprocess/index.js';
import type { RenderDeps } from '../../engine/index.js';
import { runForFiles } from '../../service/index.js';
import { wasDenied, wasNotExecutable } from './privileges.js';
import { OUT_OF_TIME, type SandboxCommand, type SandboxFile, type SandboxResult } from './types.js';

/** The account and group `nobody`, which root becomes. */
const NOBODY = { uid: 65_534, gid: 65_534 };
/** Maximum number of entries of a directory that are linked next to the copies. */
const MAX_NEIGHBORS = 4_096;

/**
 * Runs the commands without privileges, on copies in a temporary directory, for a host on which `unavailable` is the
 * reason why there are no namespaces. Commands that would read the destinations are skipped: they would see the old files.
 */
export async function runOnCopies(
  { run, files: { isRoot } }: Pick<RenderDeps, 'run' | 'files'>,
  files: readonly SandboxFile[],
  commands: readonly SandboxCommand[],
  unavailable: string,
  signal: AbortSignal,
): Promise<readonly SandboxResult[]> {
  // Other processes run as nobody too.
  const omitted = new Set(files.filter(({ isSensitive }) => isRoot && isSensitive).map(({ dest }) => dest));
  const runUnprivileged: RunCommand = (spec, options) => run(spec, { ...options, ...(isRoot && NOBODY) });
  const skip = (why: string): SandboxResult => ({
    type: 'skipped',
    reason: `${why}, and there is no sandbox here (${unavailable})`,
  });
  const root = await makeTemporaryDirectory('confetd-check-');

  const runCommand = async ({ kind, command, dests, revision, timeoutMs }: SandboxCommand) => {
    const [dest = ''] = dests;
    if (kind === 'verify' || !(hasSrcPlaceholder(command) || commandText(command).includes('CONFETD_SRC')))
      return skip('its check reads the files at their destinations');
    if (omitted.has(dest)) return skip('it is sensitive');
    const target = { dests, revision, staged: root + dest };
    const result = await runForFiles(runUnprivileged, command, target, { timeoutMs, signal });
    if (signal.aborted) return { type: 'unfinished', reason: OUT_OF_TIME } as const;
    const other = result.ok ? undefined : [...omitted].find((path) => result.output.includes(path));
    if (other !== undefined) return skip('its check needs a sensitive file');
    const isDenied = wasDenied(result) || (isRoot && wasNotExecutable(result));
    return {
      ...result,
      type: isDenied ? 'denied' : 'ran',
      output: result.output.replaceAll(root, ''),
    } as const;
  };

  try {
    await writeCopies(root, files, omitted);
    if (isRoot) {
      // The directories remain root's, so that nothing can be exchanged while root removes them.
      await chown(root, 0, NOBODY.gid);
      await chmod(root, 0o750);
    }
    const results: SandboxResult[] = [];
    for (const command of commands) results.push(await runCommand(command));
    return results;
  } finally {
    await rm(root, { recursive: true, force: true });
  }
}

/**
 * Writes each file to its path below `root`, next to links to its neighbors on the host, so that relative includes work.
 * Where a file names another one, by its path or by a glob, its copy names the other copy.
 */
async function writeCopies(
  root: string,
  files: readonly SandboxFile[],
  omitted: ReadonlySet<string>,
): Promise<void> {
  const dests = new Set(files.map(({ dest }) => dest));
  const directories = new Set(files.map(({ dest }) => dirname(dest)));
  for (const directory of directories) {
    await mkdir(root + directory, { recursive: true });
    // Whatever the umask is.
    for (let path = directory; path !== '/'; path = dirname(path)) await chmod(root + path, 0o755);
  }
  const relocate = (path: string): string =>
    dests.has(path) || (path.includes('*') && directories.has(dirname(path))) ? root + path : path;
  for (const { dest, content } of files) {
    if (content === undefined || omitted.has(dest)) continue;
    const text = content.toString('latin1').replace(/(?<![\w./-])\/[\w@%+./*-]+/g, relocate);
    await writeFile(root + dest, text, 'latin1');
    await chmod(root + dest, 0o644);
  }
  for (const directory of directories) {
    const present = new Set(await readdir(root + directory));
    const neighbors = new Set((await readdir(directory).catch(() => [])).slice(0, MAX_NEIGHBORS));
    for (const name of neighbors) {
      const path = join(directory, name);
      if (!present.has(name) && !dests.has(path)) await symlink(path, root + path);
    }
  }
}
