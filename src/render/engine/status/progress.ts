import type { Clock } from '../../../lib/io/index.js';
import type {
  RenderStatusResponse,
  RenderWaitResponse,
  ResourceStatus,
} from '../../../proto/generated/render.js';
import { inSubtrees, type Mirror } from '../../backends/index.js';
import { type ConfigError, concerns, mayRead } from '../config/config-errors.js';
import type { Loader } from '../config/loader.js';
import type { FileSet } from '../file/file-set.js';
import type { ManagedFile } from '../file/managed-file.js';
import type { KeysChanged } from '../keys/changes.js';
import type { KeyFeed } from '../keys/feed.js';
import type { RenderOptions } from '../options.js';
import type { Sensitivity } from '../sensitive/sensitivity.js';
import { changeWarnings, problemOf, statusOf, withCause } from './file-status.js';
import { Milestones } from './milestones.js';
import { Outcomes } from './outcomes.js';
import { encodeProblems, type Problem } from './problems.js';
import type { Reporter } from './reporter.js';
import type { FileOutcome, Schedule } from './reports.js';
import { crashOf } from './service-reasons.js';

export interface ProgressDeps {
  readonly clock: Clock;
  readonly mirror: Pick<Mirror, 'revision'>;
  readonly feed: Pick<KeyFeed, 'loaded' | 'state'>;
  readonly loader: Pick<Loader, 'errors' | 'warnings' | 'pendingRevision' | 'isEmpty' | 'isCurrent'>;
  readonly controller: { readonly files: FileSet; scheduleOf(file: ManagedFile): Schedule };
  readonly sensitivity: Pick<Sensitivity, 'isSensitive'>;
  readonly reporter: Pick<Reporter, 'emit' | 'meters'>;
  readonly options: Pick<RenderOptions, 'syncOnly' | 'skipsUnavailable'>;
}

/** Follows how far a daemon has got, and answers those who ask for its status or wait for a revision. */
export class Progress {
  readonly #deps: ProgressDeps;
  readonly #outcomes: Outcomes;
  readonly #milestones: Milestones;
  /** The newest revision that changed a key which a template may read, until it is processed. */
  #pendingRevision: number | undefined;

  constructor(deps: ProgressDeps) {
    this.#deps = deps;
    this.#outcomes = new Outcomes(deps.clock);
    this.#milestones = new Milestones((event) => deps.reporter.emit(event));
  }

