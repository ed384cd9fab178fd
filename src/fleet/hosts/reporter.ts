import { isDeepStrictEqual } from 'node:util';
import { abridgeProblems } from '../../grading/index.ts';
import {
  type Backoff,
  backoffMs,
  coalesced,
  codeOf,
  lacksPermission,
  Mutex,
  messageOf,
} from '../../lib/index.ts';
import { sleep, unlessAborted, withTimeout } from '../../lib/io/index.ts';
import { type Problem, RenderStatusResponse } from '../../proto/generated/render.ts';
import type { BriefStatus } from '../../proto/index.ts';
import { isUnreachable } from '../api.ts';
import { PERMISSION_HINT } from '../keys.ts';
import { awaitFirstWrite, RESTORE_DELAY_MS } from './first-write.ts';
import { NameClaim, type NameClaimDeps } from './name-claim.ts';
import { buildReportFromBrief } from './report.ts';
import { ReportSchedule } from './schedule.ts';
import { RecordWriter } from './writer.ts';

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
  /** The rest of the daemon's list, such as its member's problems. No event tells of these, so each refresh compares them. */
  readonly ownProblems?: (() => Promise<readonly Problem[]>) | undefined;
  /** Asked when the host stops: see `HostSummary.served`. */
  readonly servedSubtrees?: (() => Promise<readonly string[]>) | undefined;
}

/** Most changes are applied within this time, and then take a single read. */
const COALESCE_MS = 100;
/** The time from a read of the status until the next event counts. With `COALESCE_MS`, it bounds the rate of reads. */
const REST_MS = 200;
/** How often a transient status is read: no event says that one more file is pending, or for another reason. */
const POLL_MS = 1_000;
/** How often the lease of the records is renewed, unless its TTL demands more. */
const REFRESH_MS = 15_000;
const RETRY_BACKOFF: Backoff = { initialMs: 1_000, maxMs: 10_000 };
const CLOSE_TIMEOUT_MS = 2_000;
/** How long a host that leaves waits for its services to stop, and then for the store, and how often it tries meanwhile. */
const LEAVE_TIMEOUT_MS = 5_000;
const LEAVE_POLL_MS = 100;

/**
 * Keeps a host's records in the store equal to the status of its renderer, from its creation until `close`. An ordinary
 * change costs one write of the summary, when it has been applied: see `schedule.ts`. Errors of the store never reach the
 * renderer.
 */
export class HostReporter {
  readonly #options: HostReporterOptions;
  readonly #deps: HostReporterDeps;
  readonly #claim: NameClaim;
  readonly #writer: RecordWriter;
  readonly #schedule = new ReportSchedule();
  /** Held from a read of the status until its write, so that an older status never replaces a newer one. */
  readonly #mutex = new Mutex();
  readonly #closed = new AbortController();
  readonly #done: Promise<unknown>;
  /** Aborted when the status may differ from the last one that was read. */
  #changed = new AbortController();
  /** The renderer's last status. */
  #status: BriefStatus = { ...RenderStatusResponse.fromPartial({}), notableFiles: [], fileCount: 0 };
  #ownProblems: readonly Problem[] = [];
  /** When the status is read again even without an event, by the monotonic clock. */
  #pollAtMs = Number.POSITIVE_INFINITY;
  #flushedAtMs = Number.NEGATIVE_INFINITY;
  /** Concurrent waits share a flush. */
  readonly #sharedFlush = coalesced<HostReporter>(() => this.#flush());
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

  /** Identifies this process in the host's `alive` key, whatever its name. */
  get claimId(): string {
    return this.#claim.id;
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

  /**
   * Called before the host answers a wait, so that the records don't contradict the answer. Costs nothing if both say that
   * the host is up to date. Rejects only if the store is unreachable.
   */
  async flush(hasProblems: boolean): Promise<void> {
    // A report that is under way may still say that the change is pending.
    const isUpToDate = await this.#mutex.run(
      () => this.#writer.hasWritten && this.#schedule.isWrittenAsUpToDate,
    );
    if (hasProblems || !isUpToDate) await this.#sharedFlush(this);
  }

