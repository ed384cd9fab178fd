import type { Backoff } from '../lib/index.js';
import { backoffMs, ConfetdError } from '../lib/index.js';
import type { Clock, Log, Random, Timer } from '../lib/io/index.js';
import type { RenderStatusResponse } from '../proto/generated/render.js';
import { ALIVE_PREFIX, FILES_PREFIX, HOSTS_PREFIX, PERMISSION_HINT } from './keys.js';
import type { ProcessLeases } from './registration/process-leases.js';
import { Registration } from './registration/registration.js';
import type { RegistrationState } from './registration/state.js';
import type { RegistrationStore } from './registration/store.js';
import { buildReport, fingerprint, listFiles } from './report.js';

export interface ReporterDeps {
  readonly store: RegistrationStore;
  /** Returns the status of the host's renderer. */
  readonly status: () => Promise<RenderStatusResponse>;
  /** Whether this is the only host, so that reports are unnecessary. If that ends, `changed` must be called. */
  readonly isAlone: () => Promise<boolean>;
  readonly leases: ProcessLeases;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** Minimum time between two reports. */
const INTERVAL_MS = 1_000;
/**
 * Delay of the first report. If the store was restored from a backup, its revision must not grow before the renderers have
 * compared it with that of their files.
 */
const INITIAL_DELAY_MS = 5_000;
/** Minimum time between two checks whether other hosts have joined. */
const ALONE_INTERVAL_MS = 10_000;
const RETRY_BACKOFF: Backoff = { initialMs: INTERVAL_MS, maxMs: 60_000 };
/** Time until a host that has crashed is shown as offline. */
const ALIVE_TTL_SECONDS = 15;
/** Longer than the TTL, so that a host doesn't mistake its own key from before a crash for a name collision. */
const RENAME_AFTER_MS = 20_000;
const CLOSE_TIMEOUT_MS = 1_000;
const NO_LEASE = 0n;
/** The suffix that distinguishes hosts of the same name, as in `web~2`. */
const NAME_SUFFIX = /~\d+$/;

/** Writes what this host has applied into the store, so that `confetctl fleet` can show it on any host. */
export class FleetReporter {
  #name: string;
  /** Number of other hosts that are known to have the same name. */
  #nameCollisions = 0;
  readonly #deps: ReporterDeps;
  /** The value of the `alive` key. It is random, because a registration takes over a key that has its own value. */
  readonly #instanceId: string;
  /** The earliest time for the first report, by the monotonic clock. */
  readonly #startMs: number;
  /** Maintains the `alive` key, which also reserves this host's name. */
  #aliveKey: Registration | undefined;
  /** The newest revision up to which every change has been applied or has failed. */
  #revision = 0;
  /** The fingerprint of the last value written, by key. */
  readonly #fingerprints = new Map<string, string>();
  /** Whether the status has changed since the last report. */
  #isDirty = false;
  #inFlight: Promise<void> | undefined;
  #timer: Timer | undefined;
  #renameTimer: Timer | undefined;
  #expectedChangeTimer: Timer | undefined;
  #failures = 0;
  #closed = false;

  constructor(name: string, deps: ReporterDeps) {
    this.#name = name;
    this.#deps = deps;
    this.#instanceId = String(deps.random.uint32());
    this.#startMs = deps.clock.monotonicMs() + INITIAL_DELAY_MS;
  }

  /** The name under which this host reports. It gets a suffix if another host has the same name. */
  get name(): string {
    return this.#name;
  }

  /** The name, or '' while this host doesn't own it, in which case the report under that name may be another host's. */
  get reportedAs(): string {
    return this.#aliveKey?.state.status === 'registered' ? this.#name : '';
  }

