import { messageOf, systemCode } from '../../lib/index.ts';
import { type Clock, type Disk, type Log, type Timer, withTimeout } from '../../lib/io/index.ts';
import { AlarmRequest_AlarmAction, AlarmType } from '../../proto/generated/etcd_rpc.ts';
import { formatId } from '../cluster/index.ts';
import type { MemberService } from '../member/index.ts';
import { saveSnapshot } from './snapshot-file.ts';
import type { Snapshots } from './snapshots.ts';

/** The members of a cluster stagger their first snapshots by this much, and keep that offset. */
const STAGGER_MS = 60_000;
/** After a failure, the next attempt is made after this time, or after the interval if that is shorter. */
const RETRY_MS = 10 * 60_000;
/** How long shutdown waits for the directory's disk, which may be an unresponsive network share. */
const CLOSE_TIMEOUT_MS = 5_000;

export interface SnapshotSchedule {
  /** The directory must already exist. */
  readonly directory: string;
  readonly everyMs: number;
  /** Number of snapshots to keep. */
  readonly keep: number;
}

export interface ScheduledSnapshotsDeps {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
  readonly snapshots: Pick<Snapshots, 'open'>;
  readonly member: Pick<MemberService, 'identity' | 'memberList' | 'alarm'>;
}

/**
 * Saves snapshots regularly, in files named `NAME-DIRECTORYID-TIME-revREVISION.db`, and then deletes the oldest ones.
 * Several members can share a directory, even if they have the same name. The interval is measured with the monotonic
 * clock; only at startup is the time in the newest file's name used to find out when the next snapshot is due.
 */
export class ScheduledSnapshots {
  readonly #schedule: SnapshotSchedule;
  readonly #deps: ScheduledSnapshotsDeps;
  readonly #closing = new AbortController();
  #timer: Timer | undefined;
  #running: Promise<void> = Promise.resolve();
  #lastSuccessMs = 0;
  #failure = '';
  /** When the next or the running attempt was due, by the monotonic clock. */
  #dueMs = Number.POSITIVE_INFINITY;

  constructor(schedule: SnapshotSchedule, deps: ScheduledSnapshotsDeps) {
    this.#schedule = schedule;
    this.#deps = deps;
  }

  /** Call it once the member has caught up with its cluster. Until then, a snapshot would lack keys. */
  start(): void {
    this.#dueMs = this.#deps.clock.monotonicMs();
    this.#running = this.#start();
  }

  /** When the newest snapshot was saved: Unix time in milliseconds; 0 if there is none. */
  get lastSuccessMs(): number {
    return this.#lastSuccessMs;
  }

  /** Why the last attempt has failed; '' if it hasn't. */
  get failure(): string {
    return this.#failure;
  }

  /** Whether an attempt hangs: it has lasted for a whole interval, and for `RETRY_MS`. */
  get isOverdue(): boolean {
    return this.#deps.clock.monotonicMs() - this.#dueMs > Math.max(this.#schedule.everyMs, RETRY_MS);
  }

  /** Cancels a snapshot in progress. */
  async close(): Promise<void> {
    const { clock, log } = this.#deps;
    const { directory } = this.#schedule;
    this.#closing.abort();
    this.#timer?.cancel();
    if ((await withTimeout(clock, CLOSE_TIMEOUT_MS, Promise.allSettled([this.#running]))) !== undefined)
      return;
    log.warn(
      { directory },
      'a snapshot could not be cancelled in time, probably because the disk of --snapshot-dir does not respond; stopping without waiting for it',
    );
  }

  async #start(): Promise<void> {
    const { clock, member } = this.#deps;
    const { directory, everyMs } = this.#schedule;
    const nowMs = clock.wallMs();
    const files = await this.#files().catch((error: unknown) => {
      this.#failure = describeFailure(error, directory);
      return [];
    });
    this.#lastSuccessMs = Math.max(
      0,
      ...files.map(({ timeMs }) => timeMs).filter((timeMs) => timeMs <= nowMs),
    );
    const remainingMs = everyMs - (nowMs - this.#lastSuccessMs);
    const { members } = await member.memberList({ linearizable: false });
    const position = members.findIndex(({ ID }) => ID === member.identity.memberId) + 1;
    const staggerMs = Math.min(STAGGER_MS, everyMs / 10) * position;
    this.#scheduleNext(Math.max(remainingMs, staggerMs));
  }

  #scheduleNext(delayMs: number): void {
    if (this.#closing.signal.aborted) return;
    this.#dueMs = this.#deps.clock.monotonicMs() + delayMs;
    this.#timer = this.#deps.clock.schedule(delayMs, () => {
      this.#running = this.#run();
    });
  }

