import { isDeepStrictEqual } from 'node:util';
import type { Mirror } from '../../backends/index.ts';
import { unifiedDiff } from '../../lib/diff/index.ts';
import type { Log } from '../../lib/io/index.ts';
import { truncatedList } from '../../lib/text/index.ts';
import type { Health } from '../../services/index.ts';
import { assumedConfigOf, type Resource } from '../confdir/index.ts';
import { type ConfigError, type Evaluation, type ManagedFile, numberOfLines } from '../desired/index.ts';
import {
  type Activity,
  activationWarning,
  type CommandKind,
  crashOf,
  describeReason,
  explain,
  failureInPlace,
  isLeftover,
  notRunning,
  type Policy,
  type Reason,
  type Reload,
  type RenderEvent,
  type RenderOptions,
  reasonOfWarning,
  type ServiceSummary,
  type ShownWarning,
  stateOf,
  type Warning,
  withProbeWarning,
} from '../model/index.ts';
import type {
  Change,
  FileReport,
  GroupReport,
  ReconcileListener,
  ReportedGroup,
} from '../reconcile/index.ts';
import { HistoryRecorder, type HistoryRecorderDeps } from './history-recorder.ts';
import { Meters } from './meters.ts';
import { describePrivacy, privateModeOf } from './privacy.ts';

/** A delay by old workers is logged again only after this long without one. */
const DELAY_QUIET_MS = 600_000;
const MAX_NAMED_FILES = 10;

export interface ReporterDeps extends HistoryRecorderDeps {
  readonly log: Log;
  readonly policy: Pick<Policy, 'logsLikeConfd' | 'isDaemon'>;
  readonly options: Pick<
    RenderOptions,
    | 'acceptSource'
    | 'diffs'
    | 'diffContext'
    | 'startsCommand'
    | 'isEphemeral'
    | 'skipsUnavailable'
    | 'storeFlags'
    | 'resyncIntervalMs'
  >;
  /** Neither may throw. */
  readonly onEvent?: ((event: RenderEvent) => void) | undefined;
  readonly onActivity?: ((activity: Activity) => void) | undefined;
}

/** Says what happens to files: in the log, as events and in metrics. A repeated failure is logged at debug level. */
export class Reporter implements ReconcileListener {
  readonly meters = new Meters();
  readonly #deps: ReporterDeps;
  readonly #histories: HistoryRecorder;
  /** Why the last reload of each group has failed, if it has. */
  readonly #reloadFailures = new WeakMap<ReportedGroup, Reason | undefined>();
  /** What the log has last said about whether each group's service runs. */
  readonly #loggedHealth = new WeakMap<ReportedGroup, Health['status']>();
  /** By group, the backends whose failed health checks the log has. */
  readonly #loggedBackends = new WeakMap<ReportedGroup, ReadonlySet<string>>();
  /** The codes of the problems that the log has explained for each file. */
  readonly #explained = new WeakMap<object, Set<string>>();
  /** The files that have each error of a one-shot run. The log has explained the error for the first one. */
  readonly #sharingErrors = new Map<string, Set<string>>();
  readonly #reportedNotInEffect = new WeakSet<ManagedFile>();
  /** When old workers have last delayed each group, by the limit that they had reached. */
  readonly #delayedAtMs = new WeakMap<ReportedGroup, Readonly<Record<string, number>>>();
  #awaitsCommand: boolean;

  constructor(deps: ReporterDeps) {
    this.#deps = deps;
    this.#histories = new HistoryRecorder(deps);
    this.#awaitsCommand = deps.options.startsCommand;
  }

  emit(event: RenderEvent): void {
    if (event.type === 'complete') this.#awaitsCommand = false;
    this.#deps.onEvent?.(event);
  }