  /** Marks the host as stopped. If the store doesn't respond in time, the host will be offline instead. */
  async close(): Promise<void> {
    this.#closed.abort();
    this.changed();
    // Without a renderer, no service is known to run.
    const looking = this.#deps.servedSubtrees?.().catch(() => undefined);
    const served = looking && (await withTimeout(this.#deps.clock, CLOSE_TIMEOUT_MS, looking));
    const stop = async (): Promise<void> => {
      await this.#done;
      // A full store rejects the put, but not the revocation.
      await this.#mutex.run(() => this.#writer.markStopped(served ?? [])).catch(() => undefined);
      await this.#claim.release();
    };
    await withTimeout(this.#deps.clock, CLOSE_TIMEOUT_MS, stop()).catch(() => undefined);
  }

  /**
   * For a host that won't come back, after `close`: deletes its records once its services are seen to have stopped. If
   * they aren't, the records stay, because a load balancer may still send requests to a server that is being drained.
   * Logs the outcome, and resolves with whether the host has left.
   */
  async leave(whyServicesMayRun: () => Promise<string | undefined>): Promise<boolean> {
    const problem =
      (await this.#retry(whyServicesMayRun)) ?? (await this.#retry(() => this.#deleteRecords()));
    const message =
      problem === undefined
        ? 'this host has left: its services have stopped, and it has no records in the store'
        : `this host's records stay in the store, so drains still wait for it: ${problem}`;
    this.#deps.log.info({ host: this.name }, message);
    return problem === undefined;
  }

  /** Repeats a step until it resolves with undefined instead of a problem, or the time is up. Returns the last problem. */
  async #retry(step: () => Promise<string | undefined>): Promise<string | undefined> {
    const { clock } = this.#deps;
    const deadlineMs = clock.monotonicMs() + LEAVE_TIMEOUT_MS;
    for (;;) {
      const attempt = step()
        .catch(messageOf)
        .then((problem) => ({ problem }));
      const { problem } = (await withTimeout(clock, LEAVE_TIMEOUT_MS, attempt)) ?? { problem: 'timed out' };
      if (problem === undefined || clock.monotonicMs() >= deadlineMs) return problem;
      await sleep(clock, LEAVE_POLL_MS);
    }
  }

  async #deleteRecords(): Promise<string | undefined> {
    // The store may have been unreachable for `close`.
    await this.#claim.release().catch(() => undefined);
    if (await this.#writer.deleteAll()) return undefined;
    return this.#writer.hasWritten
      ? `another process has reported as ${this.name}`
      : "an earlier process has written them, and this one hasn't reported yet";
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
    for (let failures = 0; ;) {
      const wakeAtMs = Math.min(refreshAtMs, this.#pollAtMs - COALESCE_MS);
      await sleep(clock, wakeAtMs - clock.monotonicMs(), this.#changed.signal);
      if (wakeAtMs < refreshAtMs) this.changed();
      await sleep(clock, COALESCE_MS, signal);
      if (signal.aborted) return;
      let delayMs = 0;
      try {
        let isIntact = true;
        if (clock.monotonicMs() >= refreshAtMs) {
          isIntact = await this.#mutex.run(() => this.#writer.refresh());
          refreshAtMs = clock.monotonicMs() + refreshMs;
          if (await this.#readOwnProblems()) this.changed();
        }
        if (isIntact && this.#changed.signal.aborted) {
          this.#changed = new AbortController();
          this.#pollAtMs = Number.POSITIVE_INFINITY;
          if (this.#claim.isHeld) {
            delayMs = REST_MS;
            isIntact = await this.#mutex.run(() => this.#report());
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

  /** Writes the status if that is due. Returns false if the store has lost the previous records. */
  async #report(): Promise<boolean> {
    const { clock } = this.#deps;
    if (!(await this.#read())) return true;
    const dueAtMs = this.#writer.hasWritten ? this.#schedule.dueAtMs : Number.NEGATIVE_INFINITY;
    const isDue = dueAtMs <= clock.monotonicMs();
    if (!isDue) this.#pollAtMs = dueAtMs;
    if (this.#schedule.isTransient) this.#pollAtMs = Math.min(this.#pollAtMs, clock.monotonicMs() + POLL_MS);
    return !isDue || (await this.#write());
  }

  /** Writes the status without delay if it has news, but at most once in `COALESCE_MS`. The loop does the rest. */
  async #flush(): Promise<void> {
    const { clock } = this.#deps;
    this.changed();
    try {
      await this.#mutex.run(async () => {
        if (!this.#claim.isHeld || !(await this.#read())) return;
        if (this.#writer.hasWritten && !this.#schedule.hasNews) return;
        await sleep(clock, this.#flushedAtMs + COALESCE_MS - clock.monotonicMs());
        this.#flushedAtMs = clock.monotonicMs();
        // The second write replaces records that the store has lost.
        if (!(await this.#write())) await this.#write();
      });
    } catch (error) {
      if (isUnreachable(error)) throw error;
      this.#onError(error);
    }
  }

  /**
   * Returns false if the reporter is closed. A renderer that isn't running is an error of the source: the files are as they
   * were, and don't follow the keys.
   */
  async #read(): Promise<boolean> {
    const { status, clock } = this.#deps;
    const reading = status().catch((error: unknown) => ({ ...this.#status, sourceError: messageOf(error) }));
    const result = await unlessAborted(reading, this.#closed.signal);
    if (result === undefined) return false;
    this.#status = result;
    this.#schedule.onRead(result, clock.monotonicMs());
    return true;
  }

  /** Returns whether they have changed. */
  async #readOwnProblems(): Promise<boolean> {
    const before = this.#ownProblems;
    this.#ownProblems = (await this.#deps.ownProblems?.()) ?? [];
    return !isDeepStrictEqual(this.#ownProblems, before);
  }

  /** Writes the status that was last read. Returns false if the store has lost the previous records. */
  async #write(): Promise<boolean> {
    const { version, memberId } = this.#options;
    const source = { version, digest: this.#status.configDigest, member: memberId?.toString(16) };
    const problems = abridgeProblems([...this.#ownProblems, ...this.#status.problems]);
    this.#schedule.onWriting();
    if (!(await this.#writer.write(buildReportFromBrief({ ...this.#status, problems }), source)))
      return false;
    this.#schedule.onWritten(this.#deps.clock.monotonicMs());
    if (this.#warning !== undefined) this.#deps.log.info({}, 'this host reports to the cluster again');
    this.#warning = undefined;
    return true;
  }

  #onError(error: unknown): void {
    // The renderer logs that the store is unreachable.
    if (isUnreachable(error) || this.#warning !== undefined) return;
    const spaceHint =
      codeOf(error) === 'resource_exhausted' ? '; if the store is full, see `confetctl status`' : '';
    const hint = lacksPermission(error) ? `; ${PERMISSION_HINT}` : spaceHint;
    this.#warning = `the store rejects this host's reports, so other hosts can't show its state or wait for it: ${messageOf(error)}${hint}`;
    this.#deps.log.warn({ host: this.name }, this.#warning);
  }
}
