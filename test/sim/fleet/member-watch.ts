import type { Prng } from '../../../src/lib/prng.js';
import type { Member } from '../../../src/store/member/member.js';
import type { KeyRange, WatchBatch, Watcher } from '../../../src/store/mvcc/types.js';
import type { ProcessClock } from '../process-clock.js';
import type { World } from '../world.js';

/** How often a client looks whether the member that it watches is there. */
const LOOK_MS = 1_000;
/** How often an idle watch is told of the newest revision; every 10 minutes in etcd. */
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
  readonly isCutOff: () => boolean;
}

export interface MemberWatchOptions {
  readonly range: KeyRange;
  /** The first revision; 0 for the next one. Then the watch begins anew after an interruption, and misses changes. */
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
  #on: Connection | undefined;
  /** When the last change arrives. */
  #arrivalMs = 0;
  #toldMs = 0;
  #isClosed = false;

  constructor(ports: MemberWatchPorts, options: MemberWatchOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#next = options.from;
    this.#look();
  }

  close(): void {
    this.#isClosed = true;
    this.#leave();
  }

  #leave(): void {
    const on = this.#on;
    this.#on = undefined;
    on?.process.enter(() => on.watcher?.cancel());
  }

  #look(): void {
    const { world, process, isCutOff } = this.#ports;
    if (process.dead) this.close();
    if (this.#isClosed) return;
    world.clock.schedule(LOOK_MS, () => this.#look());
    if (isCutOff() || this.#on?.process.dead === true) this.#leave();
    if (this.#on === undefined && !isCutOff()) this.#begin();
    if (world.clock.monotonicMs() > this.#toldMs + PROGRESS_MS) this.#inquire();
  }

  #inquire(): void {
    const on = this.#on;
    this.#toldMs = this.#ports.world.clock.monotonicMs();
    on?.process.enter(() => {
      const { revision } = on.member;
      if (on.watcher?.synced === true) this.#arrive(on, () => this.#options.progress?.(revision));
    });
  }

  #begin(): void {
    const { world, prng } = this.#ports;
    const { range, compacted } = this.#options;
    const { process, member } = world.anyMachine(prng);
    if (process === undefined || member === undefined || process.paused) return;
    const spec = { ...range, startRevision: this.#next, noPut: false, noDelete: false };
    // The first changes may be delivered before there is a watcher.
    const on: Connection = { process, member };
    this.#on = on;
    process.enter(() => {
      on.watcher = member.watch(spec, {
        deliver: (batch) => {
          this.#arrive(on, () => {
            if (this.#next > 0) this.#next = batch.revision + 1;
            this.#options.deliver(batch);
          });
          return true;
        },
        compacted: () =>
          this.#arrive(on, () => {
            this.close();
            compacted();
          }),
      });
    });
  }

  /** Changes arrive in order, unless the connection breaks before. */
  #arrive(on: Connection, task: () => void): void {
    const { world, process, prng, isCutOff } = this.#ports;
    const { clock } = world;
    this.#arrivalMs = Math.max(this.#arrivalMs, clock.monotonicMs() + prng.float() * this.#options.maxLagMs);
    clock.schedule(this.#arrivalMs - clock.monotonicMs(), () => {
      if (isCutOff()) this.#leave();
      else if (this.#on === on)
        process.enter(() => {
          if (!this.#isClosed) task();
        });
    });
  }
}
