import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, status as grpcStatus } from '@grpc/grpc-js';
import {
  Compare_CompareResult,
  Compare_CompareTarget,
  KVService,
  TxnRequest,
} from '../../../src/proto/generated/etcd_rpc.ts';
import { Prng } from '../../../src/store/raft/prng.ts';
import { bytes, put, range } from '../../compat/etcd/rpc.ts';
import type { Cluster } from '../../support/cluster.ts';
import {
  type Action,
  History,
  type Output,
  type PendingCall,
  type Value,
} from '../../support/linearizability/history.ts';
import { NIGHTLY } from '../../support/nightly.ts';
import { channelTo, type UnaryResult, unary } from '../../support/unary.ts';

/** A write that was acknowledged to a client, and so must be in every member's history. */
export interface Acknowledged {
  readonly key: string;
  /** Null for a deletion. */
  readonly value: Value;
  readonly revision: number;
}

export interface WorkloadOptions {
  readonly clients?: number;
  readonly keys?: number;
  /** The prefix of all keys. */
  readonly prefix?: string;
  readonly seed?: number;
}

/** Codes that the server returns before it proposes anything, so the request has definitely had no effect. */
const DEFINITE_FAILURES: readonly number[] = [
  grpcStatus.FAILED_PRECONDITION,
  grpcStatus.INVALID_ARGUMENT,
  grpcStatus.RESOURCE_EXHAUSTED,
  grpcStatus.UNIMPLEMENTED,
];

/**
 * Each client's think time while no test is waiting for writes. Load should overlap with faults without saturating the
 * CPU.
 */
const THINK_MS = NIGHTLY ? 0 : 10;

/** The delay after a failure, so that a client that fails fast doesn't spin. */
const RETRY_DELAY_MS = 10;

/**
 * Concurrent clients that put, get, delete and compare-and-swap a few keys, and record their requests and responses.
 * Each client uses one member until a request fails, then moves to the next. An extra client with a short timeout
 * writes its own key, to measure how soon writes succeed again.
 */
export class Workload {
  readonly history = new History(() => performance.now());
  readonly acknowledged: Acknowledged[] = [];
  readonly #cluster: Cluster;
  readonly #options: Required<WorkloadOptions>;
  readonly #channels = new Map<string, Client>();
  #clients: Promise<void>[] = [];
  #stopped = false;
  #startMs = 0;
  #lastWrite = 0;
  #longestGapMs = 0;
  /** Callers of {@link writes}, each with the number of acknowledged writes that it waits for. */
  readonly #waiting = new Set<{ readonly count: number; readonly wake: () => void }>();
  #number = 0;
  unknown = 0;

  constructor(cluster: Cluster, options: WorkloadOptions = {}) {
    this.#cluster = cluster;
    this.#options = { clients: 9, keys: 12, prefix: 'k', seed: 1, ...options };
  }