  async #run(): Promise<void> {
    const { clock, log } = this.#deps;
    const { directory, everyMs } = this.#schedule;
    const startMs = clock.monotonicMs();
    let delayMs = everyMs;
    try {
      await this.#save();
    } catch (error) {
      if (this.#closing.signal.aborted) return;
      delayMs = Math.min(everyMs, RETRY_MS);
      this.#failure = describeFailure(error, directory);
      log.error({ directory }, this.#failure);
    }
    this.#scheduleNext(Math.max(0, delayMs - (clock.monotonicMs() - startMs)));
  }

  async #save(): Promise<void> {
    const { disk, clock, log, snapshots } = this.#deps;
    const { directory } = this.#schedule;
    const { signal } = this.#closing;
    // Fails if the directory is missing, before the state is copied.
    const names = await disk.list(directory);
    await this.#remove(
      names.filter(
        (name) => name.endsWith('.part') && this.#parseTime(name.slice(0, -'.part'.length)) !== undefined,
      ),
    );
    const nowMs = clock.wallMs();
    const snapshot = await snapshots.open(signal);
    const name = `${this.#prefix}${formatTime(nowMs)}-rev${snapshot.revision}.db`;
    try {
      await saveSnapshot(disk, `${directory}/${name}`, untilAborted(snapshot.chunks(), signal), 'local');
    } finally {
      snapshot.close();
    }
    this.#lastSuccessMs = nowMs;
    this.#failure = '';
    log.info({ file: `${directory}/${name}`, bytes: snapshot.bytes }, 'saved a snapshot');
    await this.#removeOldest(name, nowMs).catch((error: unknown) => {
      log.error({ directory }, `old snapshots could not be deleted: ${messageOf(error)}`);
    });
  }

  /** Files with a time in the future were saved while the clock was wrong, so they count as the oldest. */
  async #removeOldest(newest: string, nowMs: number): Promise<void> {
    const { log, member } = this.#deps;
    const { directory, keep } = this.#schedule;
    const { alarms } = await member.alarm({
      action: AlarmRequest_AlarmAction.Get,
      memberID: 0n,
      alarm: AlarmType.Corrupt,
    });
    if (alarms.length > 0) {
      log.warn({ directory }, 'no old snapshots are deleted until the alarm CORRUPT is disarmed');
      return;
    }
    const rank = (timeMs: number): number => (timeMs > nowMs ? timeMs - Number.MAX_SAFE_INTEGER : timeMs);
    const others = (await this.#files()).filter(({ name }) => name !== newest);
    others.sort((a, b) => rank(a.timeMs) - rank(b.timeMs));
    await this.#remove(others.slice(0, Math.max(0, others.length + 1 - keep)).map(({ name }) => name));
  }

  /** Deletes the files, and continues after one that can't be deleted. */
  async #remove(names: readonly string[]): Promise<void> {
    const { disk, log } = this.#deps;
    const { directory } = this.#schedule;
    const failures: string[] = [];
    for (const name of names) {
      await disk.remove(`${directory}/${name}`).catch((error: unknown) => failures.push(messageOf(error)));
    }
    if (failures.length === 0) return;
    log.error(
      { directory, files: failures.length },
      `old snapshots could not be deleted; delete them by hand: ${failures[0]}`,
    );
  }

  /** The snapshots of this member. */
  async #files(): Promise<{ readonly name: string; readonly timeMs: number }[]> {
    const names = await this.#deps.disk.list(this.#schedule.directory);
    return names.flatMap((name) => {
      const timeMs = this.#parseTime(name);
      return timeMs === undefined ? [] : [{ name, timeMs }];
    });
  }

  /** Returns the time in a file's name, or undefined if the file isn't a snapshot of this member. */
  #parseTime(name: string): number | undefined {
    const prefix = this.#prefix;
    if (!name.startsWith(prefix)) return undefined;
    const [, date, hour, minute, second] =
      /^(\d{4}-\d\d-\d\d)T(\d\d)(\d\d)(\d\d)Z-rev\d+\.db$/.exec(name.slice(prefix.length)) ?? [];
    const timeMs = Date.parse(`${date}T${hour}:${minute}:${second}Z`);
    return Number.isNaN(timeMs) ? undefined : timeMs;
  }

  get #prefix(): string {
    const { name, directoryId } = this.#deps.member.identity;
    // A name may contain a slash. The data directory's random ID is truncated, because all of it is a secret among
    // members.
    return `${encodeURIComponent(name)}-${formatId(BigInt.asUintN(24, directoryId))}-`;
  }
}

/** Formats a time like `2026-12-23T031207Z`, because colons aren't valid in file names everywhere. */
function formatTime(unixMs: number): string {
  return new Date(unixMs).toISOString().replace(/\.\d+/, '').replaceAll(':', '');
}

async function* untilAborted(
  chunks: AsyncIterable<Buffer>,
  signal: AbortSignal,
): AsyncGenerator<Buffer, void, undefined> {
  for await (const chunk of chunks) {
    signal.throwIfAborted();
    yield chunk;
  }
}

function describeFailure(error: unknown, directory: string): string {
  const missing = `the directory ${directory} doesn't exist: create it, or mount its disk (--snapshot-dir)`;
  return `no snapshot was saved: ${systemCode(error) === 'ENOENT' ? missing : messageOf(error)}`;
}
