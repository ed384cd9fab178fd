import type { Member } from '../../../src/store/member/member.ts';
import type { KeyRange, WatchBatch, Watcher } from '../../../src/store/mvcc/types.ts';
import type { Prng } from '../../../src/store/raft/prng.ts';
import type { ProcessClock } from '../process-clock.ts';
import type { World } from '../world.ts';

/** How often the client checks its connection. */
const POLL_MS = 1_000;
/** Interval of progress notifications; etcd's is 10 minutes. */
const PROGRESS_MS = 20_000;

interface Connection {
  readonly process: ProcessClock;
  readonly member: Member;
  watcher?: Watcher;
}

export interface MemberWatchPorts {
  readonly world: World;
  /** The process that watches. */
  readonly process: ProcessClock;
  readonly prng: Prng;
  readonly isPartitioned: () => boolean;
}

export interface MemberWatchOptions {
  readonly range: KeyRange;
  /** The first revision; 0 for the next one. With 0, changes during a reconnection are missed. */
  readonly from: number;
  /** Maximum time until a change arrives. */
  readonly maxLagMs: number;
  readonly deliver: (batch: WatchBatch) => void;
  /** Everything up to this revision has been delivered. */
  readonly progress?: (revision: number) => void;
  readonly compacted: () => void;
}

/** A client's watch: on one member, and on another one after that has died or can't be reached. */
export class MemberWatch {
  readonly #ports: MemberWatchPorts;
  readonly #options: MemberWatchOptions;
  #next: number;
  #connection: Connection | undefined;
  /** When the last change arrives. */
  #arrivalMs = 0;
  #lastProgressMs = 0;
  #isClosed = false;

  constructor(ports: MemberWatchPorts, options: MemberWatchOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#next = options.from;
    this.#poll();
  }

  close(): void {
    this.#isClosed = true;
    this.#disconnect();
  }

  #disconnect(): void {
    const connection = this.#connection;
    this.#connection = undefined;
    connection?.process.enter(() => connection.watcher?.cancel());
  }

  #poll(): void {
    const { world, process, isPartitioned } = this.#ports;
    if (process.dead) this.close();
    if (this.#isClosed) return;
    world.clock.schedule(POLL_MS, () => this.#poll());
    if (isPartitioned() || this.#connection?.process.dead === true) this.#disconnect();
    if (this.#connection === undefined && !isPartitioned()) this.#connect();
    if (world.clock.monotonicMs() > this.#lastProgressMs + PROGRESS_MS) this.#requestProgress();
  }

  #requestProgress(): void {
    const connection = this.#connection;
    this.#lastProgressMs = this.#ports.world.clock.monotonicMs();
    connection?.process.enter(() => {
      const { revision } = connection.member;
      if (connection.watcher?.synced === true)
        this.#deliver(connection, () => this.#options.progress?.(revision));
    });
  }

  #connect(): void {
    const { world, prng } = this.#ports;
    const { range, compacted } = this.#options;
    const { process, member } = world.anyMachine(prng);
    if (process === undefined || member === undefined || process.paused) return;
    const spec = { ...range, startRevision: this.#next, noPut: false, noDelete: false };
    // The first changes may be delivered before there is a watcher.
    const connection: Connection = { process, member };
    this.#connection = connection;
    process.enter(() => {
      connection.watcher = member.watch(spec, {
        deliver: (batch) => {
          this.#deliver(connection, () => {
            if (this.#next > 0) this.#next = batch.revision + 1;
            this.#options.deliver(batch);
          });
          return true;
        },
        compacted: () =>
          this.#deliver(connection, () => {
            this.close();
            compacted();
          }),
      });
    });
  }

  /** Changes arrive in order, unless the connection breaks before. */
  #deliver(connection: Connection, task: () => void): void {
    const { world, process, prng, isPartitioned } = this.#ports;
    const { clock } = world;
    this.#arrivalMs = Math.max(this.#arrivalMs, clock.monotonicMs() + prng.float() * this.#options.maxLagMs);
    clock.schedule(this.#arrivalMs - clock.monotonicMs(), () => {
      if (isPartitioned()) this.#disconnect();
      else if (this.#connection === connection)
        process.enter(() => {
          if (!this.#isClosed) task();
        });
    });
  }
}