  /** Starts the clients, and resolves once writes succeed. */
  async start(): Promise<this> {
    const { clients, seed } = this.#options;
    this.#startMs = performance.now();
    this.#lastWrite = this.#startMs;
    this.#clients = Array.from({ length: clients }, (_, index) =>
      this.#client(index, new Prng(seed + index)),
    );
    this.#clients.push(this.#probe());
    await this.writes(clients * 5);
    // Exclude the time to connect from the measurement.
    this.#longestGapMs = 0;
    return this;
  }

  /** Resolves after `count` more writes have been acknowledged. */
  writes(count: number, timeoutMs = 30_000): Promise<void> {
    const until = this.acknowledged.length + count;
    return new Promise((resolve, reject) => {
      const waiting = {
        count: until,
        wake: () => {
          clearTimeout(timer);
          this.#waiting.delete(waiting);
          resolve();
        },
      };
      const timer = setTimeout(() => {
        this.#waiting.delete(waiting);
        const missing = until - this.acknowledged.length;
        reject(
          new Error(
            `${missing} of ${count} writes not acknowledged in ${timeoutMs} ms:\n${this.#cluster.output}`,
          ),
        );
      }, timeoutMs);
      this.#waiting.add(waiting);
    });
  }

  /** The longest interval so far in which no client's write succeeded. */
  get longestGapMs(): number {
    return Math.max(this.#longestGapMs, this.#stopped ? 0 : performance.now() - this.#lastWrite);
  }

  /** Stops the clients, and resolves when all calls in flight have finished. */
  async stop(): Promise<void> {
    this.#longestGapMs = this.longestGapMs;
    this.#stopped = true;
    await Promise.all(this.#clients);
    for (const channel of this.#channels.values()) channel.close();
  }

  async #client(index: number, random: Prng): Promise<void> {
    const { keys, prefix } = this.#options;
    const requestTimeoutMs = this.#cluster.electionMs * 2;
    let at = index;
    // The last value read for each key, so that some compare-and-swaps succeed.
    const lastRead = new Map<string, Value>();
    while (!this.#stopped) {
      const key = `${prefix}${random.below(keys)}`;
      const action = this.#randomAction(random, lastRead.get(key) ?? null, index);
      const answer = await this.#call(`c${index}`, at, key, action, requestTimeoutMs);
      if (answer === undefined) {
        at++;
        await sleep(RETRY_DELAY_MS);
        continue;
      }
      if (answer.kind === 'found') lastRead.set(key, answer.value);
      if (this.#waiting.size === 0) await sleep(THINK_MS);
    }
  }

  async #probe(): Promise<void> {
    const requestTimeoutMs = this.#cluster.electionMs / 3;
    let at = 0;
    while (!this.#stopped) {
      const value = `p${this.#number++}`;
      const answer = await this.#call(
        'probe',
        at,
        `${this.#options.prefix}probe`,
        { kind: 'put', value },
        requestTimeoutMs,
      );
      if (answer === undefined) at++;
      await sleep(RETRY_DELAY_MS);
    }
  }

  #randomAction(random: Prng, lastRead: Value, index: number): Action {
    const value = `${index}/${this.#number++}`;
    const roll = random.below(100);
    if (roll < 40) return { kind: 'put', value };
    if (roll < 80) return { kind: 'get' };
    if (roll < 95) return { kind: 'compareAndSwap', expected: lastRead, value };
    return { kind: 'delete' };
  }

  /** Performs an action and records it in the history. Returns undefined if it failed. */
  async #call(
    client: string,
    at: number,
    key: string,
    action: Action,
    timeoutMs: number,
  ): Promise<Output | undefined> {
    const { members } = this.#cluster;
    const endpoint = members[at % members.length]?.endpoint ?? '';
    let channel = this.#channels.get(endpoint);
    if (channel === undefined) {
      channel = channelTo(endpoint);
      this.#channels.set(endpoint, channel);
    }
    const pending = this.history.call(client, key, action);
    const done = await perform(channel, key, action, timeoutMs);
    if ('response' in done) {
      const { answer, written } = done.response;
      pending.ok(answer);
      if (written !== undefined) this.#acknowledge(written);
      return answer;
    }
    this.#failed(pending, action, done);
    return undefined;
  }

  #failed(pending: PendingCall, action: Action, { code, details }: { code: number; details: string }): void {
    const neverSent = details.includes('No connection established');
    if (action.kind === 'get' || neverSent || DEFINITE_FAILURES.includes(code)) {
      pending.fail();
      return;
    }
    this.unknown++;
    pending.unknown();
  }

  #acknowledge(written: Acknowledged): void {
    const now = performance.now();
    this.#longestGapMs = Math.max(this.#longestGapMs, now - this.#lastWrite);
    this.#lastWrite = now;
    this.acknowledged.push(written);
    for (const waiting of [...this.#waiting]) {
      if (this.acknowledged.length >= waiting.count) waiting.wake();
    }
  }
}

interface Done {
  readonly answer: Output;
  /** The resulting write, if the action changed the key. */
  readonly written: Acknowledged | undefined;
}

/** Performs an action through etcd's KV API. */
async function perform(
  channel: Client,
  key: string,
  action: Action,
  timeoutMs: number,
): Promise<UnaryResult<Done>> {
  switch (action.kind) {
    case 'put': {
      const { value } = action;
      const result = await unary(channel, KVService.put, put(key, value), timeoutMs);
      return map(result, ({ header }) => ({
        answer: { kind: 'done' },
        written: { key, value, revision: header?.revision ?? 0 },
      }));
    }
    case 'get': {
      const result = await unary(channel, KVService.range, range(key), timeoutMs);
      return map(result, ({ kvs }) => ({
        answer: { kind: 'found', value: kvs[0]?.value.toString('latin1') ?? null },
        written: undefined,
      }));
    }
    case 'delete': {
      const request = { key: bytes(key), rangeEnd: Buffer.alloc(0), prevKv: false };
      const result = await unary(channel, KVService.deleteRange, request, timeoutMs);
      return map(result, ({ header, deleted }) => ({
        answer: { kind: 'changed', changed: deleted > 0 },
        written: deleted > 0 ? { key, value: null, revision: header?.revision ?? 0 } : undefined,
      }));
    }
    case 'compareAndSwap': {
      const { value } = action;
      const result = await unary(channel, KVService.txn, swap(key, action.expected, value), timeoutMs);
      return map(result, ({ header, succeeded }) => ({
        answer: { kind: 'changed', changed: succeeded },
        written: succeeded ? { key, value, revision: header?.revision ?? 0 } : undefined,
      }));
    }
  }
}

function swap(key: string, expected: Value, value: string): TxnRequest {
  const condition =
    expected === null
      ? {
          target: Compare_CompareTarget.Version,
          targetUnion: { $case: 'version' as const, value: 0 },
        }
      : {
          target: Compare_CompareTarget.Value,
          targetUnion: { $case: 'value' as const, value: bytes(expected) },
        };
  return TxnRequest.fromPartial({
    compare: [{ key: bytes(key), result: Compare_CompareResult.Equal, ...condition }],
    success: [{ request: { $case: 'requestPut', value: put(key, value) } }],
  });
}

function map<A, B>(result: UnaryResult<A>, to: (response: A) => B): UnaryResult<B> {
  return 'response' in result ? { response: to(result.response) } : result;
}
