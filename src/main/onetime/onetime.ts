import { resolve } from 'node:path';
import { ConfetdError } from '../../lib/index.js';
import { NodeClock } from '../../lib/node/index.js';
import type { Source } from '../../render/backends/index.js';
import { combinedSubtrees } from '../../render/backends/index.js';
import type { Generation, Resource } from '../../render/confdir/index.js';
import { load, logProblems } from '../../render/confdir/index.js';
import type { OnceFile, OnceOptions, OnceResult } from '../../render/index.js';
import { usesColor } from '../../render/index.js';
import { type Config, confdirOptions, passOptions } from '../flags/config.js';
import { plainLog } from '../flags/logs.js';
import { openForCommand } from '../wiring/open-source.js';
import { announceSource, onetimeSourceSpec } from '../wiring/source-spec.js';
import { withSrvNodes } from '../wiring/srv.js';
import { OnetimeProgress } from './progress.js';

/**
 * Renders everything once. Returns the exit code: 1 if any resource or any file of conf.d failed; the others are still
 * rendered. Without --backend it reads from the member at 127.0.0.1:2379, because it opens no data directory.
 */
export async function onetime(config: Config): Promise<number> {
  const clock = new NodeClock();
  const progress = new OnetimeProgress(clock, config.flags['log-format']);
  const log = progress.log(plainLog(config));
  for (const warning of config.warnings) log.warn({}, warning);
  const flags = await withSrvNodes(config.flags, log);
  const spec = onetimeSourceSpec(flags);
  announceSource(flags.backend, spec, log);
  const [source, generation] = await Promise.all([
    openForCommand(spec, process.env, clock),
    load(flags.confdir, confdirOptions(flags)),
  ]);
  const broken = logProblems(generation, flags.strict, log) > 0;
  if (generation.resources.length === 0) return broken ? 1 : 0;
  const out = process.stdout;
  const color = usesColor(flags.color, out.isTTY === true, process.env);
  const abort = new AbortController();
  const timer = clock.schedule(flags.timeout, () => {
    abort.abort(new ConfetdError('source', `no response within --timeout (${flags.timeout} ms)`));
  });
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => abort.abort());
  try {
    progress.loading(spec);
    const early = asked(source, generation, abort.signal, () => timer.cancel());
    const { renderOnce, renderPorts, terminal } = await import('./rendering.js');
    const ports = renderPorts(clock, log);
    const options: OnceOptions = {
      templates: resolve(flags.confdir, 'templates'),
      stateDirectory: flags['state-dir'] === '' ? undefined : resolve(flags['state-dir']),
      pass: { ...passOptions(flags), diffs: out.isTTY === true, diffContext: flags['diff-context'] },
      onEvent: terminal({ write: progress.write, color, cwd: process.cwd() }),
      onActivity: progress.take,
      signal: abort.signal,
    };
    const result =
      flags['failure-mode'] === 'fail-fast'
        ? await oneByOne(generation.resources, (resource) =>
            renderOnce([resource], early, ports, { ...options, declared: generation.resources }),
          )
        : await renderOnce(generation.resources, early, ports, options);
    progress.done();
    return result.ok && !broken ? 0 : 1;
  } finally {
    timer.cancel();
    progress.done();
    await source.close();
  }
}

/** The source, with the resources' keys already requested: they arrive while the rendering modules are loaded. */
function asked(
  source: Source,
  { resources }: Generation,
  signal: AbortSignal,
  loaded: () => void,
): Pick<Source, 'load' | 'history'> {
  const snapshot = source.load(combinedSubtrees(resources), signal);
  // `load` reports the error. Until then it must not count as an unhandled rejection.
  snapshot.then(loaded, () => undefined);
  return { load: () => snapshot, history: source.history };
}

/** For `--failure-mode fail-fast`: stops after the first resource that fails. */
async function oneByOne(
  resources: Generation['resources'],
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
