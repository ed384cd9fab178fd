import { dirname } from 'node:path';
import type { Source } from '../backends/index.js';
import { combinedSubtrees, Mirror } from '../backends/index.js';
import type { Resource } from '../confdir/index.js';
import { reservedDirectories } from '../confdir/index.js';
import { Expansion } from './config/expansion.js';
import { Templates } from './config/templates.js';
import type { RenderDeps } from './deps.js';
import { createContext, type PassOptions } from './pass/context.js';
import type { Activity } from './pass/facts.js';
import { runPass } from './pass/pipeline.js';
import { settle } from './pass/settle.js';
import { Reporter } from './report/reporter.js';
import { Agenda } from './schedule/agenda.js';
import type { ReloadGroup } from './schedule/reload-group.js';
import { Targets } from './schedule/targets.js';
import type { RenderEvent } from './status/events.js';
import { reloadEvent } from './status/events.js';
import { describeReason } from './status/messages.js';
import type { PassOutcome } from './target/history.js';
import { TargetSetup } from './target-setup.js';

export interface OnceOptions {
  /** CONFDIR/templates. */
  readonly templates: string;
  /** Undefined if nothing is remembered across runs. */
  readonly stateDirectory: string | undefined;
  readonly pass?: Partial<PassOptions>;
  /** All of conf.d, if the run renders only a part of it: its commands may quote the other files. */
  readonly declared?: readonly Resource[];
  readonly onEvent?: (event: RenderEvent) => void;
  /** Called when an activity starts. */
  readonly onActivity?: (activity: Activity) => void;
  /** Ends the run early. */
  readonly signal: AbortSignal;
}

export interface OnceFile {
  readonly resource: string;
  readonly dest: string;
  readonly status: PassOutcome;
  /** '' on success. */
  readonly error: string;
}

export interface OnceResult {
  /** False if anything failed, is held or was cut off. */
  readonly ok: boolean;
  readonly revision: number;
  readonly files: readonly OnceFile[];
}

/**
 * Runs one pass over all resources, and continues after errors. Fails with a `source` error if the keys can't be
 * loaded; the destinations are unchanged then.
 */
export async function renderOnce(
  resources: readonly Resource[],
  source: Pick<Source, 'load' | 'history'>,
  deps: RenderDeps,
  options: OnceOptions,
): Promise<OnceResult> {
  const { pass = {}, stateDirectory, signal } = options;
  const reporter = new Reporter(options);
  const mirror = new Mirror();
  const { report } = reporter;
  const { history } = source;
  const context = createContext(deps, { pass, stateDirectory, mirror, history, stopping: signal, report });
  for (const resource of options.declared ?? []) await context.sensitivity.assess(resource);
  const files: OnceFile[] = [];
  // Nothing is retried after a one-shot run.
  const agenda = new Agenda(deps.clock, deps.random, () => {});
  agenda.close();
  const run = async (group: ReloadGroup): Promise<void> => {
    if (signal.aborted) return;
    for (const target of group.members) group.add(target);
    const work = group.take(false);
    const settled = settle(group, work, await runPass(work, context), agenda, context);
    const { reloaded } = settled;
    if (reloaded !== undefined) {
      const { command, dests, failure, outcome } = reloaded;
      reporter.emit(reloadEvent(reloaded, undefined));
      if (failure !== undefined)
        deps.log.error({ command, dests, outcome }, describeReason(failure, dests[0] ?? ''));
    }
    for (const { result } of settled.files) {
      const { status, reason } = result;
      const { name, dest } = result.target.resource;
      // A failed reload counts as a failure of its files: they are in place, but not in use.
      const failure = reason ?? (reloaded?.dests.includes(dest) === true ? reloaded.failure : undefined);
      const error = failure === undefined ? '' : describeReason(failure, dest);
      if (reason !== undefined) deps.log.error({ dest, resource: name }, error);
      files.push({
        resource: name,
        dest,
        status: status !== 'held' && error !== '' ? 'failed' : status,
        error,
      });
    }
  };
  const templates = new Templates(options.templates, deps);
  const targets = new Targets();
  const setup = new TargetSetup(context, targets, templates);
  await context.pauses.load();
  const [snapshot] = await Promise.all([
    source.load(combinedSubtrees(resources), signal),
    context.states.open(),
    // Templates are compiled while the keys are being loaded.
    setup.apply(resources.filter(({ forEach }) => forEach === undefined)),
  ]);
  mirror.load(snapshot);
  mirror.newest = snapshot.revision;
  const expansion = new Expansion(context, reservedDirectories(dirname(options.templates), {}));
  expansion.declare(resources);
  const expanded = await expansion.expand(() => true);
  for (const { message } of expanded.errors) deps.log.error({}, message);
  for (const { resource, message } of expanded.warnings) deps.log.warn({ resource }, message);
  if (expansion.isNeeded) await setup.apply(expanded.resources);
  report({ type: 'files', count: expanded.resources.length });
  await Promise.all(targets.groups.map(run));
  for (const target of [...targets]) if (target.isRemoved) await setup.drop(target);
  const order = new Map(expanded.resources.map(({ dest }, at) => [dest, at]));
  files.sort((a, b) => (order.get(a.dest) ?? 0) - (order.get(b.dest) ?? 0));
  const complete = files.length === order.size;
  return {
    ok:
      complete &&
      expanded.errors.length === 0 &&
      (expanded.warnings.length === 0 || !context.pass.strict) &&
      files.every(({ error, status }) => error === '' && status !== 'stopped'),
    revision: snapshot.revision,
    files,
  };
}