  /** All files have been tried, and a supervised command can't start with this one. */
  onStartDelayed({ dest }: ManagedFile): void {
    if (this.#awaitsCommand)
      this.#deps.log.warn({ dest }, `the supervised command doesn't start until ${dest} is up to date`);
  }

  onStartDelayedByError({ file }: ConfigError): void {
    if (this.#awaitsCommand)
      this.#deps.log.warn(
        { file },
        `the supervised command doesn't start until ${file} is corrected or removed`,
      );
  }

  activity(activity: Activity): void {
    this.#deps.onActivity?.(activity);
  }

  onCommandEnded(kind: CommandKind, durationMs: number): void {
    this.meters.observe(kind, durationMs);
  }

  onWarning({ resource }: ManagedFile, warning: Warning | Reason): void {
    const { dest, name } = resource;
    if (warning.code === 'TemplateMistake' && warning.isExpected)
      this.#deps.log.info({ dest, resource: name }, describeReason(warning, dest));
    else this.#warn(resource, warning);
  }

  /** Logs each edit once, however many scans find it. `isRepaired`: the scan has the file written again at once. */
  onScanned(
    { resource, dest, drift, destination: { disk } }: ManagedFile,
    edit: Reason | undefined,
    isRepaired: boolean,
  ): void {
    const isNew = drift.onScanned(edit && JSON.stringify([edit, disk?.sha256]));
    if (!isNew || edit === undefined) return;
    if (isRepaired) {
      const what = disk?.sha256 === '' ? 'is missing' : 'has gone back to an earlier version';
      this.#deps.log.warn({ dest, resource: resource.name }, `${dest} ${what}: repairing it`);
    } else this.#warn(resource, edit);
  }

  onEvaluated(file: ManagedFile, evaluation: Readonly<Evaluation>): void {
    this.#histories.recordEvaluation(file, evaluation);
    const { reason, differences } = evaluation;
    const { log, policy } = this.#deps;
    const { dest, resource } = file;
    if (reason !== undefined) return;
    const level = policy.logsLikeConfd ? 'info' : 'debug';
    for (const difference of differences) log[level]({ dest }, difference);
    if (differences.length === 0) log.debug({ dest }, `Target config ${dest} in sync`);
    else log[level]({ dest, resource: resource.name }, `Target config ${dest} out of sync`);
  }

  onReloaded(files: readonly ManagedFile[], reload: Reload): void {
    this.#histories.recordReload(files, reload);
  }

  onTakeover({ name, dest }: Resource, path: string): void {
    this.#deps.log.info(
      { dest, resource: name, path },
      `confetd takes over ${dest}: the original is kept as ${path}`,
    );
    this.emit({ type: 'original kept', dest, path });
  }