  /** Records a commit, whose effect callers may wait for from now on. */
  onCommitted({ isOtherHistory, range, names, committedAtMs }: KeysChanged): void {
    if (names === undefined || names.size > 0) {
      if (this.#pendingRevision === undefined) this.#deps.reporter.emit({ type: 'pending' });
      this.#pendingRevision = range.to;
    }
    if (isOtherHistory) this.#outcomes.restart();
    this.#outcomes.committed(range.to, committedAtMs);
  }

  onReconciled(outcomes: readonly FileOutcome[]): void {
    const endedAtMs = this.#deps.clock.monotonicMs();
    for (const { file, dirty, revision, reason, swappedAtMs } of outcomes) {
      const { dest, reloadFailure } = file;
      if (swappedAtMs !== undefined) this.#milestones.onWritten();
      if (dirty?.range === undefined) continue;
      const failure = reason === undefined ? reloadFailure : withCause(reason, reloadFailure);
      // The render may have read a later change that the previous one didn't depend on.
      const to = Math.max(dirty.range.to, file.renderer.dependencies?.newest ?? 0);
      this.#outcomes.record({
        dest,
        range: { ...dirty.range, to },
        revision,
        swappedAtMs,
        endedAtMs,
        reason: failure,
      });
    }
  }

  /** Called when something may have been processed. Notifies callers that wait for a revision, or for all files. */
  update(): void {
    const { controller, reporter, mirror } = this.#deps;
    if (this.#outcomes.isAwaited || this.#pendingRevision !== undefined) {
      const revision = this.#processedRevision();
      this.#outcomes.processed(revision);
      if (this.#pendingRevision !== undefined && this.#pendingRevision <= revision) {
        this.#pendingRevision = undefined;
        reporter.emit({ type: 'processed', revision });
      }
    }
    if (this.#areFilesKnown) this.#milestones.update(controller.files, mirror.revision);
  }

  status(): Omit<RenderStatusResponse, 'sensitiveSubtrees'> {
    const { controller, feed, loader, reporter } = this.#deps;
    const { errors, warnings } = loader;
    return {
      resources: [...controller.files].map((file) => this.statusOf(file, errors)),
      ...feed.state.fields,
      configErrors: errors.map(({ message }) => message),
      filesKnown: this.#areFilesKnown,
      histograms: reporter.meters.snapshot(),
      // The daemon adds what it has to say about itself.
      warnings: warnings.map(({ message }) => message),
      registrations: [],
      reportedAs: '',
      hidden: 0,
      hooks: [],
      hiddenHooks: 0,
    };
  }

  statusOf(file: ManagedFile, errors = this.#deps.loader.errors): ResourceStatus {
    const { clock, controller, mirror, sensitivity, options } = this.#deps;
    const input = {
      ...controller.scheduleOf(file),
      revision: mirror.revision,
      configError: errors.find((error) => concerns(error, file.resource))?.message ?? '',
      sensitive: sensitivity.isSensitive(file.resource),
      syncOnly: options.syncOnly,
    };
    return statusOf(file, input, clock);
  }

  /** See `Renderer.wait`. */
  async wait(revision: number, timeoutMs: number, key: string): Promise<RenderWaitResponse> {
    const { loader } = this.#deps;
    const { problems, concerned, ...progress } = await this.#outcomes.wait(
      revision,
      timeoutMs,
      this.#processedRevision(),
    );
    const invalid = ({ message }: ConfigError): Problem => ({
      dest: '',
      reason: { code: 'ConfigInvalid', detail: message },
    });
    const ignored = ({ message }: ConfigError): Problem => ({
      dest: '',
      warning: { code: 'ConfigIgnored', detail: message },
    });
    const files = [...this.#deps.controller.files];
    const failed = new Set(problems.map(({ dest }) => dest));
    const crashes = files
      .filter(({ dest }) => concerned.has(dest) && !failed.has(dest))
      .flatMap((file) => this.#crashOf(file));
    const notices = [
      ...loader.errors.filter((error) => !mayRead(error, key)).map(invalid),
      ...loader.warnings.filter((warning) => mayRead(warning, key)).map(ignored),
      ...files.flatMap((file) => this.#noticesOf(file, key, concerned.has(file.dest))),
    ];
    const failures = [
      ...problems,
      ...crashes,
      ...loader.errors.filter((error) => mayRead(error, key)).map(invalid),
    ];
    return { ...progress, hooks: [], ...encodeProblems(failures, notices) };
  }

  /** Answers all waiting callers, since there will be no more outcomes. */
  close(): void {
    this.#outcomes.close();
  }

  /** Whether the controller has all files that conf.d and the keys ask for. */
  get #areFilesKnown(): boolean {
    const { loader, feed } = this.#deps;
    return loader.isCurrent && (feed.loaded || loader.isEmpty);
  }

  /** The newest revision up to which everything affected by changes has been applied or has failed. */
  #processedRevision(): number {
    const { loader, feed, mirror, controller } = this.#deps;
    const received = feed.loaded ? mirror.revision : -1;
    const pending = Math.min(
      loader.pendingRevision ?? Number.POSITIVE_INFINITY,
      controller.files.oldestPendingRevision,
    );
    return Math.min(loader.isEmpty ? Number.POSITIVE_INFINITY : received, pending - 1);
  }

  /** A change hasn't succeeded while its service is down: one that was stopped at the time may never have loaded it. */
  #crashOf(file: ManagedFile): readonly Problem[] {
    const { dest, service } = file.resource;
    const { health } = this.#deps.controller.scheduleOf(file);
    // A reload clears the health, but if it has failed, it says as much.
    const failure = file.reloadFailure?.code === 'ServiceFailed' ? file.reloadFailure : undefined;
    const reason = (health && service && crashOf(service.name, health)) ?? failure;
    return reason === undefined ? [] : [{ dest, reason }];
  }

  #noticesOf(file: ManagedFile, key: string, isConcerned: boolean): readonly Problem[] {
    const { controller, options } = this.#deps;
    const { dest, subtrees } = file.resource;
    const { health } = controller.scheduleOf(file);
    const reason = problemOf(file, health);
    const isRead = key === '' || inSubtrees(subtrees, key);
    const warnings = [
      ...file.warnings.filter(({ code }) => isRead && (code === 'KeysSkipped' || code === 'KeysRetained')),
      // The services of the samples aren't expected to be running.
      ...(isConcerned ? changeWarnings(file, health, options.syncOnly) : []).filter(
        ({ code }) => code === 'CheckSkipped' || !options.skipsUnavailable,
      ),
    ];
    return [
      ...(reason === undefined ? [] : [{ dest, reason }]),
      ...warnings.map((warning) => ({ dest, warning })),
    ];
  }
}
