import { etcdError } from '../../../lib/index.js';

/** Maximum number of waiting reads. Clients that send more get the error to slow down. */
export const MAX_READS = 20_000;

interface Read {
  readonly deadlineMs: number;
  done(): void;
  failed(error: Error): void;
}

/** Reads that share one round of messages to the quorum. */
interface Round {
  readonly askedAtMs: number;
  readonly reads: readonly Read[];
}

export interface ReadsOptions {
  /** Together with `boot`, the number of its starts, this makes contexts unique across members and restarts. */
  readonly member: bigint;
  readonly boot: number;
  /** A read that hasn't run after this time fails, whatever it is waiting for. */
  readonly timeoutMs: number;
  /** After this time an answer counts as lost, and the reads ask again. */
  readonly askAgainMs: number;
  /** Requests a read index from raft; returns false if no leader is known. */
  readonly ask: (context: Buffer) => boolean;
}

/**
 * Linearizable reads (Raft thesis, section 6.4). All reads that wait when a turn begins share one context. They may run
 * once the index that raft returns is applied here. Each read is in exactly one of three places: waiting to be sent, in
 * a round, or waiting for an index. Its deadline applies in all of them, and together they hold at most {@link
 * MAX_READS}.
 */
export class Reads {
  readonly #options: ReadsOptions;
  #size = 0;
  #waiting: Read[] = [];
  /** Key: the context, as a string of its bytes. */
  readonly #rounds = new Map<string, Round>();
  /** Confirmed reads, by the index that must be applied before they may run. */
  readonly #confirmed = new Map<number, Read[]>();
  #sequence = 0;

  constructor(options: ReadsOptions) {
    this.#options = options;
  }

  /** Resolves when the read may run. Rejects with etcd's `too many requests` or `request timed out`. */
  add(nowMs: number): Promise<void> {
    if (this.#size >= MAX_READS) return Promise.reject(etcdError('tooManyRequests'));
    this.#size++;
    return new Promise((done, failed) => {
      this.#waiting.push({ deadlineMs: nowMs + this.#options.timeoutMs, done, failed });
    });
  }

  /** Starts a round for all reads that have arrived since the last one. If no leader is known, they keep waiting. */
  ask(nowMs: number): void {
    if (this.#waiting.length === 0) return;
    const { member, boot, ask } = this.#options;
    const context = Buffer.alloc(20);
    context.writeBigUInt64BE(member, 0);
    context.writeUInt32BE(boot, 8);
    context.writeBigUInt64BE(BigInt(++this.#sequence), 12);
    if (!ask(context)) return;
    this.#rounds.set(context.toString('latin1'), { askedAtMs: nowMs, reads: this.#waiting });
    this.#waiting = [];
  }

  /** Handles raft's answer for a context. */
  answered(context: Buffer, index: number): void {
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
      for (const read of reads) read.done();
    }
  }

  /** The leader has changed or is gone: the reads sent to the previous one ask again. */
  leaderChanged(): void {
    this.#askAgain(Number.POSITIVE_INFINITY);
  }

  #askAgain(askedBeforeMs: number): void {
    const lost: Read[] = [];
    for (const [key, { askedAtMs, reads }] of this.#rounds) {
      if (askedAtMs > askedBeforeMs) continue;
      this.#rounds.delete(key);
      for (const read of reads) lost.push(read);
    }
    if (lost.length > 0) this.#waiting = [...lost, ...this.#waiting];
  }

  /** Asks again for lost reads, and fails those that have waited too long. */
  expire(nowMs: number): void {
    this.#askAgain(nowMs - this.#options.askAgainMs);
    const due: Read[] = [];
    const left = (reads: readonly Read[]): Read[] =>
      reads.filter((read) => {
        const isDue = read.deadlineMs <= nowMs;
        if (isDue) due.push(read);
        return !isDue;
      });
    this.#waiting = left(this.#waiting);
    for (const [key, round] of this.#rounds) {
      const reads = left(round.reads);
      if (reads.length === 0) this.#rounds.delete(key);
      else this.#rounds.set(key, { ...round, reads });
    }
    for (const [index, confirmed] of this.#confirmed) {
      const reads = left(confirmed);
      if (reads.length === 0) this.#confirmed.delete(index);
      else this.#confirmed.set(index, reads);
    }
    if (due.length > 0) this.#fail(due, etcdError('timedOut'));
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

  #fail(reads: readonly Read[], error: Error): void {
    this.#size -= reads.length;
    for (const read of reads) read.failed(error);
  }
}
