import { fstatSync } from 'node:fs';
import { resolve } from 'node:path';
import { OnetimeProgress } from '../../cli/index.ts';
import {
  backendNames,
  confdirOptions,
  mockSourceSpec,
  onetimeSourceSpec,
  type PreviewCommandLine,
  parseRevisionRange,
  RENDER_FLAGS,
} from '../../config/index.ts';
import { ConfetdError, defer } from '../../lib/index.ts';
import { writeStderr } from '../../lib/log/index.ts';
import { NodeClock } from '../../lib/node/index.ts';
import { usesColor } from '../../lib/text/index.ts';
import {
  formatProblem,
  isPrinted,
  load,
  type Resource,
  readsStandardInput,
  requireDefinitions,
} from '../../render/confdir/index.ts';
import type { RenderDeps } from '../../render/index.ts';
import {
  changedDests,
  Keyless,
  Previewer,
  printRenderResult,
  type RenderCommandOutput,
  type RenderRequest,
  renderAtRevision,
  renderBetweenRevisions,
  selectResources,
  withLosses,
} from '../../render/preview/index.ts';
import { renderDeps } from '../adapters/render-deps.ts';
import { findDaemonState, findOneShotState } from './daemon-state.ts';
import { execAtExit } from './exec.ts';
import { messageLog } from './log.ts';
import { previewSubcommand } from './preview-command.ts';
import { loadTemplateArguments } from './render-arguments.ts';
import { writeOutputs } from './render-outputs.ts';
import { abortOnSignals, LoadTimeout, openCommandSource, waitForSrvNodes } from './source.ts';

const USAGE = `confetd render previews the files of conf.d, or renders and writes templates without it.

Usage:
  confetd render [flags] [DEST…]      print the rendered files
  confetd render --diff [DEST…]       print a diff against the files on disk
  confetd render --at-revision N      render the keys of revision N
  confetd render --between N M        print how each file changed between revisions N and M
  confetd render --mock FILE          render the keys in FILE; no store is used
  confetd render --template IN[:OUT]  render a template or a directory without conf.d
  confetd render env --template -     render standard input with environment variables
  confetd render --template … -- CMD  render, and then run CMD in place of confetd

DEST is the path of a rendered file, or a resource in conf.d; without it, all files are shown. Revisions need the etcdv3 or embedded backend. To ask a running daemon, use confetctl status.
The exit code is 1 if a file fails or is blocked. With --exit-code, it is 2 if a file would change.
`;

type RenderCommandLine = PreviewCommandLine<typeof RENDER_FLAGS>;

/** Where the keys are read if no backend is named. */
const LOCAL_STORE = { host: '127.0.0.1', port: 2379 };
const EMPTY_RESULT: RenderCommandOutput = { revision: 0, files: [], errors: [], warnings: [] };

export const renderSubcommand = previewSubcommand({
  name: 'render',
  usage: USAGE,
  flags: RENDER_FLAGS,
  check: rejectConflictingFlags,
  async run(commandLine, env) {
    const { exitCode } = await runRender(commandLine, env, { needsResources: true });
    if (commandLine.command !== undefined) execAtExit(commandLine.command, exitCode);
    return exitCode;
  },
});

function rejectConflictingFlags({ commandFlags, args, command }: RenderCommandLine): void {
  const hasRange = parseRevisionRange(commandFlags.between) !== undefined;
  const hasRevision = commandFlags['at-revision'] !== 0;
  const hasMock = commandFlags.mock.length > 0;
  const conflict = (first: string, second: string) =>
    new ConfetdError('usage', `${first} and ${second} can't be used together: remove one of them`);
  if (hasRange && hasRevision) throw conflict('--between', '--at-revision');
  if (hasMock && hasRevision) throw conflict('--mock', '--at-revision');
  if (hasMock && hasRange) throw conflict('--mock', '--between');
  if (commandFlags.language === 'go' && !commandFlags.template.some(readsStandardInput))
    throw new ConfetdError(
      'usage',
      '--language is only for --template -: the name of a file selects its language',
    );
  if (commandFlags.syntax && commandFlags.template.length === 0)
    throw new ConfetdError('usage', '--syntax is only for --template: in conf.d, write syntax = "…"');
  if (commandFlags.mode && commandFlags.template.length === 0)
    throw new ConfetdError('usage', '--mode is only for --template: in conf.d, write mode = "…"');
  if (!/^(0?[0-7]{3,4})?$/.test(commandFlags.mode))
    throw new ConfetdError('usage', `--mode ${commandFlags.mode}: expected octal permissions, such as 0640`);
  if (commandFlags.template.length === 0) return;
  if (commandFlags.resource !== '') throw conflict('--template', '--resource');
  if (args[0] !== undefined) throw conflict('--template', `the argument ${args[0]}`);
  if (command === undefined) return;
  if (!command[0])
    throw new ConfetdError('usage', '-- is followed by no command: add a command, or remove --');
  const comparison = (['diff', 'exit-code', 'between'] as const).find((name) => commandFlags[name]);
  if (comparison !== undefined) throw conflict(`--${comparison}`, 'a command');
}