  onSwapped(change: Change, awaitsService: boolean): void {
    const { file, dirty, desired, observed, isDrift } = change;
    const { resource, history } = file;
    const { name, dest } = resource;
    this.#histories.recordSwap(file);
    const because = isDrift
      ? `the file was ${observed.file ? 'edited' : 'removed'} by hand`
      : history.because(dirty);
    const what = desired.content === undefined ? 'removed' : 'updated';
    this.#deps.log.info(
      { dest, resource: name, revision: desired.revision, because },
      `Target config ${dest} has been ${what}${describePrivacy(privateModeOf(observed))}`,
    );
    // The event of a service's file follows at the end of the reconcile, because it says what the service did.
    if (!awaitsService) this.#reportWritten(change, undefined);
  }

  #reportWritten(change: Change, service: ServiceSummary | undefined): void {
    const { sensitivity, options } = this.#deps;
    const { file, dirty, desired, observed, isDrift, swappedAtMs = 0 } = change;
    const { content: after, revision } = desired;
    const before = observed.file?.content;
    const common = { resource: file.resource.name, dest: file.dest, revision };
    const latencyMs = dirty.commits && swappedAtMs - dirty.commits.lastAtMs;
    if (latencyMs !== undefined) this.meters.observe('latency', latencyMs);
    if (after === undefined) {
      this.emit({ type: 'pruned', ...common });
      return;
    }
    const hasDiff = options.diffs && before !== undefined && !sensitivity.isSensitive(file.resource);
    this.emit({
      type: 'written',
      ...common,
      latencyMs,
      causes: dirty.commits?.keys ?? [],
      causeCount: dirty.cause?.count ?? 0,
      drift: isDrift,
      createdLines: before === undefined ? numberOfLines(after) : undefined,
      privateMode: privateModeOf(observed),
      service,
      diff: hasDiff ? unifiedDiff(file.dest, before, after, { context: options.diffContext }) : undefined,
    });
  }

  onReconciled(
    group: ReportedGroup,
    { files, reloads, loop, beganAtMs }: GroupReport,
    retryAtMs: (file: ManagedFile) => number | undefined,
    keys: () => Mirror,
  ): void {
    const [first] = group.managedFiles;
    if (loop !== undefined && first !== undefined) this.#warn(first.resource, loop);
    for (const file of files) this.#reportDelay(group, file);
    for (const file of files) this.#histories.recordChange(file);

    const service = reloads.find(
      (reload) => reload.isService && !reload.isInterrupted && failureInPlace(reload) === undefined,
    );
    const outcomes = files.filter(({ result }) => result.type !== 'deferred');
    const unchanged: string[] = [];
    for (const outcome of outcomes) {
      const { file, result, dirty, change, swappedAtMs } = outcome;
      const reason = 'reason' in result ? result.reason : undefined;
      const isFirst = file.history.isEmpty;
      // A user who asks for a retry expects a result. A one-shot repeats checks by itself.
      const isRequested = dirty?.request === 'retry' && this.#deps.policy.isDaemon;
      const isNew = isRequested || !isDeepStrictEqual(file.history.entries[0]?.reason, reason);
      // A file that has only been recovered has yet to be compared with its keys.
      if (dirty !== undefined || !isFirst) this.#histories.recordOutcome(outcome, reason, beganAtMs, keys);
      if (service !== undefined && change !== undefined && swappedAtMs !== undefined)
        this.#reportWritten(change, this.#isBeforeStart(service) ? undefined : summaryOf(service, file));
      if (reason !== undefined) this.#reportProblem(outcome, reason, isNew, retryAtMs(file));
      // The reload was given up by an earlier process.
      else if (isFirst && file.isReloadExhausted)
        this.#deps.log.warn(
          { dest: file.dest },
          describeReason({ code: 'ReloadInterrupted', isRepeated: true }, file.dest),
        );
      if (result.type === 'unchanged' && (isFirst || isNew)) unchanged.push(file.dest);
    }
    if (unchanged.length > 0) this.emit({ type: 'unchanged', dests: unchanged });
    // The report of a reload says whether the service runs.
    const told = reloads.findLast(({ isService }) => isService)?.result.status;
    if (told === 'stopped' || told === 'active')
      this.#loggedHealth.set(group, told === 'active' ? 'running' : told);
    const isRetry = outcomes.every(({ dirty }) => dirty?.cause === undefined);
    for (const reload of reloads)
      if (!this.#isBeforeStart(reload)) this.#reportReload(group, reload, isRetry);
  }

  /** Warns when old workers begin to delay a group. Other delays are configured, and need no explanation. */
  #reportDelay(group: ReportedGroup, { file, result }: FileReport): void {
    if (result.type !== 'deferred' || result.reason.code !== 'RateLimited') return;
    const { limit } = result.reason;
    if (limit === undefined || limit === 'splay') return;
    const nowMs = this.#deps.clock.monotonicMs();
    const last = this.#delayedAtMs.get(group);
    this.#delayedAtMs.set(group, { ...last, [limit]: nowMs });
    if (nowMs - (last?.[limit] ?? Number.NEGATIVE_INFINITY) >= DELAY_QUIET_MS)
      this.#warn(file.resource, result.reason);
  }

  /** Whether a service was only left alone because the command that may run it has yet to start. */
  #isBeforeStart({ result }: Reload): boolean {
    return this.#awaitsCommand && result.status === 'stopped';
  }

  /** A group has looked at its service. Says so if that has crashed, was stopped or runs again, without a change of its files. */
  onLooked(group: ReportedGroup): void {
    const { health, isReloading } = group.condition;
    const [file] = group.managedFiles;
    const service = file?.resource.service?.name;
    if (file === undefined || service === undefined || health === undefined || isReloading) return;
    const down = (health.unprovenBackends ?? []).filter(({ state }) => state === 'failed');
    for (const { name, detail } of down)
      if (!this.#loggedBackends.get(group)?.has(name))
        this.#deps.log.warn({ service }, `${service}: ${detail}`);
    this.#loggedBackends.set(group, new Set(down.map(({ name }) => name)));
    if (health.status === (this.#loggedHealth.get(group) ?? 'running')) return;
    this.#loggedHealth.set(group, health.status);
    const crash = crashOf(service, health);
    const message = crash === undefined ? `${service}: ${health.reason}` : this.#explain(crash, file);
    this.#deps.log[crash === undefined ? 'info' : 'error']({ service, status: health.status }, message);
    this.emit({ type: 'service', service, status: health.status, message });
  }

  /** Explains a problem that a one-shot run has found at its end, unless the log has it already. */
  onFinalProblem(file: ManagedFile, reason: Reason, level: 'warn' | 'error'): void {
    const { dest, resource } = file;
    if (this.#explained.get(file)?.has(reason.code) === true) return;
    const message = this.#explain(reason, file);
    // All files of a service share its crash.
    if (reason.code === 'ServiceCrashed' && resource.service !== undefined) {
      if (!this.#explained.has(resource.service)) this.#deps.log[level]({ service: reason.service }, message);
      this.#onExplained(resource.service, reason);
    } else this.logError(file, reason, `${dest}: ${message}`);
  }

  /** A one-shot run explains an error once, and names the other files that have it in {@link onRunEnded}. */
  logError({ dest, resource }: ManagedFile, reason: Reason | Warning, message: string): void {
    const cause = describeReason(reason, dest);
    const sharing = this.#deps.policy.isDaemon
      ? undefined
      : this.#sharingErrors.getOrInsert(cause, new Set());
    if (!sharing?.size) this.#deps.log.error({ dest, resource: resource.name }, message);
    sharing?.add(dest);
  }

  onRunEnded(): void {
    const distinct = new Map(this.#sharingErrors.values().map(([...all]) => [all.join('\n'), all]));
    for (const [first, ...dests] of distinct.values())
      if (dests.length > 0)
        this.#deps.log.error(
          { dests },
          `${truncatedList(dests, MAX_NAMED_FILES)}: for the same reason as ${first}`,
        );
  }

  onRechecked(file: ManagedFile): void {
    // An earlier process may have left the file not in effect.
    if (!this.#reportedNotInEffect.has(file)) this.#reportNotInEffect(file);
  }

  /** A file has come into effect, as by a restart of its service, although it hasn't changed. */
  onInEffect(file: ManagedFile): void {
    this.#onResolved(file, `${file.dest} is now in effect`);
  }

  onIncluded(file: ManagedFile): void {
    this.#onResolved(file, `${file.resource.service?.name} now includes ${file.dest}`);
  }

  onServiceWarning({ resource }: ManagedFile, warning: ShownWarning): void {
    this.#warn(resource, reasonOfWarning(warning, resource.service?.name ?? ''));
  }

  #onResolved({ dest, resource: { name, service } }: ManagedFile, message: string): void {
    this.#deps.log.info({ dest, resource: name }, message);
    this.emit({ type: 'service', service: service?.name ?? '', status: 'running', message });
  }

  #reportNotInEffect(file: ManagedFile): void {
    const { dest, notInEffect, resource, record } = file;
    if (notInEffect === undefined) return;
    this.#reportedNotInEffect.add(file);
    const error = this.#explain(notInEffect, file);
    this.logError(file, notInEffect, error);
    const revision = record.value.applied?.revision ?? 0;
    if (!this.#deps.policy.logsLikeConfd)
      this.emit({ type: 'failed', resource: resource.name, dest, revision, error, retryInMs: undefined });
  }

  #explain(reason: Reason | Warning, file: Pick<ManagedFile, 'dest'> & Partial<ManagedFile>): string {
    const { policy, options } = this.#deps;
    const { dest, history, hasNeverExisted } = file;
    this.#onExplained(file, reason);
    return explain(reason, {
      dest,
      isDaemon: policy.isDaemon,
      storeFlags: options.storeFlags,
      resyncIntervalMs: options.resyncIntervalMs,
      undos: history?.undo.undos,
      isNew: hasNeverExisted,
    });
  }

  #onExplained(file: object, { code }: Reason | Warning): void {
    this.#explained.set(file, (this.#explained.get(file) ?? new Set<string>()).add(code));
  }

  #warn({ name, dest }: Resource, warning: Reason | Warning): void {
    const message = this.#explain(warning, { dest });
    this.#deps.log.warn({ dest, resource: name }, message);
    this.emit({ type: 'warning', resource: name, dest, message });
  }

  #reportProblem(
    { file, result, dirty = {}, revision }: FileReport,
    reason: Reason,
    isNew: boolean,
    retryAtMs: number | undefined,
  ): void {
    const { clock, log } = this.#deps;
    const { name: resource, dest } = file.resource;
    const state = stateOf(reason);
    const retryInMs = retryAtMs === undefined ? undefined : Math.max(0, retryAtMs - clock.monotonicMs());
    const message = this.#explain(reason, file);
    const because = file.history.because(dirty);
    // The file that the error points to reports it. A daemon is about to try the rest of the batch without that file.
    if (result.type === 'failedInBatch' && reason.code === 'GroupBlocked')
      log[this.#deps.policy.isDaemon ? 'debug' : 'warn'](
        { dest, resource },
        `${dest} was rolled back because of ${reason.by}`,
      );
    // The errors of a one-shot run are its result. A file that was left behind fails only a strict one.
    else if (this.#deps.policy.logsLikeConfd && isLeftover(reason))
      log[isNew ? 'warn' : 'debug'](
        { dest, resource },
        this.#deps.options.acceptSource ? describeReason(reason, dest) : message,
      );
    else if (this.#deps.policy.logsLikeConfd && isNew) this.logError(file, reason, message);
    else if (this.#deps.policy.logsLikeConfd) log.debug({ dest, resource }, message);
    else if (state === 'Failed') {
      // Every change that doesn't reach the file is logged, even if the last one failed for the same reason.
      const level = isNew || dirty.cause !== undefined ? 'error' : 'debug';
      log[level]({ dest, resource, revision, because, retryInMs: rounded(retryInMs) }, message);
      if (isNew) this.emit({ type: 'failed', resource, dest, revision, error: message, retryInMs });
    } else if (isNew) {
      log.warn({ dest, resource, because }, message);
      this.emit({ type: state === 'Paused' ? 'paused' : 'blocked', resource, dest, reason: message });
    }
  }

  #reportReload(group: ReportedGroup, reload: Reload, isRetry: boolean): void {
    const { clock, log, policy } = this.#deps;
    const { reloader: command, isService, dests, durationMs, result } = reload;
    const [dest = ''] = dests;
    const file = group.managedFiles.get(dest);
    const failure: Reason | undefined = reload.isInterrupted
      ? {
          code: 'ReloadInterrupted',
          isRepeated: dests.every((one) => group.managedFiles.get(one)?.isReloadExhausted),
        }
      : failureInPlace(reload);
    const retryAtMs = policy.isDaemon ? failure && file && group.retryAtMs(file) : undefined;
    const retryInMs = retryAtMs === undefined ? undefined : retryAtMs - clock.monotonicMs();
    const service = isService ? summaryOf(reload) : undefined;
    const { status, reason: outcome, output } = withProbeWarning(result, reload.probeWarning);
    this.emit({
      type: 'reload',
      command,
      dests,
      ok: failure === undefined,
      outcome,
      output,
      durationMs,
      retryInMs,
      service,
    });

    const ms = Math.round(durationMs);
    const success = policy.logsLikeConfd ? 'debug' : 'info';
    const isKnown = isRetry && isDeepStrictEqual(this.#reloadFailures.get(group), failure);
    this.#reloadFailures.set(group, failure);
    const found = activationWarning(command, result, reload.probeWarning);
    const assumedConfig = file && assumedConfigOf(file.resource);
    const warning =
      found?.code === 'NotRunning'
        ? notRunning(command, found.detail, {
            assumedConfig,
            isOptional: this.#deps.options.skipsUnavailable,
          })
        : found;
    if (failure !== undefined)
      for (const one of dests) this.#onExplained(group.managedFiles.get(one) ?? {}, failure);
    const isExpected =
      warning?.code === 'NotRunning' && (warning.isExpected || this.#deps.options.isEphemeral);
    for (const other of result.notInEffect?.keys() ?? []) {
      const otherFile = group.managedFiles.get(other);
      if (otherFile !== undefined) this.#reportNotInEffect(otherFile);
    }
    const isExcluded = (one: string): boolean =>
      failure === undefined && group.managedFiles.get(one)?.isExcluded === true;
    const used = dests.filter((one) => result.notInEffect?.has(one) !== true && !isExcluded(one));
    if (used.length === 0 && dests.length > 0) return;
    if (failure !== undefined) {
      const message = this.#explain(failure, file ?? { dest });
      const level = isKnown ? 'debug' : failure.code === 'ReloadInterrupted' ? 'warn' : 'error';
      if (policy.logsLikeConfd) log.error({ command, dests }, message);
      else log[level]({ command, dests, ms, retryInMs: rounded(retryInMs) }, message);
    } else if (!isService) log[success]({ command, dests, ms }, 'reloaded');
    else if (warning === undefined)
      log[success]({ service: command, dests: used, ms }, `${command} ${describeLoad(command)}: ${outcome}`);
    else
      log[isExpected ? 'info' : 'warn']({ service: command, dests, status }, describeReason(warning, dest));
  }
}

/** confetd knows which files nginx and HAProxy read. Another service may reload without reading a file. */
function describeLoad(service: string): string {
  return service === 'nginx' || service === 'haproxy' ? 'uses the files' : 'has reloaded';
}

/** With a `file`, what the service did with that. */
function summaryOf(reload: Reload, file?: ManagedFile): ServiceSummary {
  const { reloader: name, durationMs } = reload;
  const result = withProbeWarning(reload.result, file ? file.probeWarning?.text : reload.probeWarning);
  if (file?.isExcluded)
    return { name, status: 'unverified', reason: "it doesn't include the file", durationMs };
  const notInEffect = file && result.notInEffect?.get(file.dest);
  return {
    name,
    status: notInEffect ? 'notInEffect' : result.status,
    reason: notInEffect?.reason ?? result.reason,
    durationMs,
  };
}

function rounded(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : Math.round(ms);
}
