import { resolve } from 'node:path';
import { isWithin, type Snapshot, type Source, storeOf, subtreesToRequest } from '../../backends/index.ts';
import { OnetimeProgress } from '../../cli/index.ts';
import {
  type Config,
  confdirOptions,
  logSource,
  onetimeSourceSpec,
  renderOptions,
} from '../../config/index.ts';
import { defer, givenEnvironment } from '../../lib/index.ts';
import type { Timer } from '../../lib/io/index.ts';
import { NodeClock } from '../../lib/node/index.ts';
import { usesColor } from '../../lib/text/index.ts';
import {
  type Configuration,
  describeMisnamedFiles,
  load,
  logProblems,
  type Resource,
} from '../../render/confdir/index.ts';
import type { OnceFile, OnceResult, OnceSettings } from '../../render/index.ts';
import { execAtExit } from './exec.ts';
import { commandLog, withRevealBeforeCommand } from './log.ts';
import type { openRollouts } from './onetime-rollouts.ts';
import { abortOnSignals, LoadTimeout, openCommandSource, waitForSrvNodes } from './source.ts';

/**
 * Renders everything once. Returns the exit code: 1 if any resource or any file of conf.d failed; the others are still
 * rendered. Without --backend it reads from the member at 127.0.0.1:2379, because it opens no data directory.
 * After a success, the process becomes the command after `--`, if there is one.
 */
export async function onetime(config: Config): Promise<number> {
  const exitCode = await renderAll(config);
  if (config.command !== undefined) execAtExit(config.command, exitCode);
  return exitCode;
}

async function renderAll(config: Config): Promise<number> {
  const clock = new NodeClock();
  const progress = new OnetimeProgress(clock, config.flags['log-format']);
  const hasCommand = config.command !== undefined;
  const plainLog = progress.log(await commandLog(config));
  const log = hasCommand ? withRevealBeforeCommand(plainLog) : plainLog;
  for (const warning of config.warnings) log.warn({}, warning);
  const flags = await waitForSrvNodes(config.flags, log);
  const spec = onetimeSourceSpec(flags);
  logSource(flags, spec, log);
  const abort = new AbortController();
  const timeout = new LoadTimeout(abort, clock, flags.timeout);
  const [source, configuration, skipped] = await Promise.all([
    openCommandSource(spec, givenEnvironment(), clock, timeout),
    load(flags.confdir, confdirOptions(flags)),
    describeMisnamedFiles(flags.confdir),
  ]);
  for (const line of skipped) log.warn({}, line);
  const isConfdirBroken = logProblems(configuration, flags.strict, log) > 0;
  if (configuration.resources.length === 0) {
    if (hasCommand) log.error({}, 'there is nothing to render, so the command is not run');
    return isConfdirBroken || hasCommand ? 1 : 0;
  }
  // Standard output belongs to the command.
  const output = hasCommand ? process.stderr : process.stdout;
  const write = (text: string): void => void progress.withLineCleared(() => output.write(text));
  const isTerminal = output.isTTY === true;
  const color = usesColor(flags.color, isTerminal, process.env);
  const removeSignalListeners = abortOnSignals(abort);
  let rollouts: Awaited<ReturnType<typeof openRollouts>> | undefined;
  try {
    progress.loading(spec);
    const prefetched = prefetch(source, configuration, abort.signal, () => timeout.start());
    const { renderOnce, chooseStateDirectory, depsFor, terminal } = await import('./onetime-renderer.ts');
    const store = storeOf(spec);
    if (store.type === 'etcdv3' && configuration.resources.some(({ rollout }) => rollout !== undefined))
      rollouts = await (await import('./onetime-rollouts.ts')).openRollouts(store, clock, log);
    const deps = {
      ...(await depsFor(configuration.resources, config.command, clock, log)),
      slots: rollouts?.slots,
    };
    const state = await chooseStateDirectory(flags, process.env, clock);
    const settings: OnceSettings = {
      templates: resolve(flags.confdir, 'templates'),
      stateDirectory: state.path,
      options: {
        ...renderOptions(flags),
        stateKind: state.kind,
        release: state.release,
        diffs: isTerminal,
        diffContext: flags['diff-context'],
        startsCommand: hasCommand,
      },
      onEvent: terminal({ write, color, cwd: process.cwd() }),
      onActivity: progress.onActivity,
      lockTimeoutMs: flags.timeout,
      limitsTurn: config.timeoutGiven,
      loadAgain: prefetched.loadAgain,
      signal: abort.signal,
    };
    const result =
      flags['failure-mode'] === 'fail-fast'
        ? await renderUntilFailure(configuration.resources, (resource) =>
            renderOnce([resource], prefetched, deps, { ...settings, declared: configuration.resources }),
          )
        : await renderOnce(configuration.resources, prefetched, deps, settings);
    progress.done();
    // Each of the other files has had its line.
    const { length } = result.files.filter(({ state, written }) => state === 'UpToDate' && !written);
    const ok = result.ok && !isConfdirBroken;
    const but = flags.strict && !ok ? ', but the run has failed (--strict): see the errors above' : '';
    if (length > 0) write(`${length} ${length === 1 ? 'file' : 'files'} up to date${but}\n`);
    return ok && !abort.signal.aborted ? 0 : 1;
  } finally {
    removeSignalListeners();
    progress.done();
    await Promise.all([source.close(), rollouts?.close()]);
  }
}

/**
 * Requests the keys for the loaded configuration now, so that they arrive while the renderer's modules
 * are loaded. Returns a source that has them ready, and reads other keys on demand.
 */
function prefetch(
  source: Source,
  { resources }: Configuration,
  signal: AbortSignal,
  startTimeout: () => Timer,
): Pick<Source, 'load' | 'history' | 'checkLastLoad'> & { readonly loadAgain: () => Promise<Snapshot> } {
  const requested = subtreesToRequest(source, resources);
  const request = (): Promise<Snapshot> => {
    const timeout = startTimeout();
    return source.load(requested, signal).finally(() => timeout.cancel());
  };
  let snapshot = request();
  // The caller of `load` gets the error. Until then, it must not count as an unhandled rejection.
  snapshot.catch(() => undefined);
  return {
    load: (subtrees, deadline) =>
      subtrees.every((subtree) => isWithin(requested, subtree)) ? snapshot : source.load(subtrees, deadline),
    loadAgain() {
      snapshot = request();
      return snapshot;
    },
    async checkLastLoad(deps) {
      const timeout = startTimeout();
      using _ = defer(() => timeout.cancel());
      return await source.checkLastLoad?.(deps, signal);
    },
    history: source.history,
  };
}

/** Implements `--failure-mode fail-fast`: stops after the first resource that fails. */
async function renderUntilFailure(
  resources: Configuration['resources'],
  render: (resource: Resource) => Promise<OnceResult>,
): Promise<Pick<OnceResult, 'ok' | 'files'>> {
  const files: OnceFile[] = [];
  for (const resource of resources) {
    const result = await render(resource);
    files.push(...result.files);
    if (!result.ok) return { ok: false, files };
  }
  return { ok: true, files };
}