  /** Called when the state of the host's files has changed, or when a newer revision has been processed. */
  changed(revision = this.#revision): void {
    this.#revision = revision;
    this.#isDirty = true;
    this.#expectedChangeTimer?.cancel();
    if (this.#timer === undefined && this.#inFlight === undefined)
      this.#schedule(this.#startMs - this.#deps.clock.monotonicMs());
  }

  /**
   * Called when files start to change. Most changes finish at once, and a report now would delay the one with the
   * result.
   */
  expectChange(): void {
    this.#expectedChangeTimer?.cancel();
    if (!this.#closed)
      this.#expectedChangeTimer = this.#deps.clock.schedule(INTERVAL_MS, () => this.changed());
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#timer?.cancel();
    this.#renameTimer?.cancel();
    this.#expectedChangeTimer?.cancel();
    await this.#inFlight;
    await this.#aliveKey?.remove(CLOSE_TIMEOUT_MS);
  }

  #schedule(delayMs: number): void {
    if (this.#closed) return;
    this.#timer = this.#deps.clock.schedule(delayMs, () => {
      this.#timer = undefined;
      if (!this.#isDirty) return;
      this.#inFlight = this.#report()
        .catch(() => {
          this.#isDirty = true;
          return backoffMs(this.#failures++, RETRY_BACKOFF, this.#deps.random);
        })
        .then((nextDelayMs) => {
          this.#inFlight = undefined;
          this.#schedule(nextDelayMs);
        });
    });
  }

  /** Returns the time until the next report. */
  async #report(): Promise<number> {
    const { isAlone, status, store, clock, random, leases } = this.#deps;
    this.#isDirty = false;
    if (await isAlone()) return ALONE_INTERVAL_MS;
    this.#isDirty = true;
    this.#aliveKey ??= new Registration(
      {
        key: ALIVE_PREFIX + this.#name,
        value: this.#instanceId,
        ttl: ALIVE_TTL_SECONDS,
        check: undefined,
        checkIntervalMs: 0,
      },
      { store, leases, clock, random, onChange: (state) => this.#onAliveKeyChange(state) },
    );
    if (this.#aliveKey.state.status !== 'registered') return INTERVAL_MS;
    this.#isDirty = false;
    const current = await status();
    const files = JSON.stringify(listFiles(current));
    await this.#write(FILES_PREFIX + this.#name, files, files);
    const report = buildReport(current, this.#revision);
    await this.#write(HOSTS_PREFIX + this.#name, JSON.stringify(report), fingerprint(report));
    // Keep polling while files are pending: there is no event when the reason for that changes.
    this.#isDirty ||= report.pending > 0;
    this.#failures = 0;
    return INTERVAL_MS;
  }

  /** Writes a key, unless its fingerprint is the same as at the last write. */
  async #write(key: string, value: string, newFingerprint: string): Promise<void> {
    const { store } = this.#deps;
    if (this.#fingerprints.get(key) === newFingerprint) return;
    const stored = await store.read(key);
    const isSame = stored?.value.toString() === value;
    if (!isSame && !(await store.put(key, value, NO_LEASE, stored?.modRevision ?? 0)))
      throw new ConfetdError('unavailable', `${key} was changed concurrently`);
    this.#fingerprints.set(key, newFingerprint);
  }

  #onAliveKeyChange({ status, reason }: RegistrationState): void {
    const { log, clock } = this.#deps;
    const host = this.#name;
    if (status === 'registered') {
      // An operator may have removed this host from the list while it was disconnected.
      this.#fingerprints.clear();
      this.changed();
    }
    // Until its lease has expired, the key may be that of this host before a crash.
    else if (status === 'conflict') {
      this.#renameTimer?.cancel();
      this.#renameTimer = clock.schedule(RENAME_AFTER_MS, () => this.#rename());
    }
    // An unreachable store isn't logged here, because the renderer already logs that.
    else if (status === 'rejected')
      log.warn({ host }, `\`confetctl fleet\` can't show this host: ${reason}; ${PERMISSION_HINT}`);
  }

  /** Switches to a name with a suffix, so that this host isn't missing from the list. */
  #rename(): void {
    if (this.#aliveKey?.state.status !== 'conflict') return;
    const host = this.#name;
    void this.#aliveKey.remove(0);
    this.#aliveKey = undefined;
    this.#name = `${host.replace(NAME_SUFFIX, '')}~${++this.#nameCollisions + 1}`;
    this.#deps.log.warn(
      { host },
      `another confetd reports to the cluster as ${host}, so this one is shown as ${this.#name}: give one of them another --name`,
    );
    this.changed();
  }
}
