import type { Prng } from '../../../src/lib/prng.js';
import type { Hello } from '../../../src/proto/generated/peer.js';
import type { Message } from '../../../src/proto/generated/raft.js';
import type { VirtualClock } from '../clock.js';
import type { Trace } from '../trace.js';
import type { Endpoint } from './endpoint.js';
import { FAIR, lateMs, travelMs, type Weather } from './weather.js';

export interface WiresOptions {
  readonly clock: VirtualClock;
  readonly prng: Prng;
  readonly trace: Trace;
  /** Called with every raft message when it is sent, for the checks. */
  readonly sent?: (by: Endpoint, message: Message) => void;
  /** Called when a process has admitted another one. */
  readonly admitted?: (by: Endpoint, whom: Hello) => void;
}

/** How a message is delivered, and what its sender learns about it in its own process. */
export interface Fate {
  /** On a connection, messages arrive in the order of sending, unless `reordering` is set. */
  readonly stream?: Stream;
  /** The message isn't lost, duplicated or reordered, as if retransmitted by a lower layer. A cut still stops it. */
  readonly reliable?: boolean;
  /** Called if the receiver no longer exists or can't be reached. Without it, the sender learns nothing. */
  readonly undeliverable?: () => void;
}

/** When the newest message of a connection arrives. */
export interface Stream {
  lastArrivalMs: number;
}

/**
 * The network between the machines. A message is a function that runs in the receiver's process when it arrives; the
 * data that it contains was encoded to bytes when it was sent.
 */
export class Wires {
  readonly clock: VirtualClock;
  readonly prng: Prng;
  readonly trace: Trace;
  readonly sent: (by: Endpoint, message: Message) => void;
  readonly admitted: (by: Endpoint, whom: Hello) => void;
  weather: Weather = FAIR;
  delivered = 0;
  dropped = 0;
  /** Directions that are cut, as `from>to` with machine names. */
  readonly #cuts = new Set<string>();
  /** The endpoint that listens on each URL. */
  readonly #listeners = new Map<string, Endpoint>();

  constructor({ clock, prng, trace, sent, admitted }: WiresOptions) {
    this.clock = clock;
    this.prng = prng;
    this.trace = trace;
    this.sent = sent ?? (() => undefined);
    this.admitted = admitted ?? (() => undefined);
  }

  listen(url: string, endpoint: Endpoint): void {
    this.#listeners.set(url, endpoint);
  }

  /** The endpoint that listens on a URL now; undefined if there is none or its process has ended. */
  listenerAt(url: string): Endpoint | undefined {
    const endpoint = this.#listeners.get(url);
    return endpoint?.alive === true ? endpoint : undefined;
  }

  cut(from: string, to: string): void {
    this.#cuts.add(`${from}>${to}`);
  }

  mend(): void {
    this.#cuts.clear();
  }

  get isCut(): boolean {
    return this.#cuts.size > 0;
  }

  reaches(from: string, to: string): boolean {
    return !this.#cuts.has(`${from}>${to}`);
  }

  /** Sends a message from one process to another. */
  carry(from: Endpoint, to: Endpoint, arrive: () => void, fate: Fate = {}): void {
    const { weather, prng } = this;
    const { reliable = false, stream } = fate;
    if (!reliable && weather.loss > 0 && prng.chance(weather.loss)) {
      this.dropped++;
      return;
    }
    this.#travel(from, to, arrive, travelMs(weather, prng), fate);
    // A connection that breaks and is reopened may deliver a message twice.
    if (!reliable && stream !== undefined && weather.duplication > 0 && prng.chance(weather.duplication)) {
      this.#travel(from, to, arrive, lateMs(weather, prng), {});
    }
  }

  #travel(
    from: Endpoint,
    to: Endpoint,
    arrive: () => void,
    takesMs: number,
    { stream, reliable, undeliverable }: Fate,
  ): void {
    const { clock, weather } = this;
    let atMs = clock.monotonicMs() + takesMs;
    if (stream !== undefined && (reliable === true || !weather.reordering)) {
      atMs = Math.max(atMs, stream.lastArrivalMs);
      stream.lastArrivalMs = atMs;
    }
    // The cut is somewhere on the way: the message may have passed it already, or not have reached it yet.
    const passed = this.prng.chance(0.5) && this.reaches(from.machine, to.machine);
    clock.schedule(atMs - clock.monotonicMs(), () => {
      if (to.alive && (passed || this.reaches(from.machine, to.machine))) {
        this.delivered++;
        to.process.enter(arrive);
        return;
      }
      this.dropped++;
      if (undeliverable === undefined) return;
      // A reset arrives immediately; an unreachable host is noticed only because it is silent.
      const resetMs = this.reaches(to.machine, from.machine) ? travelMs(this.weather, this.prng) : 500;
      clock.schedule(resetMs, () => from.process.enter(undeliverable));
    });
  }
}
