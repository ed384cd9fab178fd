import type { Socket } from 'node:net';
import { etcdMessage, messageOf } from '../../lib/index.ts';
import { type Clock, type Timer, withDeadline } from '../../lib/io/index.ts';
import { KVService, RangeRequest } from '../../proto/generated/etcd_rpc.ts';
import { ANONYMOUS_CALLER } from '../../store/auth/index.ts';
import type { Authentication } from '../admin-group-gate.ts';
import type { MemberCalls } from './member-calls.ts';

const POLL_MS = 1_000;
const PROBE_TIMEOUT_MS = 1_000;
const REQUEST = RangeRequest.fromPartial({ key: Buffer.of(0), serializable: true, countOnly: true });

/** Whether the cluster denies a read without credentials. Rejects if no member gives a conclusive response. */
export async function probeAuthentication(
  calls: Pick<MemberCalls, 'unary'>,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    await calls.unary(KVService.range, REQUEST, ANONYMOUS_CALLER, signal);
    return false;
  } catch (error) {
    if (messageOf(error) === etcdMessage('userEmpty')) return true;
    throw error;
  }
}

/**
 * Knows whether a proxy's cluster has authentication enabled. It polls only while local accounts outside the Unix group
 * of --admin-group are connected. If the cluster doesn't respond, the last result stays.
 */
export class ClusterAuthentication implements Authentication {
  isEnabled = false;
  readonly #calls: MemberCalls;
  readonly #clock: Clock;
  readonly #listeners: (() => void)[] = [];
  #clients = 0;
  #refreshing: Promise<void> | undefined;
  #poll: Timer | undefined;

  constructor(calls: MemberCalls, clock: Clock) {
    this.#calls = calls;
    this.#clock = clock;
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  track(socket: Socket): Promise<void> {
    this.#clients++;
    socket.on('close', () => {
      if (--this.#clients === 0) this.#poll?.cancel();
    });
    return this.#refresh();
  }

  #refresh(): Promise<void> {
    this.#poll?.cancel();
    this.#refreshing ??= this.#probe().then((isEnabled) => {
      this.#refreshing = undefined;
      this.isEnabled = isEnabled;
      for (const listener of this.#listeners) listener();
      if (this.#clients > 0) this.#poll = this.#clock.schedule(POLL_MS, () => void this.#refresh());
    });
    return this.#refreshing;
  }

  #probe(): Promise<boolean> {
    return withDeadline(this.#clock, PROBE_TIMEOUT_MS, undefined, (signal) =>
      probeAuthentication(this.#calls, signal).catch(() => this.isEnabled),
    );
  }
}
