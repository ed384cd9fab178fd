import { sleep } from '../../../src/lib/io/clock.js';
import type { Prng } from '../../../src/lib/prng.js';
import type { WatchBatch, Watcher } from '../../../src/store/mvcc/types.js';
import { WatchCheck } from '../check/watch-check.js';
import type { Machine } from '../machine.js';
import type { ProcessClock } from '../process-clock.js';
import type { World } from '../world.js';

const RANGES = [
  { key: 'a', end: 'z' },
  { key: 't', end: 'u' },
  { key: 'r0', end: '' },
  { key: 'l', end: 'm' },
];

/** A client that watches. It resumes at its position on any member, and is slow at times. */
export class WatchClient {
  readonly #world: World;
  readonly #name: string;
  readonly #prng: Prng;
  #check: WatchCheck | undefined;
  #stream:
    | { readonly machine: Machine; readonly process: ProcessClock; readonly watcher: Watcher }
    | undefined;

  constructor(world: World, name: string) {
    this.#world = world;
    this.#name = name;
    this.#prng = world.fork();
  }

  /** Runs until the end of the run, including the liveness check. */
  async run(): Promise<void> {
    const world = this.#world;
    while (world.watchersRunning) {
      await sleep(world.clock, 20 + this.#prng.float() * 400);
      const stream = this.#stream;
      if (stream?.process.dead === true) this.#stream = undefined;
      if (this.#stream === undefined) this.#open(world.anyMachine(this.#prng));
      else if (this.#prng.chance(0.1)) this.#cancel();
      else this.#requestProgress();
    }
    this.#cancel();
  }

  /** Whether the client has received every revision. */
  get complete(): boolean {
    return this.#check !== undefined && this.#stream !== undefined && this.#isSynced();
  }

  #isSynced(): boolean {
    const stream = this.#stream;
    return stream?.watcher.synced === true && stream.watcher.position > this.#world.history.model.head;
  }

  #open(machine: Machine): void {
    const { process, member } = machine;
    if (process === undefined || member === undefined || process.paused) return;
    process.enter(() => {
      const range = RANGES[this.#prng.below(RANGES.length)] ?? { key: 'a', end: 'z' };
      const startRevision = this.#check?.next ?? (this.#prng.chance(0.5) ? 0 : 1);
      const spec = { ...(this.#range ?? range), startRevision, noPut: false, noDelete: false };
      this.#range ??= range;
      const watcher = member.watch(spec, {
        deliver: (batch) => this.#onEvents(process, batch),
        compacted: (revision) => this.#onCompacted(revision),
      });
      this.#check ??= new WatchCheck(
        this.#world.violations,
        this.#world.history.model,
        this.#name,
        range,
        watcher.position,
      );
      this.#world.trace.add(
        this.#name,
        `watches [${spec.key}, ${spec.end}) at ${machine.name} from ${startRevision}`,
      );
      this.#stream = { machine, process, watcher };
    });
  }

  #range: { key: string; end: string } | undefined;

  #onEvents(process: ProcessClock, batch: WatchBatch): boolean {
    if (this.#stream !== undefined && this.#stream.process !== process) return true;
    this.#check?.delivered(batch);
    this.#world.counters.watched++;
    if (!this.#prng.chance(0.05)) return true;
    this.#world.clock.schedule(this.#prng.float() * 300, () => {
      const stream = this.#stream;
      if (stream?.process === process) process.enter(() => stream.watcher.resume());
    });
    return false;
  }

  /** The earlier history is gone, so the watch continues after it. */
  #onCompacted(revision: number): void {
    this.#world.trace.add(this.#name, `watch cancelled: compacted at ${revision}`);
    if (this.#check !== undefined && revision < this.#check.next)
      this.#world.violations.add(
        'watches have no gaps',
        `${this.#name} was cancelled at ${this.#check.next}, which isn't compacted`,
      );
    if (this.#check !== undefined) this.#check.next = Math.max(this.#check.next, revision);
    this.#stream = undefined;
  }

  #cancel(): void {
    const stream = this.#stream;
    this.#stream = undefined;
    stream?.process.enter(() => stream.watcher.cancel());
  }

  /**
   * Requests a progress notification. If the watcher is synced, everything up to the member's revision must have been
   * delivered.
   */
  #requestProgress(): void {
    const stream = this.#stream;
    stream?.process.enter(() => {
      const { machine, watcher } = stream;
      if (this.#stream === stream && watcher.synced && machine.member !== undefined)
        this.#check?.progressNotified(machine.member.revision);
    });
  }
}
