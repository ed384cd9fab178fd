import { isDeepStrictEqual } from 'node:util';
import type { Clock, Log } from '../../../lib/io/index.js';
import type { Resource } from '../../confdir/index.js';
import type { Reason, Warning } from '../core/reasons.js';
import { stateOf } from '../core/status.js';
import { numberOfLines } from '../file/count-lines.js';
import type { CommandKind } from '../file/history.js';
import type { ManagedFile, Subject } from '../file/managed-file.js';
import type { Replacement } from '../file/replacement.js';
import type { Mode, RenderOptions } from '../options.js';
import type { Sensitivity } from '../sensitive/sensitivity.js';
import { unifiedDiff } from './diff.js';
import type { Activity, RenderEvent, ServiceSummary } from './events.js';
import { describeReason } from './messages.js';
import { Meters } from './meters.js';
import type { FileOutcome, GroupReport, ReloadReport, ReportedGroup } from './reports.js';
import { activationWarning, crashOf } from './service-reasons.js';

export interface ReporterDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly sensitivity: Pick<Sensitivity, 'isSensitive'>;
  readonly mode: Mode;
  readonly options: Pick<RenderOptions, 'diffs' | 'diffContext' | 'skipsUnavailable'>;
  /** Neither may throw. */
  readonly onEvent?: ((event: RenderEvent) => void) | undefined;
  readonly onActivity?: ((activity: Activity) => void) | undefined;
}

/** Says what happens to files: in the log, as events, and in metrics. A repeated failure is logged at debug level. */
export class Reporter {
  readonly meters = new Meters();
  readonly #deps: ReporterDeps;
  /** Why the last reload of each group has failed, if it has. */
  readonly #reloadFailures = new WeakMap<ReportedGroup, Reason | undefined>();
  readonly #reportedNotInForce = new WeakSet<ManagedFile>();

  constructor(deps: ReporterDeps) {
    this.#deps = deps;
  }

  emit(event: RenderEvent): void {
    this.#deps.onEvent?.(event);
  }

  activity(activity: Activity): void {
    this.#deps.onActivity?.(activity);
  }

  /** Sets the warning of a file on a subject, or clears it. Each is reported once. */
  warn(file: ManagedFile, subject: Subject, warning: Warning | undefined): void {
    if (file.setWarning(subject, warning) && warning !== undefined) this.#warn(file.resource, warning);
  }

  /** Shows a command as running for these files, and measures it. */
  async track<T>(kind: CommandKind, files: readonly ManagedFile[], run: () => Promise<T>): Promise<T> {
    const { clock } = this.#deps;
    const running = { kind, sinceMs: clock.monotonicMs() };
    this.activity({ type: 'command', kind, dests: files.map(({ dest }) => dest) });
    for (const { history } of files) history.running = running;
    try {
      return await run();
    } finally {
      for (const { history } of files) history.running = undefined;
      this.meters.observe(kind, clock.monotonicMs() - running.sinceMs);
    }
  }

