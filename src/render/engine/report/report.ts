import { isDeepStrictEqual } from 'node:util';
import type {
  RenderStatusResponse,
  RenderWaitResponse,
  RenderWhyResponse,
  ResourceStatus,
} from '../../../proto/generated/render.js';
import { inSubtrees } from '../../backends/index.js';
import { type ConfigError, mayRead } from '../config/config-errors.js';
import type { Reason } from '../core/reasons.js';
import { stateOf } from '../core/status.js';
import type { KeysChanged } from '../keys/changes.js';
import type { KeyEvent, KeyFeed } from '../keys/feed.js';
import { serviceWarning } from '../pass/activate/refusals.js';
import type { Reloaded } from '../pass/activate/reload.js';
import type { PassContext } from '../pass/context.js';
import type { Settled, SettledFile } from '../pass/settle.js';
import type { Agenda } from '../schedule/agenda.js';
import { CUT_OFF_TWICE, waitsForChange } from '../schedule/owed-reload.js';
import type { ReloadGroup } from '../schedule/reload-group.js';
import type { Targets } from '../schedule/targets.js';
import { reloadEvent } from '../status/events.js';
import { describeReason } from '../status/messages.js';
import { encodeProblems, type Problem } from '../status/problems.js';
import { missedChange } from '../target/missed-change.js';
import type { Target } from '../target/target.js';
import { Milestones } from './milestones.js';
import { Outcomes } from './outcomes.js';
import type { Reporter } from './reporter.js';
import { checkWarning, problemOf, statusOf } from './status.js';
import { why } from './why.js';

export interface ReportParts {
  readonly context: PassContext;
  readonly reporter: Reporter;
  readonly targets: Targets;
  readonly agenda: Agenda;
  readonly keys: KeyFeed;
  /** How far conf.d has been applied; see Adoption. */
  readonly adoption: {
    readonly errors: readonly ConfigError[];
    readonly warnings: readonly ConfigError[];
    readonly unsettledFrom: number | undefined;
    readonly isEmpty: boolean;
    readonly isSettled: boolean;
  };
}

/**
 * Reports what happens, in the log and as events, and answers queries about the state of the files. A failure is
 * reported once; repetitions are logged at debug level.
 */
export class Report {
  readonly #parts: ReportParts;
  readonly #outcomes: Outcomes;
  readonly #milestones: Milestones;
  /** The newest revision that changed a key which a template may read, until it is settled. */
  #unsettled: number | undefined;
  /** Why each group's last reload has failed, if it has. */
  readonly #reloadErrors = new WeakMap<ReloadGroup, Reason | undefined>();

  constructor(parts: ReportParts) {
    this.#parts = parts;
    this.#outcomes = new Outcomes(parts.context.deps.clock);
    this.#milestones = new Milestones(parts.reporter.emit);
  }

  /** Reports that the source is lost, or connected again. */
  source(event: Extract<KeyEvent, { type: 'lost' | 'back' }>): void {
    const { emit } = this.#parts.reporter;
    const name = this.#parts.keys.state.fields.source;
    const { deps, mirror } = this.#parts.context;
    if (event.type === 'lost') {
      const { reason } = event;
      // confd's log format omits the fields, so the message includes the reason.
      deps.log.warn({ source: name, reason }, `the source is lost, files stay as they are: ${reason}`);
      emit({ type: 'source lost', source: name, reason });
    } else {
      const { revision } = mirror;
      deps.log.info({ source: name, where: event.where, revision }, 'the source is back');
      emit({ type: 'source back', source: name, revision });
    }
  }

  /** Records a commit, whose effect callers may wait for from now on. */
  committed({ isOtherHistory, range, names, committedAtMs }: KeysChanged): void {
    if (names === undefined || names.size > 0) {
      if (this.#unsettled === undefined) this.#parts.reporter.emit({ type: 'unsettled' });
      this.#unsettled = range.to;
    }
    if (isOtherHistory) this.#outcomes.restart();
    this.#outcomes.committed(range.to, committedAtMs);
  }

  /** Called when something may have been settled. Notifies callers that wait for a revision, or for all files. */
  progress(): void {
    if (this.#outcomes.isAwaited || this.#unsettled !== undefined) {
      const revision = this.#settledTo();
      this.#outcomes.settled(revision);
      if (this.#unsettled !== undefined && this.#unsettled <= revision) {
        this.#unsettled = undefined;
        this.#parts.reporter.emit({ type: 'settled', revision });
      }
    }
    if (this.#filesKnown) this.#milestones.reached(this.#parts.targets, this.#parts.context.mirror.revision);
  }

  /** Whether the targets are complete: all files that conf.d and the keys ask for. */
  get #filesKnown(): boolean {
    const { adoption, keys } = this.#parts;
    return adoption.isSettled && (keys.loaded || adoption.isEmpty);
  }

  /** The newest revision up to which everything affected by changes has been applied or has failed. */
  #settledTo(): number {
    const { adoption, keys, context, targets } = this.#parts;
    let first = (keys.loaded ? context.mirror.revision : -1) + 1;
    if (adoption.isEmpty) first = Number.POSITIVE_INFINITY;
    return Math.min(first, adoption.unsettledFrom ?? first, targets.oldestPendingRevision) - 1;
  }

