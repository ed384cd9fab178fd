import type { Clock } from '../../../lib/io/index.ts';
import { type Message, MessageType } from '../../../proto/generated/raft.ts';
import type { Role } from '../../raft/index.ts';
import type { MemberIdentity } from '../directory/identity.ts';
import type { BackgroundTask, MemberEvent } from './events.ts';

/** An append without a response after this time has failed. */
const APPEND_TIMEOUT_MS = 5_000;

/** Append messages: their count since the member's start, and the rates of the last full second. */
export interface Traffic {
  readonly count: number;
  readonly perSecond: number;
  readonly bytesPerSecond: number;
}

export interface FollowerStatistics {
  /** The time until a follower has stored what was sent to it. */
  readonly latencyMs: {
    readonly current: number;
    readonly average: number;
    readonly standardDeviation: number;
    readonly minimum: number;
    readonly maximum: number;
  };
  readonly failures: number;
  readonly successes: number;
}

export interface MemberStatistics extends MemberIdentity {
  /** Like `leaderSinceMs`, a Unix time in milliseconds. */
  readonly startedAtMs: number;
  readonly role: Role;
  /** 0n if no leader is known. */
  readonly leader: bigint;
  readonly leaderSinceMs: number;
  /** Elections of which this member has learned the result since its start, including the first. */
  readonly leaderChanges: number;
  readonly sent: Traffic;
  readonly received: Traffic;
  /** By member ID; empty if this member isn't the leader. */
  readonly followers: ReadonlyMap<bigint, FollowerStatistics>;
}

/** Measures the replication of the log, for `/v2/stats` and `/metrics`. */
export class Statistics implements BackgroundTask {
  readonly #identity: MemberIdentity;
  readonly #clock: Clock;
  readonly #heartbeatMs: number;
  readonly #startedAtMs: number;
  readonly #sent: TrafficMeter;
  readonly #received: TrafficMeter;
  /** Filled only while this member is the leader. */
  readonly #followers = new Map<bigint, FollowerMeter>();
  /** Follower ID → when it was last sent a heartbeat; also filled only while this member is the leader. */
  readonly #heartbeatSentMs = new Map<bigint, number>();
  #lateHeartbeats = 0;
  #leader = 0n;
  #leaderSinceMs = 0;
  #leaderChanges = 0;
  #role: Role = 'follower';

  constructor(identity: MemberIdentity, clock: Clock, heartbeatMs: number) {
    this.#heartbeatMs = heartbeatMs;
    this.#identity = identity;
    this.#clock = clock;
    this.#startedAtMs = clock.wallMs();
    this.#sent = new TrafficMeter(clock);
    this.#received = new TrafficMeter(clock);
  }

  /** Number of heartbeats that were sent more than two intervals after the previous one. */
  get lateHeartbeats(): number {
    return this.#lateHeartbeats;
  }

  onEvent(event: MemberEvent): void {
    if (event.type !== 'leader') return;
    const { leader, role } = event.state;
    this.#role = role;
    if (role !== 'leader') {
      this.#followers.clear();
      this.#heartbeatSentMs.clear();
    }
    if (leader === this.#leader) return;
    this.#leader = leader;
    this.#leaderSinceMs = this.#clock.wallMs();
    if (leader !== 0n) this.#leaderChanges++;
  }

  sent(messages: readonly Message[]): void {
    for (const message of messages) {
      if (message.type === MessageType.HEARTBEAT) this.#heartbeatSent(message.to);
      if (message.type !== MessageType.APP) continue;
      this.#sent.add(message);
      if (this.#role !== 'leader') continue;
      let follower = this.#followers.get(message.to);
      if (follower === undefined) {
        follower = new FollowerMeter();
        this.#followers.set(message.to, follower);
      }
      follower.sent(message.index + message.entries.length, this.#clock.monotonicMs());
    }
  }

  #heartbeatSent(follower: bigint): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - (this.#heartbeatSentMs.get(follower) ?? nowMs) > 2 * this.#heartbeatMs)
      this.#lateHeartbeats++;
    this.#heartbeatSentMs.set(follower, nowMs);
  }

  received(messages: readonly Message[]): void {
    for (const message of messages) {
      if (message.type === MessageType.APP) this.#received.add(message);
      else if (message.type === MessageType.APP_RESP && !message.reject)
        this.#followers.get(message.from)?.acknowledged(message.index, this.#clock.monotonicMs());
    }
  }

  /** `members` are the current members of the cluster. */
  read(members: ReadonlySet<bigint>): MemberStatistics {
    for (const id of this.#followers.keys()) if (!members.has(id)) this.#followers.delete(id);
    return {
      ...this.#identity,
      startedAtMs: this.#startedAtMs,
      role: this.#role,
      leader: this.#leader,
      leaderSinceMs: this.#leaderSinceMs,
      leaderChanges: this.#leaderChanges,
      sent: this.#sent.read(),
      received: this.#received.read(),
      followers: new Map([...this.#followers].map(([id, meter]) => [id, meter.read()])),
    };
  }
}

const NO_TRAFFIC = { messages: 0, bytes: 0 };

/** Counts all appends, and those of the last full second. */
class TrafficMeter {
  readonly #clock: Clock;
  #count = 0;
  #second = 0;
  #current = { ...NO_TRAFFIC };
  #previous = NO_TRAFFIC;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add({ entries }: Message): void {
    this.#rollOver();
    this.#count++;
    this.#current.messages++;
    for (const { data } of entries) this.#current.bytes += data.length;
  }

  read(): Traffic {
    this.#rollOver();
    return { count: this.#count, perSecond: this.#previous.messages, bytesPerSecond: this.#previous.bytes };
  }

  #rollOver(): void {
    const second = Math.floor(this.#clock.monotonicMs() / 1_000);
    if (second === this.#second) return;
    this.#previous = second === this.#second + 1 ? this.#current : NO_TRAFFIC;
    this.#current = { ...NO_TRAFFIC };
    this.#second = second;
  }
}

/** Measures the time from an append until the follower has acknowledged it, for one append at a time. */
class FollowerMeter {
  #pending: { readonly lastIndex: number; readonly sentMs: number } | undefined;
  #failures = 0;
  #successes = 0;
  #latest = 0;
  #mean = 0;
  /** Sum of the squared differences from the mean (Welford's algorithm). */
  #squares = 0;
  #minimum = Number.POSITIVE_INFINITY;
  #maximum = 0;

  sent(lastIndex: number, nowMs: number): void {
    if (this.#pending !== undefined) {
      if (nowMs - this.#pending.sentMs < APPEND_TIMEOUT_MS) return;
      this.#failures++;
    }
    this.#pending = { lastIndex, sentMs: nowMs };
  }

  acknowledged(index: number, nowMs: number): void {
    if (this.#pending === undefined || index < this.#pending.lastIndex) return;
    const ms = nowMs - this.#pending.sentMs;
    this.#pending = undefined;
    this.#successes++;
    this.#latest = ms;
    const difference = ms - this.#mean;
    this.#mean += difference / this.#successes;
    this.#squares += difference * (ms - this.#mean);
    this.#minimum = Math.min(this.#minimum, ms);
    this.#maximum = Math.max(this.#maximum, ms);
  }

  read(): FollowerStatistics {
    const measured = this.#successes > 0;
    return {
      latencyMs: {
        current: this.#latest,
        average: this.#mean,
        standardDeviation: measured ? Math.sqrt(this.#squares / this.#successes) : 0,
        minimum: measured ? this.#minimum : 0,
        maximum: this.#maximum,
      },
      failures: this.#failures,
      successes: this.#successes,
    };
  }
}
