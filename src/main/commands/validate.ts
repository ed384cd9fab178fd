import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import {
  combinedSubtrees,
  listDirectoryBackups,
  listKeyFiles,
  type Snapshot,
  type Source,
  type SourceSpec,
  skippedBackup,
} from '../../backends/index.ts';
import {
  confdirOptions,
  mockSourceSpec,
  onetimeSourceSpec,
  type PreviewCommandLine,
  VALIDATE_FLAGS,
} from '../../config/index.ts';
import { ConfetdError, defer, deferAsync } from '../../lib/index.ts';
import { writeStderr } from '../../lib/log/index.ts';
import { NodeClock } from '../../lib/node/index.ts';
import { printableLine } from '../../lib/text/index.ts';
import { describeSkippedFiles, type Resource } from '../../render/confdir/index.ts';
import {
  checkBackendKeys,
  checkOutput,
  type OutputCheck,
  Previewer,
  printValidationResult,
  validateConfdir,
} from '../../render/preview/index.ts';
import { renderDeps } from '../adapters/render-deps.ts';
import { findDaemonState } from './daemon-state.ts';
import { messageLog } from './log.ts';
import { previewSubcommand } from './preview-command.ts';
import { abortOnSignals, LoadTimeout, openCommandSource, waitForSrvNodes } from './source.ts';

const USAGE = `confetd validate checks conf.d and all templates and reports problems, without writing anything.

Usage:
  confetd validate [flags]              parse all files; check functions, partials, includes and literal keys
  confetd validate --mock FILE [flags]  also render with the keys in FILE, and run the check commands on the output
  confetd validate --check-backend …    the same with the keys of the backend; without this flag, no store is used

The checks run in a sandbox that has all rendered files, or on copies if no sandbox is available. No service is reloaded, and no real file is changed unless you add --disposable-host.
The exit code is 1 if there is an error or no resource or hook, and with --strict also after a warning.
`;

type ValidateCommandLine = PreviewCommandLine<typeof VALIDATE_FLAGS>;

export const validateSubcommand = previewSubcommand({
  name: 'validate',
  usage: USAGE,
  flags: VALIDATE_FLAGS,
  run: runValidate,
});

/**
 * Prints the problems and returns the exit code.
 * @throws `source` if the keys of --mock or --check-backend can't be loaded.
 */
export async function runValidate(commandLine: ValidateCommandLine, env: NodeJS.ProcessEnv): Promise<number> {
  const { flags, commandFlags, args } = commandLine;
  if (args.length > 0) {
    const message = `unexpected argument ${JSON.stringify(args[0])}: use --resource to check one resource file`;
    throw new ConfetdError('usage', message);
  }
  const clock = new NodeClock();
  const log = messageLog();
  for (const warning of commandLine.warnings) log.warn({}, warning);
  const confdir = resolve(flags.confdir);
  const deps = { ...renderDeps(clock, log), env };

  async function withBackend<T>(
    use: (source: Source, load: Source['load'], signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const spec = onetimeSourceSpec(await waitForSrvNodes(flags, log), env);
    const abort = new AbortController();
    const loadTimeout = new LoadTimeout(abort, clock, flags.timeout);
    const source = await openCommandSource(spec, env, clock, loadTimeout);
    const load: Source['load'] = (subtrees, signal) => {
      const timeout = loadTimeout.start();
      return source.load(subtrees, signal).finally(() => timeout.cancel());
    };
    await using _ = deferAsync(() => source.close());
    return await use(source, load, abort.signal);
  }

  const checkBackend = (resources: readonly Resource[]) =>
    withBackend(async (source, load, signal) => {
      const stateDirectory = await findDaemonState(flags);
      const previewer =
        stateDirectory === undefined
          ? undefined
          : new Previewer({ deps, confdir, stateDirectory, source, strict: false, signal });
      return await checkBackendKeys({ load }, resources, previewer, signal);
    });

  /** `path` names the files of --mock; undefined for the backend. */
  const outputCheck =
    (path: string | undefined): OutputCheck =>
    async (resources, rest) => {
      const subtrees = combinedSubtrees([...resources, ...rest.others]);
      const liveKeys =
        path === undefined ? await withBackend((_, load, signal) => load(subtrees, signal)) : undefined;
      const abort = new AbortController();
      using _ = defer(abortOnSignals(abort));
      const { signal } = abort;
      const previewer = new Previewer({
        deps,
        confdir,
        strict: flags.strict,
        emulatesRoot: true,
        isHostDisposable: commandFlags['disposable-host'],
        signal,
      });
      const checked = await checkOutput(previewer, resources, {
        path,
        keys: liveKeys ?? (await loadMockKeys(commandFlags.mock, signal)),
        runsCheckCommands: !commandFlags['sync-only'],
        skipsMissingPrograms: commandFlags['skip-missing-programs'],
        ...rest,
      });
      signal.throwIfAborted();
      return checked;
    };

  if (!commandFlags.resource) for (const line of await describeSkippedFiles(confdir)) note(line);
  const backend = commandFlags['check-backend']
    ? onetimeSourceSpec(await waitForSrvNodes(flags, log), env)
    : undefined;
  for (const spec of [{ type: 'file', paths: commandFlags.mock } as const, backend])
    for (const backup of await backupsOf(spec)) note(skippedBackup(backup));
  // Only the backend has stored templates, and a host that uses them needs none on its disk.
  const readsDisk =
    commandFlags.mock.length > 0 || (backend === undefined && existsSync(resolve(confdir, 'templates')));
  const result = await validateConfdir({
    deps,
    confdir,
    loadOptions: {
      ...confdirOptions(flags),
      ...(readsDisk && { templateSet: undefined }),
    },
    resourceFile: commandFlags.resource || undefined,
    checksDests: commandFlags['check-dest'],
    checkBackend: commandFlags['check-backend'] ? checkBackend : undefined,
    outputChecks: [
      ...(commandFlags.mock.length > 0 ? [outputCheck(commandFlags.mock.join(', '))] : []),
      ...(commandFlags['check-backend'] ? [outputCheck(undefined)] : []),
    ],
  });
  return printValidationResult(result, { json: commandFlags.output === 'json', strict: flags.strict })
    ? 0
    : 1;
}

/** Prints what is no problem, and so doesn't count with --strict. */
function note(line: string): void {
  writeStderr(`${printableLine(line)}\n`);
}

/** The backups that a backend skips. A path that can't be read has none here, because loading the keys reports it. */
async function backupsOf(spec: SourceSpec | undefined): Promise<readonly string[]> {
  if (spec?.type === 'layered') return (await Promise.all(spec.layers.map(backupsOf))).flat();
  if (spec?.type === 'directory') return listDirectoryBackups(spec.path).catch(() => []);
  if (spec?.type !== 'file' || (spec.filter ?? '*') !== '*') return [];
  const listings = await Promise.all(spec.paths.map((path) => listKeyFiles(path).catch(() => undefined)));
  return listings.flatMap((listing) => listing?.backups ?? []);
}

async function loadMockKeys(paths: readonly string[], signal: AbortSignal): Promise<Snapshot> {
  const source = await openCommandSource(mockSourceSpec(paths), {});
  await using _ = deferAsync(() => source.close());
  return await source.load([''], signal);
}
