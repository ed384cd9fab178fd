import { etcdError } from '../../../lib/index.ts';

/** Maximum number of pending reads. Further ones are rejected with etcd's `too many requests`. */
export const MAX_READS = 20_000;

interface PendingRead {
  readonly deadlineMs: number;
  resolve(): void;
  reject(error: Error): void;
}

/** Reads that share one round of messages to the quorum. */
interface Round {
  readonly sentAtMs: number;
  readonly reads: readonly PendingRead[];
}

export interface ReadIndexQueueOptions {
  /**
   * Together with `boot`, the number of the member's starts, this makes raft's request contexts unique across members
   * and restarts.
   */
  readonly member: bigint;
  readonly boot: number;
  /** A read that hasn't run after this time fails, whatever it is waiting for. */
  readonly timeoutMs: number;
  /** After this time a response counts as lost, and the reads are retried. */
  readonly retryMs: number;
  /** Requests a read index from raft; returns false if no leader is known. */
  readonly requestReadIndex: (context: Buffer) => boolean;
}

/**
 * Batches linearizable reads (Raft thesis, section 6.4). All reads that are waiting at a {@link flush} share one
 * ReadIndex request, and may run once the index that raft returns is applied here. Each read is in exactly one of three
 * states: waiting to be sent, in a round, or waiting for its index. Its deadline applies in all of them, and together
 * they contain at most {@link MAX_READS} reads.
 */
export class ReadIndexQueue {
  readonly #options: ReadIndexQueueOptions;
  #size = 0;
  #waiting: PendingRead[] = [];
  /** Key: the context, as a string of its bytes. */
  readonly #rounds = new Map<string, Round>();
  /** Confirmed reads, by the index that must be applied before they may run. */
  readonly #confirmed = new Map<number, PendingRead[]>();
  #sequence = 0;
  #failures = 0;

  constructor(options: ReadIndexQueueOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#size;
  }

  /** Number of reads that have failed while they were waiting. */
  get failures(): number {
    return this.#failures;
  }

  /** Resolves when the read may run. Rejects with etcd's `too many requests` or `request timed out`. */
  add(nowMs: number): Promise<void> {
    if (this.#size >= MAX_READS) return Promise.reject(etcdError('tooManyRequests'));
    this.#size++;
    return new Promise((resolve, reject) => {
      this.#waiting.push({ deadlineMs: nowMs + this.#options.timeoutMs, resolve, reject });
    });
  }

  /** Starts a round for all reads that have arrived since the last one. If no leader is known, they keep waiting. */
  flush(nowMs: number): void {
    if (this.#waiting.length === 0) return;
    const { member, boot, requestReadIndex } = this.#options;
    const context = Buffer.alloc(20);
    context.writeBigUInt64BE(member, 0);
    context.writeUInt32BE(boot, 8);
    context.writeBigUInt64BE(BigInt(++this.#sequence), 12);
    if (!requestReadIndex(context)) return;
    this.#rounds.set(context.toString('latin1'), { sentAtMs: nowMs, reads: this.#waiting });
    this.#waiting = [];
  }

  /** Handles raft's response (a ReadState) to the request with this context. */
  confirm(context: Buffer, index: number): void {
    const key = context.toString('latin1');
    const round = this.#rounds.get(key);
    if (round === undefined) return;
    this.#rounds.delete(key);
    const confirmed = this.#confirmed.get(index);
    if (confirmed === undefined) this.#confirmed.set(index, [...round.reads]);
    else for (const read of round.reads) confirmed.push(read);
  }

  /** Lets all reads run whose index is applied. */
  release(appliedIndex: number): void {
    for (const [index, reads] of this.#confirmed) {
      if (index > appliedIndex) continue;
      this.#confirmed.delete(index);
      this.#size -= reads.length;
      for (const read of reads) read.resolve();
    }
  }

  /** The leader has changed or is gone: the reads that were sent to the previous one are retried. */
  leaderChanged(): void {
    this.#retry(Number.POSITIVE_INFINITY);
  }

  #retry(sentBeforeMs: number): void {
    const lost: PendingRead[] = [];
    for (const [key, { sentAtMs, reads }] of this.#rounds) {
      if (sentAtMs > sentBeforeMs) continue;
      this.#rounds.delete(key);
      for (const read of reads) lost.push(read);
    }
    if (lost.length > 0) this.#waiting = [...lost, ...this.#waiting];
  }

  /** Retries reads whose response is lost, and fails those that have timed out. */
  expire(nowMs: number): void {
    this.#retry(nowMs - this.#options.retryMs);
    const expired: PendingRead[] = [];
    const unexpired = (reads: readonly PendingRead[]): PendingRead[] =>
      reads.filter((read) => {
        const isExpired = read.deadlineMs <= nowMs;
        if (isExpired) expired.push(read);
        return !isExpired;
      });
    this.#waiting = unexpired(this.#waiting);
    for (const [key, round] of this.#rounds) {
      const reads = unexpired(round.reads);
      if (reads.length === 0) this.#rounds.delete(key);
      else this.#rounds.set(key, { ...round, reads });
    }
    for (const [index, confirmed] of this.#confirmed) {
      const reads = unexpired(confirmed);
      if (reads.length === 0) this.#confirmed.delete(index);
      else this.#confirmed.set(index, reads);
    }
    if (expired.length > 0) this.#fail(expired, etcdError('timedOut'));
  }

  failAll(error: Error): void {
    const reads = [
      ...[...this.#confirmed.values()].flat(),
      ...[...this.#rounds.values()].flatMap((round) => round.reads),
      ...this.#waiting,
    ];
    this.#confirmed.clear();
    this.#rounds.clear();
    this.#waiting = [];
    this.#fail(reads, error);
  }

  #fail(reads: readonly PendingRead[], error: Error): void {
    this.#size -= reads.length;
    this.#failures += reads.length;
    for (const read of reads) read.reject(error);
  }
}
