import type { Clock } from '../../../lib/io/index.js';
import { type Message, MessageType } from '../../../proto/generated/raft.js';
import type { Role } from '../../raft/index.js';
import type { FollowerStatistics, Identity, MemberStatistics, Traffic } from '../member-service.js';
import type { Duty, News } from './events.js';

/** An append without a response after this time has failed. */
const LOST_MS = 5_000;

/** Measures the replication of the log, for `/v2/stats`. */
export class Statistics implements Duty {
  readonly #identity: Identity;
  readonly #clock: Clock;
  readonly #startedAtMs: number;
  readonly #sent: TrafficMeter;
  readonly #received: TrafficMeter;
  /** Filled only while this member leads. */
  readonly #followers = new Map<bigint, FollowerMeter>();
  #leader = 0n;
  #leaderSinceMs = 0;
  #leaderChanges = 0;
  #role: Role = 'follower';

  constructor(identity: Identity, clock: Clock) {
    this.#identity = identity;
    this.#clock = clock;
    this.#startedAtMs = clock.wallMs();
    this.#sent = new TrafficMeter(clock);
    this.#received = new TrafficMeter(clock);
  }

  hear(news: News): void {
    if (news.is !== 'leader') return;
    const { leader, role } = news.state;
    this.#role = role;
    if (role !== 'leader') this.#followers.clear();
    if (leader === this.#leader) return;
    this.#leader = leader;
    this.#leaderSinceMs = this.#clock.wallMs();
    if (leader !== 0n) this.#leaderChanges++;
  }

  sent(messages: readonly Message[]): void {
    for (const message of messages) {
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

  received(messages: readonly Message[]): void {
    for (const message of messages) {
      if (message.type === MessageType.APP) this.#received.add(message);
      else if (message.type === MessageType.APP_RESP && !message.reject)
        this.#followers.get(message.from)?.stored(message.index, this.#clock.monotonicMs());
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

const NOTHING = { messages: 0, bytes: 0 };

/** Counts all appends, and those of the last full second. */
class TrafficMeter {
  readonly #clock: Clock;
  #count = 0;
  #second = 0;
  #current = { ...NOTHING };
  #previous = NOTHING;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add({ entries }: Message): void {
    this.#turn();
    this.#count++;
    this.#current.messages++;
    for (const { data } of entries) this.#current.bytes += data.length;
  }

  read(): Traffic {
    this.#turn();
    return { count: this.#count, perSecond: this.#previous.messages, bytesPerSecond: this.#previous.bytes };
  }

  #turn(): void {
    const second = Math.floor(this.#clock.monotonicMs() / 1_000);
    if (second === this.#second) return;
    this.#previous = second === this.#second + 1 ? this.#current : NOTHING;
    this.#current = { ...NOTHING };
    this.#second = second;
  }
}

/** Times from an append until the follower has stored it. Measures one append at a time. */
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
      if (nowMs - this.#pending.sentMs < LOST_MS) return;
      this.#failures++;
    }
    this.#pending = { lastIndex, sentMs: nowMs };
  }

  stored(index: number, nowMs: number): void {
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
