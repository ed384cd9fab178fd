import { type Backoff, backoffMs, codeOf, messageOf } from '../../lib/index.js';
import { sleep, unlessAborted, withTimeout } from '../../lib/io/index.js';
import { RenderStatusResponse } from '../../proto/generated/render.js';
import { type BriefStatus, isProblem, stateName } from '../../proto/index.js';
import { isUnreachable } from '../api.js';
import { PERMISSION_HINT } from '../keys.js';
import { awaitFirstWrite, RESTORE_DELAY_MS } from './first-write.js';
import { NameClaim, type NameClaimDeps } from './name-claim.js';
import { buildReportFromBrief } from './report.js';
import { RecordWriter } from './writer.js';

export interface HostReporterOptions {
  readonly name: string;
  /** The version of confetd. */
  readonly version: string;
  /** How long the records outlive the host. */
  readonly ttlMs: number;
  /** Set if the host is a member of the store. */
  readonly memberId?: bigint | undefined;
}

export interface HostReporterDeps extends NameClaimDeps {
  /** Returns the status of the host's renderer. Rejects while that isn't running. */
  readonly status: () => Promise<BriefStatus>;
}

/** Minimum time between two reads of the status. */
const INTERVAL_MS = 1_000;
/** Most changes are applied within this time, and then take a single read. */
const COALESCE_MS = 100;
/** A pending state is written only if it lasts this long, and then at most this often. */
const LASTING_MS = 10_000;
/** How often the lease of the records is renewed, unless its TTL demands more. */
const REFRESH_MS = 15_000;
const RETRY_BACKOFF: Backoff = { initialMs: INTERVAL_MS, maxMs: 10_000 };
const CLOSE_TIMEOUT_MS = 2_000;

/**
 * Keeps a host's records in the store equal to the status of its renderer, from its creation until `close`. An ordinary
 * change costs one write of the summary, when it has been applied. Errors of the store never reach the renderer.
 */
export class HostReporter {
  readonly #options: HostReporterOptions;
  readonly #deps: HostReporterDeps;
  readonly #claim: NameClaim;
  readonly #writer: RecordWriter;
  readonly #closed = new AbortController();
  readonly #done: Promise<unknown>;
  /** Aborted when the status may differ from the last one that was read. */
  #changed = new AbortController();
  /** The renderer's last status, and its problems as of the last write. */
  #status: BriefStatus = { ...RenderStatusResponse.fromPartial({}), notableFiles: [], fileCount: 0 };
  #writtenProblems: ReadonlySet<string> = new Set();
  /** Set while the status is transient: the time until which it isn't written, by the monotonic clock. */
  #deferredUntilMs: number | undefined;
  /** Set from the store's rejection of a write until the next success. */
  #warning: string | undefined;

  constructor(options: HostReporterOptions, deps: HostReporterDeps) {
    this.#options = options;
    this.#deps = deps;
    this.#claim = new NameClaim(options.name, deps);
    this.#writer = new RecordWriter({ ...deps, claim: this.#claim, ttlMs: options.ttlMs });
    this.#done = this.#run();
  }

  /** The name under which this host reports. It has a suffix if another host has the same name. */
  get name(): string {
    return this.#claim.name;
  }

  /** The name, or '' while this host doesn't hold it, in which case the records of that name may be another host's. */
  get reportedAs(): string {
    return this.#claim.isHeld ? this.name : '';
  }

  /** Why the store rejects this host's records; undefined if it doesn't. */
  get warning(): string | undefined {
    return this.#warning;
  }

  /** Called when the renderer's status may have changed. */
  changed(): void {
    this.#changed.abort();
  }

