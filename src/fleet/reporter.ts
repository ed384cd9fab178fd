import { backoffMs, ConfetdError } from '../lib/index.js';
import type { Clock, Log, Random, Timer } from '../lib/io/index.js';
import type { RenderStatusResponse } from '../proto/generated/render.js';
import { ALIVE_PREFIX, FILES_PREFIX, HOSTS_PREFIX, NEEDED_PERMISSION } from './keys.js';
import type { ProcessLeases } from './registration/process-leases.js';
import { Registration } from './registration/registration.js';
import type { RegistrationState, RegistrationStore } from './registration/types.js';
import { buildReport, fingerprint, listFiles } from './report.js';

export interface ReporterPorts {
  readonly store: RegistrationStore;
  /** What the host's renderer has done. */
  readonly status: () => Promise<RenderStatusResponse>;
  /** Whether there is no other host that could ask for reports. */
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
const FIRST_MS = 5_000;
/** How often to look whether other hosts have joined. */
const ALONE_MS = 10_000;
const MAX_RETRY_MS = 60_000;
/** Seconds until a host that has crashed is shown as silent. */
const TTL = 15;
/** Longer than the key of a host that has crashed remains. */
const TAKEN_MS = 20_000;
const STOP_MS = 1_000;
const NO_LEASE = 0n;
/** What distinguishes a host from another one of the same name. */
const NUMBER = /~\d+$/;

/** Writes what this host has applied into the store, so that `confetctl fleet` can show it on any host. */
export class FleetReporter {
  #name: string;
  /** Number of hosts that are known to have the same name. */
  #namesakes = 0;
  readonly #ports: ReporterPorts;
  /** The value of the `alive` key. It is random, because a registration takes over a key that has its own value. */
  readonly #instanceId: string;
  /** Clock.monotonicMs() of the first report. */
  readonly #startMs: number;
  #presence: Registration | undefined;
  /** The newest revision up to which everything is settled. */
  #revision = 0;
  /** The gist of what was written last, by key. */
  readonly #written = new Map<string, string>();
  /** Something has happened since the last report. */
  #isDue = false;
  #running: Promise<void> | undefined;
  #timer: Timer | undefined;
  #warning: Timer | undefined;
  #expected: Timer | undefined;
  #failures = 0;
  #closed = false;

  constructor(name: string, ports: ReporterPorts) {
    this.#name = name;
    this.#ports = ports;
    this.#instanceId = String(ports.random.uint32());
    this.#startMs = ports.clock.monotonicMs() + FIRST_MS;
  }

  /** Unique in the cluster. */
  get name(): string {
    return this.#name;
  }

  /** The name, or '' while this host doesn't hold it: the report under it may then be that of another host. */
  get reportedAs(): string {
    return this.#presence?.state.status === 'registered' ? this.#name : '';
  }

  /** Called when the state of the host's files has changed, or when a newer revision is settled. */
  changed(revision = this.#revision): void {
    this.#revision = revision;
    this.#isDue = true;
    this.#expected?.cancel();
    if (this.#timer === undefined && this.#running === undefined)
      this.#next(this.#startMs - this.#ports.clock.monotonicMs());
  }

  /** Called when files begin to change. Most are done at once, and a report now would delay the one that says so. */
  expectChange(): void {
    this.#expected?.cancel();
    if (!this.#closed) this.#expected = this.#ports.clock.schedule(INTERVAL_MS, () => this.changed());
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#timer?.cancel();
    this.#warning?.cancel();
    this.#expected?.cancel();
    await this.#running;
    await this.#presence?.remove(STOP_MS);
  }

  #next(delayMs: number): void {
    if (this.#closed) return;
    this.#timer = this.#ports.clock.schedule(delayMs, () => {
      this.#timer = undefined;
      if (!this.#isDue) return;
      this.#running = this.#report()
        .catch(() => {
          this.#isDue = true;
          return backoffMs(
            this.#failures++,
            { initialMs: INTERVAL_MS, maxMs: MAX_RETRY_MS },
            this.#ports.random,
          );
        })
        .then((restMs) => {
          this.#running = undefined;
          this.#next(restMs);
        });
    });
  }

  /** Returns the time until the next report. */
  async #report(): Promise<number> {
    const { isAlone, status, store, clock, random, leases } = this.#ports;
    if (await isAlone()) return ALONE_MS;
    this.#presence ??= new Registration(
      {
        key: ALIVE_PREFIX + this.#name,
        value: this.#instanceId,
        ttl: TTL,
        check: undefined,
        checkIntervalMs: 0,
      },
      { store, leases, clock, random, onChange: (state) => this.#presenceChanged(state) },
    );
    if (this.#presence.state.status !== 'registered') return INTERVAL_MS;
    this.#isDue = false;
    const current = await status();
    const files = JSON.stringify(listFiles(current));
    await this.#write(FILES_PREFIX + this.#name, files, files);
    const report = buildReport(current, this.#revision);
    await this.#write(HOSTS_PREFIX + this.#name, JSON.stringify(report), fingerprint(report));
    // No event tells when a file waits for something else, or no longer.
    this.#isDue ||= report.pending > 0;
    this.#failures = 0;
    return INTERVAL_MS;
  }

  /** `gist`: the part of the value whose changes are news. */
  async #write(key: string, value: string, gist: string): Promise<void> {
    const { store } = this.#ports;
    if (this.#written.get(key) === gist) return;
    const stored = await store.read(key);
    const isSame = stored?.value.toString() === value;
    if (!isSame && !(await store.put(key, value, NO_LEASE, stored?.modRevision ?? 0)))
      throw new ConfetdError('unavailable', `${key} was changed at the same time`);
    this.#written.set(key, gist);
  }

  #presenceChanged({ status, reason }: RegistrationState): void {
    const { log, clock } = this.#ports;
    const host = this.#name;
    if (status === 'registered') {
      // An operator may have removed this host from the list while it was cut off.
      this.#written.clear();
      this.changed();
    }
    // Until its lease has expired, the key may be that of this host before a crash.
    else if (status === 'conflict') {
      this.#warning?.cancel();
      this.#warning = clock.schedule(TAKEN_MS, () => this.#rename());
    }
    // A store that can't be reached is reported by whatever else needs it.
    else if (status === 'rejected')
      log.warn({ host }, `\`confetctl fleet\` can't show this host: ${reason}; ${NEEDED_PERMISSION}`);
  }

  /** Reports under a name of its own, so that the host isn't missing from the list. */
  #rename(): void {
    if (this.#presence?.state.status !== 'conflict') return;
    const host = this.#name;
    void this.#presence.remove(0);
    this.#presence = undefined;
    this.#name = `${host.replace(NUMBER, '')}~${++this.#namesakes + 1}`;
    this.#ports.log.warn(
      { host },
      `another confetd reports to the cluster as ${host}, so this one is shown as ${this.#name}: give one of them another --name`,
    );
    this.changed();
  }
}