  /** Records and reports the outcome of a pass. */
  passed(group: ReloadGroup, { files, reloaded, reloadInMs, caughtUp, applied }: Settled): void {
    const { emit } = this.#parts.reporter;
    const { deps, pauses } = this.#parts.context;
    const { log, clock } = deps;
    const stuck = files.find(({ isFirst, result }) => isFirst && waitsForChange(result.target));
    // The reload was cut off in an earlier process.
    if (reloaded === undefined && stuck !== undefined) {
      const { dest } = stuck.result.target.resource;
      log.warn({ dest }, describeReason(CUT_OFF_TWICE, dest));
    }
    this.#warnOfLoop(group);
    for (const file of files) this.#file(file, reloaded?.failure);
    if (caughtUp.length > 0) {
      const dests = new Set(caughtUp.map(({ resource }) => resource.dest));
      this.#outcomes.reloaded(
        dests,
        clock.monotonicMs(),
        (dest) =>
          (reloaded?.dests.includes(dest) === true ? reloaded.failure : undefined) ?? pauses.reason(dest),
      );
    }
    if (reloaded !== undefined) {
      emit(reloadEvent(reloaded, reloadInMs));
      const isRetry = !files.some(({ result }) => result.status === 'written');
      this.#logReload(group, reloaded, reloadInMs, isRetry);
    }
    if (applied.length > 0) emit({ type: 'applied', dests: applied.map(({ resource }) => resource.dest) });
  }

  #logReload(
    group: ReloadGroup,
    { command, dests, failure, isCutOff, durationMs, service }: Reloaded,
    reloadInMs: number | undefined,
    isRetry: boolean,
  ): void {
    const { log } = this.#parts.context.deps;
    const ms = Math.round(durationMs);
    const isKnown = isRetry && isDeepStrictEqual(this.#reloadErrors.get(group), failure);
    this.#reloadErrors.set(group, failure);
    if (failure !== undefined) {
      const level = isKnown ? 'debug' : isCutOff ? 'warn' : 'error';
      log[level](
        { command, dests, ms, retryInMs: rounded(reloadInMs) },
        describeReason(failure, dests[0] ?? ''),
      );
    } else if (service === undefined) log.info({ command, dests, ms }, 'reloaded');
    // Anything else that a service did has been logged as a warning.
    else if (service.status === 'active')
      log.info({ service: service.name, dests, ms }, `${service.name} uses the files: ${service.reason}`);
  }

  #warnOfLoop({ pacing, members }: ReloadGroup): void {
    const warning = pacing.takeWarning();
    const [target] = members;
    if (warning === undefined || target === undefined) return;
    const { name, dest, reloadCmd } = target.resource;
    const message = describeReason(warning, dest);
    this.#parts.context.deps.log.warn({ dest, resource: name, command: reloadCmd }, message);
    this.#parts.reporter.emit({ type: 'warning', resource: name, dest, message });
  }

  #file({ result, isFirst, isNews, retryInMs, waits }: SettledFile, reloadFailure: Reason | undefined): void {
    const { emit } = this.#parts.reporter;
    const { log, clock } = this.#parts.context.deps;
    const { target, due, status, reason, revision, swappedAtMs } = result;
    const { name, dest } = target.resource;
    const at = clock.wallMs();
    const endedAtMs = clock.monotonicMs();
    if (status === 'postponed') return;
    const hasFailed = status === 'failed' || status === 'refused';
    if (hasFailed) target.failedPasses++;
    else if (status === 'written' || status === 'in sync') target.succeededAtMs = at;
    const { trigger = 'change', cause, beganAtMs } = due;
    const durationMs = endedAtMs - beganAtMs;
    const blamed = isFirst && hasFailed ? missedChange(target, this.#parts.context.mirror) : undefined;
    target.history.record(
      { at, durationMs, trigger, revision, outcome: status, reason },
      cause,
      cause ?? blamed,
    );
    if (status === 'stopped') return;
    const message = reason === undefined ? '' : describeReason(reason, dest);
    if (hasFailed) {
      // Every change that doesn't reach the file is logged, even if the last one failed for the same reason.
      const level = isNews || due.cause !== undefined ? 'error' : 'debug';
      const fields = { revision, because: target.history.because(due), retryInMs: rounded(retryInMs) };
      log[level]({ dest, resource: name, ...fields }, message);
      if (isNews) emit({ type: 'failed', resource: name, dest, revision, error: message, retryInMs });
    } else if (status === 'held' && isNews) {
      log.warn({ dest, resource: name, because: target.history.because(due) }, message);
      emit({
        type: 'held',
        resource: name,
        dest,
        state: stateOf(reason) === 'Paused' ? 'paused' : 'blocked',
        reason: message,
      });
    } else if (status === 'written') this.#milestones.wrote();
    else if (status === 'in sync' && (isFirst || isNews))
      emit({ type: 'in sync', resource: name, dest, revision });
    if (due.range === undefined) return;
    const failure = reason ?? (waitsForChange(target) ? CUT_OFF_TWICE : reloadFailure);
    this.#outcomes.record({
      dest,
      range: due.range,
      revision,
      swappedAtMs,
      endedAtMs,
      reason: failure,
      waits,
    });
  }

  status(): Omit<RenderStatusResponse, 'sensitiveSubtrees'> {
    const { errors } = this.#parts.adoption;
    return {
      resources: [...this.#parts.targets].map((target) => this.#statusOf(target, errors)),
      ...this.#parts.keys.state.fields,
      configErrors: errors.map(({ message }) => message),
      filesKnown: this.#filesKnown,
      histograms: this.#parts.reporter.meters.snapshot(),
      // The daemon adds what it has to say about itself.
      warnings: this.#parts.adoption.warnings.map(({ message }) => message),
      registrations: [],
      reportedAs: '',
      hidden: 0,
      hooks: [],
      hiddenHooks: 0,
    };
  }

  /** See Renderer.why. */
  async why(dest: string, resource: string, limit: number, reveal: boolean): Promise<RenderWhyResponse> {
    const target = this.#parts.targets.find(dest, resource);
    return why(
      target,
      this.#statusOf(target, this.#parts.adoption.errors),
      { limit, reveal },
      this.#parts.context,
    );
  }

  #statusOf(target: Target, configErrors: readonly ConfigError[]): ResourceStatus {
    const { context, targets, agenda } = this.#parts;
    const { revision } = context.mirror;
    const { clock } = context.deps;
    const { syncOnly } = context.pass;
    return statusOf(target, {
      revision,
      group: targets.groupOf(target),
      agenda,
      configErrors,
      clock,
      syncOnly,
      sensitive: context.sensitivity.isSensitive(target.resource),
    });
  }

  /** See Renderer.wait. */
  async wait(revision: number, timeoutMs: number, key: string): Promise<RenderWaitResponse> {
    const { adoption, targets, context } = this.#parts;
    const outcome = await this.#outcomes.wait(revision, timeoutMs, this.#settledTo());
    const written = new Set(outcome.files.map(({ dest }) => dest));
    const notices: Problem[] = [];
    for (const target of targets) {
      const { dest, subtrees } = target.resource;
      const reason = problemOf(target);
      if (reason !== undefined) notices.push({ dest, reason });
      if (key === '' || inSubtrees(subtrees, key))
        for (const warning of target.warnings)
          if (warning.code === 'KeysSkipped' || warning.code === 'KeysRetained')
            notices.push({ dest, warning });
      if (!written.has(dest)) continue;
      // The services of the samples aren't expected to be running.
      const unconfirmed = context.pass.skipsUnavailable ? undefined : serviceWarning(target);
      for (const warning of [checkWarning(target, context.pass.syncOnly), unconfirmed])
        if (warning !== undefined) notices.push({ dest, warning });
    }
    const ofConfig = ({ message }: ConfigError): Problem => ({
      dest: '',
      reason: { code: 'ConfigInvalid', detail: message },
    });
    const { problems, ...progress } = outcome;
    return {
      ...progress,
      hooks: [],
      ...encodeProblems(
        [...problems, ...adoption.errors.filter((error) => mayRead(error, key)).map(ofConfig)],
        [
          ...adoption.errors.filter((error) => !mayRead(error, key)).map(ofConfig),
          ...adoption.warnings
            .filter((warning) => mayRead(warning, key))
            .map(
              ({ message }): Problem => ({ dest: '', warning: { code: 'ConfigIgnored', detail: message } }),
            ),
          ...notices,
        ],
      ),
    };
  }

  /** Answers all waiting callers, since there will be no more outcomes. */
  close(): void {
    this.#outcomes.close();
  }
}

function rounded(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : Math.round(ms);
}