  /** Marks the host as stopped. If the store doesn't respond in time, the host will be offline instead. */
  async close(): Promise<void> {
    this.#closed.abort();
    this.changed();
    const leave = async (): Promise<void> => {
      await this.#done;
      // A full store rejects the put, but not the revocation.
      await this.#writer.markStopped().catch(() => undefined);
      await this.#claim.release();
    };
    await withTimeout(this.#deps.clock, CLOSE_TIMEOUT_MS, leave()).catch(() => undefined);
  }

  async #run(): Promise<void> {
    const { signal } = this.#closed;
    await unlessAborted(awaitFirstWrite(this.#claim, this.#deps, signal), signal);
    const listener = { held: () => this.changed(), failed: (error: unknown) => this.#onError(error) };
    await Promise.all([this.#claim.run(listener, signal), this.#keepWriting(signal)]);
  }

  async #keepWriting(signal: AbortSignal): Promise<void> {
    const { clock, random } = this.#deps;
    const refreshMs = Math.min(REFRESH_MS, this.#options.ttlMs / 3);
    let refreshAtMs = clock.monotonicMs() + refreshMs;
    for (let failures = 0; ; ) {
      await sleep(clock, refreshAtMs - clock.monotonicMs(), this.#changed.signal);
      await sleep(clock, COALESCE_MS, signal);
      if (signal.aborted) return;
      let delayMs = 0;
      try {
        let isIntact = true;
        if (clock.monotonicMs() >= refreshAtMs) {
          isIntact = await this.#writer.refresh();
          refreshAtMs = clock.monotonicMs() + refreshMs;
        }
        if (isIntact && this.#changed.signal.aborted) {
          this.#changed = new AbortController();
          if (this.#claim.isHeld) {
            delayMs = Math.min(INTERVAL_MS, refreshMs);
            isIntact = await this.#report(signal);
          }
        }
        if (!isIntact) {
          this.changed();
          delayMs = RESTORE_DELAY_MS;
        }
        failures = 0;
      } catch (error) {
        this.#onError(error);
        this.changed();
        delayMs = backoffMs(failures++, RETRY_BACKOFF, random);
      }
      await sleep(clock, delayMs, signal);
      if (signal.aborted) return;
    }
  }

  /** Writes the status, unless it is transient. Returns false if the store has lost the previous records. */
  async #report(signal: AbortSignal): Promise<boolean> {
    const result = await unlessAborted(this.#readStatus(), signal);
    if (result === undefined) return true;
    const { status, isTransient } = result;
    const nowMs = this.#deps.clock.monotonicMs();
    const problems = problemsOf(status);
    if (isTransient) {
      // No event says that the reason of a pending file has changed.
      this.changed();
      this.#deferredUntilMs ??= nowMs + LASTING_MS;
      const hasNewProblem = [...problems].some((problem) => !this.#writtenProblems.has(problem));
      if (this.#writer.hasWritten && !hasNewProblem && nowMs < this.#deferredUntilMs) return true;
    }
    this.#deferredUntilMs = undefined;
    const { version, memberId } = this.#options;
    const source = { version, digest: status.configDigest, member: memberId?.toString(16) };
    if (!(await this.#writer.write(buildReportFromBrief(status), source))) return false;
    this.#writtenProblems = problems;
    if (this.#warning !== undefined) this.#deps.log.info({}, 'this host reports to the cluster again');
    this.#warning = undefined;
    return true;
  }

  /** A renderer that isn't running is an error of the source: the files are as they were, and don't follow the keys. */
  async #readStatus(): Promise<{ readonly status: BriefStatus; readonly isTransient: boolean }> {
    const status = await this.#deps
      .status()
      .catch((error: unknown) => ({ ...this.#status, sourceError: messageOf(error) }));
    this.#status = status;
    const isPending = [...status.notableFiles, ...status.hooks].some(
      (one) => stateName(one.status) === 'pending',
    );
    return { status, isTransient: isPending || !status.filesKnown || status.sourceError !== '' };
  }

  #onError(error: unknown): void {
    // The renderer logs that the store is unreachable.
    if (isUnreachable(error) || this.#warning !== undefined) return;
    const hints: Readonly<Record<string, string>> = {
      permission_denied: `; ${PERMISSION_HINT}`,
      resource_exhausted: '; if the store is full, see `confetctl status`',
    };
    this.#warning = `the store rejects this host's reports, so other hosts can't show its state or wait for it: ${messageOf(error)}${hints[codeOf(error) ?? ''] ?? ''}`;
    this.#deps.log.warn({ host: this.name }, this.#warning);
  }
}

/** Identifies the errors, and the files and hooks that have failed or are blocked or paused. */
function problemsOf({ notableFiles, hooks, configErrors }: BriefStatus): ReadonlySet<string> {
  const problems = [...notableFiles, ...hooks].filter(({ status }) => isProblem(stateName(status)));
  return new Set([...configErrors, ...problems.map(({ name, status }) => `${status?.reason?.code} ${name}`)]);
}