  onTakeover({ name, dest }: Resource, path: string): void {
    this.#deps.log.info(
      { dest, resource: name, path },
      `confetd takes over ${dest}: the original is kept as ${path}`,
    );
    this.emit({ type: 'original kept', dest, path });
  }

  onSwapped({ file: { resource, history }, dirty, desired, isDrift }: Replacement): void {
    const { clock, log } = this.#deps;
    const { name, dest } = resource;
    history.totals.swaps++;
    history.totals.swappedAt = clock.wallMs();
    const because = isDrift ? 'the file was edited by hand' : history.because(dirty);
    const what = desired.content === undefined ? 'removed' : 'updated';
    log.info(
      { dest, resource: name, revision: desired.revision, because },
      `Target config ${dest} has been ${what}`,
    );
  }

  /** `swappedAtMs` is in terms of Clock.monotonicMs(). */
  onWritten(replacement: Replacement, swappedAtMs: number, service: ServiceSummary | undefined): void {
    const { sensitivity, options } = this.#deps;
    const { file, dirty, desired, observed, isDrift } = replacement;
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
      service,
      diff: hasDiff ? unifiedDiff(file.dest, before, after, { context: options.diffContext }) : undefined,
    });
  }

  onReconciled(group: ReportedGroup, { reloads, loop }: GroupReport, outcomes: readonly FileOutcome[]): void {
    const [first] = group.members;
    if (loop !== undefined && first !== undefined) this.#warn(first.resource, loop);
    const service = reloads.find(({ isService, failure }) => isService && failure === undefined);
    for (const outcome of outcomes) {
      const { replacement, swappedAtMs } = outcome;
      if (service !== undefined && replacement !== undefined && swappedAtMs !== undefined)
        this.onWritten(replacement, swappedAtMs, summaryOf(service, replacement.file.dest));
      this.#reportFile(outcome);
    }
    const unchanged = outcomes.filter(
      ({ result, isFirst, isNew }) => result.type === 'unchanged' && (isFirst || isNew),
    );
    if (unchanged.length > 0) this.emit({ type: 'unchanged', dests: unchanged.map(({ file }) => file.dest) });
    const isRetry = outcomes.every(({ dirty }) => dirty?.cause === undefined);
    for (const reload of reloads) this.#reportReload(group, reload, isRetry);

    // A file that somebody else has written counts once it has been reloaded.
    const reloaded = new Set(reloads.flatMap(({ dests }) => dests));
    const applied = outcomes.filter(
      ({ file, result, swappedAtMs }) =>
        swappedAtMs !== undefined || (result.type === 'unchanged' && reloaded.has(file.dest)),
    );
    if (applied.length > 0) this.emit({ type: 'applied', dests: applied.map(({ file }) => file.dest) });
  }

  /** The service of a group has crashed, was stopped, or runs again, without a change of its files. */
  onHealthChanged({ members, health }: ReportedGroup): void {
    const [file] = members;
    const service = file?.resource.service?.name;
    if (file === undefined || service === undefined || health === undefined) return;
    const crash = crashOf(service, health);
    const message = crash === undefined ? `${service}: ${health.reason}` : describeReason(crash, file.dest);
    this.#deps.log[crash === undefined ? 'info' : 'error']({ service, status: health.status }, message);
    this.emit({ type: 'service', service, status: health.status, message });
  }

  /** A file that wasn't in force now is, although it hasn't changed. */
  onInForce({ dest, resource: { name, service } }: ManagedFile): void {
    const message = `${dest} is now in force`;
    this.#deps.log.info({ dest, resource: name }, message);
    this.emit({ type: 'service', service: service?.name ?? '', status: 'running', message });
  }

  /** Reports a file that an earlier process has left not in force. */
  onStillNotInForce(file: ManagedFile): void {
    if (!this.#reportedNotInForce.has(file)) this.#reportNotInForce(file);
  }

  #reportNotInForce(file: ManagedFile): void {
    const { dest, notInForce, resource, record } = file;
    if (notInForce === undefined) return;
    this.#reportedNotInForce.add(file);
    const error = describeReason(notInForce, dest);
    this.#deps.log.error({ dest, resource: resource.name }, error);
    const revision = record.value.applied?.revision ?? 0;
    if (this.#deps.mode === 'daemon')
      this.emit({ type: 'failed', resource: resource.name, dest, revision, error, retryInMs: undefined });
  }

  #warn({ name, dest }: Resource, warning: Warning): void {
    const message = describeReason(warning, dest);
    this.#deps.log.warn({ dest, resource: name }, message);
    this.emit({ type: 'warning', resource: name, dest, message });
  }

  #reportFile({ file, dirty = {}, revision, reason, isFirst, isNew, retryInMs }: FileOutcome): void {
    const { log } = this.#deps;
    const { name: resource, dest } = file.resource;
    const state = stateOf(reason);
    if (reason === undefined) {
      // The reload was given up by an earlier process.
      if (isFirst && file.isReloadExhausted)
        log.warn({ dest }, describeReason({ code: 'ReloadInterrupted', isRepeated: true }, dest));
      return;
    }
    const message = describeReason(reason, dest);
    const because = file.history.because(dirty);
    // The errors of a one-shot run are its result.
    if (this.#deps.mode !== 'daemon') log.error({ dest, resource }, message);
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

  #reportReload(group: ReportedGroup, reload: ReloadReport, isRetry: boolean): void {
    const { clock, log, mode, options } = this.#deps;
    const { reloader: command, isService, dests, durationMs, result, failure } = reload;
    const [dest = ''] = dests;
    const file = group.members.get(dest);
    const retryAtMs = mode === 'daemon' ? failure && file && group.retryAtMs(file) : undefined;
    const retryInMs = retryAtMs === undefined ? undefined : retryAtMs - clock.monotonicMs();
    const service = isService ? summaryOf(reload) : undefined;
    const { reason: outcome, output } = result;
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
    const success = mode === 'daemon' ? 'info' : 'debug';
    const isKnown = isRetry && isDeepStrictEqual(this.#reloadFailures.get(group), failure);
    this.#reloadFailures.set(group, failure);
    const warning = activationWarning(command, result);
    for (const other of result.notInForce?.keys() ?? []) {
      const member = group.members.get(other);
      if (member !== undefined) this.#reportNotInForce(member);
    }
    const used = dests.filter((one) => result.notInForce?.has(one) !== true);
    if (used.length === 0 && dests.length > 0) return;
    if (failure !== undefined && mode !== 'daemon')
      log.error({ command, dests }, describeReason(failure, dest));
    else if (failure !== undefined) {
      const level = isKnown ? 'debug' : failure.code === 'ReloadInterrupted' ? 'warn' : 'error';
      log[level]({ command, dests, ms, retryInMs: rounded(retryInMs) }, describeReason(failure, dest));
    } else if (!isService) log[success]({ command, dests, ms }, 'reloaded');
    else if (warning === undefined)
      log[success]({ service: command, dests: used, ms }, `${command} uses the files: ${outcome}`);
    // The services of the samples aren't expected to be running.
    else if (!options.skipsUnavailable)
      log.warn({ service: command, dests, status: result.status }, describeReason(warning, dest));
  }
}

/** With a `dest`, what the service did with that file. */
function summaryOf({ reloader: name, result, durationMs }: ReloadReport, dest = ''): ServiceSummary {
  const notInForce = result.notInForce?.get(dest);
  return {
    name,
    status: notInForce ? 'notInForce' : result.status,
    reason: notInForce?.reason ?? result.reason,
    durationMs,
  };
}

function rounded(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : Math.round(ms);
}