/**
 * Prints the files or their differences. `changed` lists the destinations that would be written or removed, if
 * differences were requested. With `needsResources`, an empty conf.d is an error, which it isn't for confd's `-noop`.
 * @throws `source` if the keys can't be loaded.
 */
export async function runRender(
  commandLine: RenderCommandLine,
  env: NodeJS.ProcessEnv,
  { needsResources = false } = {},
): Promise<{ readonly exitCode: number; readonly changed: readonly string[] }> {
  const { flags, commandFlags, args } = commandLine;
  const { mock, 'at-revision': revision } = commandFlags;
  const between = parseRevisionRange(commandFlags.between);
  const json = commandFlags.output === 'json';
  const clock = new NodeClock();
  const progress = new OnetimeProgress(clock, commandFlags.output);
  const log = progress.log(messageLog());
  for (const warning of commandLine.warnings) log.warn({}, warning);
  const hostDeps = { ...renderDeps(clock, log), env };
  const loadConfdir = async () => {
    const options = { ...confdirOptions(flags), ...(mock.length > 0 && { templateSet: undefined }) };
    const configuration = await load(flags.confdir, options);
    if (!needsResources || args.length > 0) return configuration;
    const alternative =
      '; to render standard input with environment variables, run: confetd render env --template -';
    const input = backendNames(flags) === 'env' ? fstatSync(0) : undefined;
    if (input?.isFile())
      throw new ConfetdError('usage', `standard input is a file, which would be ignored${alternative}`);
    // A pipe is no error, and isn't read, because it may be inherited from a script or from ssh.
    if (input?.isFIFO() && configuration.resources.length > 0)
      log.warn({}, `warning: standard input is ignored, and conf.d is rendered${alternative}`);
    return { ...configuration, problems: requireDefinitions(flags.confdir, configuration, alternative) };
  };
  const isFromArguments = commandFlags.template.length > 0;
  const { resources, problems, deps } = isFromArguments
    ? { ...(await loadTemplateArguments(commandLine, hostDeps)), problems: [] }
    : { ...(await loadConfdir()), deps: hostDeps };
  const disk = commandFlags.diff || commandFlags['exit-code'];
  if (isFromArguments && disk && resources.some(isPrinted))
    throw new ConfetdError('usage', 'there is no file to compare with: write --template IN:OUT');
  if (!json) for (const problem of problems) log.warn({}, `${problem.severity}: ${formatProblem(problem)}`);
  const selectors = commandFlags.resource === '' ? args : [...args, commandFlags.resource];
  const select = (candidates: readonly Resource[]) => selectResources(selectors, candidates, process.cwd());

  const report = (result: RenderCommandOutput) => {
    progress.done();
    const isTerminal = process.stdout.isTTY === true;
    const ok = printRenderResult(result, problems, {
      json,
      diff: commandFlags.diff || between !== undefined,
      between,
      mockPath: mock.join(', '),
      hasSelection: selectors.length > 0,
      isFromArguments,
      // A user who names a file wants to see it.
      showsSensitive: args.length > 0,
      strict: flags.strict,
      color: usesColor(flags.color, isTerminal, process.env),
      isTerminal,
    });
    const changed = changedDests(result);
    if (!ok) return { exitCode: 1, changed };
    return { exitCode: commandFlags['exit-code'] && changed.length > 0 ? 2 : 0, changed };
  };

  if (resources.length === 0) {
    // Throws if a file was named, since none can match.
    select(resources);
    return report(EMPTY_RESULT);
  }
  const abort = new AbortController();
  const { signal } = abort;
  const { strict } = flags;
  const readsLatest = mock.length === 0 && revision === 0 && between === undefined;
  // The renderer's saved state describes conf.d with the latest keys only.
  const hasState = !isFromArguments && readsLatest;
  const isStateImplicit = flags['state-dir'] === '';
  const oneShot =
    hasState && flags.onetime ? { isStateImplicit, acceptSource: flags['accept-source'] } : undefined;
  const daemonState = hasState ? await (oneShot ? findOneShotState : findDaemonState)(flags) : undefined;
  const requestFor = (
    source: RenderRequest['source'],
    withDeps: RenderDeps,
    onKeysLoaded = () => {},
    // A state that the user hasn't named only shows losses, so that a paused or edited file still gets its diff.
    usesState = !isStateImplicit,
  ): RenderRequest => {
    const previewer = new Previewer({
      deps: withDeps,
      confdir: isFromArguments ? undefined : resolve(flags.confdir),
      ...(usesState && { stateDirectory: daemonState, oneShot }),
      source,
      strict,
      signal,
      onActivity: progress.onActivity,
    });
    return { source, previewer, resources, select, context: flags['diff-context'], signal, onKeysLoaded };
  };
  const finish = async (result: Parameters<typeof writeOutputs>[0], withDeps: RenderDeps) => {
    if (!isFromArguments || disk) return report(result);
    progress.done();
    return report(await writeOutputs(result, withDeps, { strict, signal }));
  };

  const renderFromBackend = async () => {
    const spec =
      mock.length === 0 ? onetimeSourceSpec(await waitForSrvNodes(flags, log), env) : mockSourceSpec(mock);
    const loadTimeout = new LoadTimeout(abort, clock, flags.timeout);
    const source = await openCommandSource(spec, env, clock, loadTimeout);
    const removeSignalListeners = abortOnSignals(abort);
    const timeout = loadTimeout.start();
    try {
      const request = requestFor(source, deps, () => timeout.cancel());
      progress.loading(spec);
      if (between !== undefined) return report(await renderBetweenRevisions(request, between));
      const result = await renderAtRevision(request, { revision, disk });
      if (!disk || !isStateImplicit || (daemonState ?? oneShot) === undefined)
        return await finish(result, deps);
      return report(await withLosses(result, requestFor(source, deps, undefined, true)));
    } finally {
      progress.done();
      timeout.cancel();
      removeSignalListeners();
      await source.close();
    }
  };

  /** Returns undefined if a template reads a key. */
  const renderWithoutKeys = async () => {
    const keyless = new Keyless(deps);
    using _ = defer(abortOnSignals(abort));
    const result = await renderAtRevision(requestFor(keyless.source, keyless.deps), { revision, disk });
    signal.throwIfAborted();
    return keyless.needsStore ? undefined : await finish(result, keyless.deps);
  };

  /** The user has probably forgotten `env`, so this doesn't wait for a store that isn't running. */
  const renderFromImpliedStore = async () => {
    const templates = commandFlags.template.map((template) => `--template ${template}`).join(' ');
    const advice = `To use environment variables instead of this host's store, run: confetd render env ${templates}`;
    const { connectionError } = await import('../../lib/local-socket/index.ts');
    if ((await connectionError({ ...LOCAL_STORE, timeout: flags.timeout })) !== undefined)
      throw new ConfetdError(
        'source',
        `no store answers at ${LOCAL_STORE.host}:${LOCAL_STORE.port}\n${advice}`,
      );
    const result = await renderFromBackend();
    if (result.exitCode === 1 && !json) writeStderr(`${advice}\n`);
    return result;
  };

  // The environment is always there, so nothing would be gained.
  const mayNeedNoStore = isFromArguments && readsLatest && backendNames(flags) !== 'env';
  if (!mayNeedNoStore) return await renderFromBackend();
  const renderWithKeys = commandLine.isBackendImplied === true ? renderFromImpliedStore : renderFromBackend;
  return (await renderWithoutKeys()) ?? (await renderWithKeys());
}
