import { normalize, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { makeTemporaryDirectory } from '../../../lib/fs/index.ts';
import {
  type CommandContext,
  commandText,
  namesSrc,
  type RunCommand,
} from '../../../lib/subprocess/index.ts';
import { type CheckContext, runForFiles } from '../../../services/index.ts';
import { missingProgram } from '../../reconcile/index.ts';
import type { RenderDeps } from '../../wiring.ts';
import { CopyTree, pathsIn } from './copy-tree.ts';
import { wasDenied, wasNotExecutable } from './privileges.ts';
import { ReadWatch } from './reads.ts';
import { OUT_OF_TIME, type SandboxCommand, type SandboxFile, type SandboxResult } from './types.ts';

/** The account and group `nobody`, which root becomes. */
const NOBODY = { uid: 65_534, gid: 65_534 };
const NOBODY_WITH_PORTS: CommandContext = {
  credentials: { ...NOBODY, groups: [], capabilities: ['net_bind_service'] },
  variables: {},
  inheritsVariables: true,
  directory: undefined,
  args: [],
};
const CLEANUP_TIMEOUT_MS = 10_000;
const READS_DESTINATIONS = 'its check reads the files at their destinations';

export type CopiesDeps = Pick<RenderDeps, 'run' | 'files' | 'isWorldReadable'>;

/**
 * Runs the commands without privileges, on copies in a temporary directory, for a host on which `unavailable` is the
 * reason why there are no namespaces. Commands that would read the destinations are skipped: they would see the old files.
 */
export async function runOnCopies(
  deps: CopiesDeps,
  files: readonly SandboxFile[],
  commands: readonly SandboxCommand[],
  unavailable: string,
  signal: AbortSignal,
): Promise<readonly SandboxResult[]> {
  const { isRoot } = deps.files;
  // Other processes run as nobody too.
  const omitted = new Set(files.filter(({ isSensitive }) => isRoot && isSensitive).map(({ dest }) => dest));
  const run = isRoot ? asNobody(deps.run) : deps.run;
  const skip = (why: string): SandboxResult => ({
    type: 'skipped',
    reason: `${why}, and there is no sandbox here (${unavailable})`,
    lacksSandbox: true,
  });
  const copies = new Map([
    ...(await readMainFiles(deps, commands)),
    ...files.map(({ dest, content }) => [dest, omitted.has(dest) ? undefined : content] as const),
  ]);
  const root = await makeTemporaryDirectory('confetd-check-');
  const tree = new CopyTree(root, copies, isRoot ? NOBODY.gid : undefined);

  const runCommand = async (planned: SandboxCommand): Promise<SandboxResult> => {
    const { dests, revision, timeoutMs } = planned;
    // Only of a recipe's command is it known that its paths are those of the configuration.
    const command = planned.context === undefined ? planned.command : tree.relocate(planned.command);
    const staged = takesCopy(planned) ? root + dests[0] : undefined;
    if (staged === undefined && isDeepStrictEqual(command, planned.command)) return skip(READS_DESTINATIONS);
    if (dests.every((dest) => omitted.has(dest))) return skip('it is sensitive');
    const reads = new ReadWatch(staged === undefined ? dests.map((dest) => root + dest) : []);
    const context = planned.context && prefixContext(planned.context, tree);
    const result = await runForFiles(
      run,
      command,
      { dests, revision, staged, context },
      { timeoutMs, signal },
    );
    if (signal.aborted) return { type: 'unfinished', reason: OUT_OF_TIME };
    if (!result.ok && [...omitted].some((path) => result.output.includes(path)))
      return skip('its check needs a sensitive file');
    const shown = { ...result, output: result.output.replaceAll(root, '') };
    if (wasDenied(result) || (isRoot && wasNotExecutable(result)))
      return { ...shown, type: 'denied', lacksSandbox: true };
    // On a mount with `noatime`, only an error that names a copy shows that it was read.
    const namesCopy = !result.ok && dests.some((dest) => result.output.includes(root + dest));
    if (reads.hasMissedAll && !namesCopy && missingProgram(result.exit, result.output) === undefined)
      return skip(READS_DESTINATIONS);
    const unread = reads.unread.map((path) => path.slice(root.length));
    return { ...shown, type: 'ran', unread: [...unread, ...omitted], isOnCopies: true };
  };

  try {
    await tree.write();
    return await Array.fromAsync(commands, (command) => runCommand(command));
  } finally {
    await deps.run(['rm', '-rf', root], { timeoutMs: CLEANUP_TIMEOUT_MS, ...(isRoot && NOBODY) });
    await tree.remove();
  }
}

/** A command that is denied something runs again with the right to bind port 80. That comes second, because root may lack it. */
function asNobody(run: RunCommand): RunCommand {
  return async (spec, options) => {
    const result = await run(spec, { ...options, ...NOBODY });
    if (!wasDenied(result)) return result;
    const second = await run(spec, {
      ...options,
      context: { ...NOBODY_WITH_PORTS, args: options.context?.args ?? [] },
    });
    return second.ok ? second : result;
  };
}

/** Of the service's options, a check on copies gets only nginx's `-p`, the directory of its relative paths. */
function prefixContext(context: CheckContext, tree: CopyTree): CheckContext | undefined {
  const prefix = context.args.findLast((_value, at) => context.args[at - 1] === '-p');
  if (prefix === undefined) return undefined;
  const args = ['-p', commandText(tree.relocate(resolve(context.directory ?? '.', prefix)))];
  return { ...context, ...NOBODY_WITH_PORTS, credentials: undefined, args };
}

function takesCopy({ kind, command }: SandboxCommand): boolean {
  return kind === 'check' && namesSrc(command);
}

/** The host's files that the recipes' commands name. With a copy of such a file, a service reads the copies of its fragments. */
async function readMainFiles(
  { files, isWorldReadable }: CopiesDeps,
  commands: readonly SandboxCommand[],
): Promise<ReadonlyMap<string, Buffer>> {
  const named = commands
    .filter((command) => command.context !== undefined && !takesCopy(command))
    .flatMap(({ command }) => pathsIn(commandText(command)));
  const found = new Map<string, Buffer>();
  for (const path of new Set(named)) {
    if (path !== normalize(path) || (files.isRoot && !(await isWorldReadable(path, '/')))) continue;
    const file = await files.read(path).catch(() => undefined);
    const isProgram = file !== undefined && (file.mode & 0o111) !== 0;
    if (file !== undefined && !isProgram) found.set(path, file.content);
  }
  return found;
}
