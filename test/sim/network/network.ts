import { ConfetdError } from '../../../src/lib/errors.ts';
import { enumName } from '../../../src/proto/enum-name.ts';
import type { Hello } from '../../../src/proto/generated/peer.ts';
import { type Message, MessageType } from '../../../src/proto/generated/raft.ts';
import type { Prng } from '../../../src/store/raft/prng.ts';
import type { VirtualClock } from '../clock.ts';
import type { Trace } from '../trace.ts';
import { type NetworkConditions, RELIABLE, randomDelayMs, spikeDelayMs } from './conditions.ts';
import type { Endpoint } from './endpoint.ts';

export interface SimNetworkOptions {
  readonly clock: VirtualClock;
  readonly prng: Prng;
  readonly trace: Trace;
  /** Called with every raft message when it is sent, for the checks. */
  readonly sent?: (by: Endpoint, message: Message) => void;
  /** Called when a process has admitted another one. */
  readonly admitted?: (by: Endpoint, hello: Hello) => void;
}

/** How a message is delivered, and what its sender learns about it in its own process. */
export interface SendOptions {
  /** On a connection, messages arrive in the order of sending, unless `reordering` is set. */
  readonly stream?: Stream;
  /**
   * The message isn't lost, duplicated or reordered, as if retransmitted by a lower layer. A partition still stops it.
   */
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
export class SimNetwork {
  readonly clock: VirtualClock;
  readonly prng: Prng;
  readonly trace: Trace;
  readonly sent: (by: Endpoint, message: Message) => void;
  readonly admitted: (by: Endpoint, hello: Hello) => void;
  conditions: NetworkConditions = RELIABLE;
  delivered = 0;
  dropped = 0;
  /** Directions that are cut, as `from>to` with machine names. */
  readonly #cuts = new Set<string>();
  /** The endpoint that listens on each URL. */
  readonly #listeners = new Map<string, Endpoint>();

  constructor({ clock, prng, trace, sent, admitted }: SimNetworkOptions) {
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

  heal(): void {
    this.#cuts.clear();
  }

  get isCut(): boolean {
    return this.#cuts.size > 0;
  }

  reaches(from: string, to: string): boolean {
    return !this.#cuts.has(`${from}>${to}`);
  }

  /** Sends a message from one process to another. */
  send(from: Endpoint, to: Endpoint, deliver: () => void, options: SendOptions = {}): void {
    const { conditions, prng } = this;
    const { reliable = false, stream } = options;
    if (!reliable && conditions.loss > 0 && prng.chance(conditions.loss)) {
      this.dropped++;
      return;
    }
    this.#scheduleDelivery(from, to, deliver, randomDelayMs(conditions, prng), options);
    // A connection that breaks and is reopened may deliver a message twice.
    if (
      !reliable &&
      stream !== undefined &&
      conditions.duplication > 0 &&
      prng.chance(conditions.duplication)
    ) {
      this.#scheduleDelivery(from, to, deliver, spikeDelayMs(conditions, prng), {});
    }
  }

  #scheduleDelivery(
    from: Endpoint,
    to: Endpoint,
    deliver: () => void,
    delayMs: number,
    { stream, reliable, undeliverable }: SendOptions,
  ): void {
    const { clock, conditions } = this;
    let atMs = clock.monotonicMs() + delayMs;
    if (stream !== undefined && (reliable === true || !conditions.reordering)) {
      atMs = Math.max(atMs, stream.lastArrivalMs);
      stream.lastArrivalMs = atMs;
    }
    // A partition that begins while the message is in flight may or may not stop it.
    const passed = this.prng.chance(0.5) && this.reaches(from.machine, to.machine);
    clock.schedule(atMs - clock.monotonicMs(), () => {
      if (to.alive && (passed || this.reaches(from.machine, to.machine))) {
        this.delivered++;
        to.process.enter(deliver);
        return;
      }
      this.dropped++;
      if (undeliverable === undefined) return;
      // A reset arrives immediately; an unreachable host is noticed only after a timeout.
      const resetMs = this.reaches(to.machine, from.machine)
        ? randomDelayMs(this.conditions, this.prng)
        : 500;
      clock.schedule(resetMs, () => from.process.enter(undeliverable));
    });
  }
}

/** A raft message in one compact line: type, term, and the relevant other fields. */
export function describeMessage(message: Message): string {
  const { type, term, index, logTerm, entries, commit, reject, context } = message;
  let line = `${enumName(MessageType, type)} t${term}`;
  if (index > 0 || logTerm > 0) line += ` i${index}`;
  if (logTerm > 0) line += `/${logTerm}`;
  if (entries.length > 0) line += ` +${entries.length}`;
  if (commit > 0) line += ` c${commit}`;
  if (reject) line += ` no(${message.rejectHint})`;
  if (context.length > 0) line += ` x${context.toString('hex').replace(/^0+/, '')}`;
  const metadata = message.snapshot?.metadata;
  if (metadata !== undefined) line += ` snapshot ${metadata.index}/${metadata.term}`;
  return line;
}

/** The error of a call that gets no response. */
export function unavailable(message: string): ConfetdError {
  return new ConfetdError('unavailable', message);
}
