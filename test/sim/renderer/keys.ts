import { ConfetdError } from '../../../src/lib/errors.js';
import { type Clock, sleep } from '../../../src/lib/io/clock.js';
import type { Change, Pair, Source, SourceListener } from '../../../src/render/backends/source.js';
import { inSubtrees } from '../../../src/render/backends/subtree.js';
import type { World } from './world.js';

/** The store, with every revision that it has had. */
export class Keys {
  readonly #world: World;
  readonly #revisions: ReadonlyMap<string, Pair>[] = [new Map()];
  /** Each subscription's reaction to a new revision, or to a change of `isReachable`. */
  readonly #subscribers = new Set<() => void>();
  #isReachable = true;
  /** The newest revision that has been delivered as a snapshot, which doesn't tell the revisions before it apart. */
  snapshotRevision = 0;

  constructor(world: World) {
    this.#world = world;
  }

  get revision(): number {
    return this.#revisions.length - 1;
  }

  value(key: string, revision = this.revision): string | undefined {
    return this.#revisions[revision]?.get(key)?.value;
  }

  /** Whether a revision has put or deleted a key. */
  isPut(key: string, revision: number): boolean {
    return this.#revisions[revision]?.get(key) !== this.#revisions[revision - 1]?.get(key);
  }

  /** Commits one revision, and returns it. Undefined deletes a key. */
  put(values: Readonly<Record<string, string | undefined>>): number {
    const pairs = new Map(this.#revisions.at(-1));
    const modRevision = this.revision + 1;
    for (const [key, value] of Object.entries(values)) {
      if (value === undefined) pairs.delete(key);
      else pairs.set(key, { key, value, modRevision });
    }
    this.#revisions.push(pairs);
    this.#world.checks.rejections.onInput();
    const changes = Object.entries(values).map(([key, value]) => `${key}=${value ?? '(deleted)'}`);
    this.#world.trace.add('keys', `revision ${modRevision}: ${changes.join(' ')}`);
    for (const notify of this.#subscribers) notify();
    return modRevision;
  }

  setReachable(isReachable: boolean): void {
    this.#isReachable = isReachable;
    for (const notify of this.#subscribers) notify();
  }

  /** The source of one process. */
  source(clock: Clock): Source {
    return {
      name: 'simulated',
      load: async (subtrees) => {
        await sleep(clock, this.#world.latencyMs());
        if (!this.#isReachable) throw new ConfetdError('source', 'the store is unreachable');
        return this.#snapshot(subtrees);
      },
      close: () => Promise.resolve(),
      subscribe: (subtrees, listener) => {
        const deliver = this.#deliveries(subtrees, listener);
        const notify = (): void => {
          clock.schedule(this.#world.latencyMs(), () => this.#subscribers.has(notify) && deliver());
        };
        this.#subscribers.add(notify);
        notify();
        return { close: async () => void this.#subscribers.delete(notify) };
      },
    };
  }

  #pairs(subtrees: readonly string[], revision: number): Pair[] {
    return [...(this.#revisions[revision]?.values() ?? [])].filter(({ key }) => inSubtrees(subtrees, key));
  }

  #snapshot(subtrees: readonly string[]) {
    const { revision } = this;
    const pairs = this.#pairs(subtrees, revision).sort((a, b) => (a.key < b.key ? -1 : 1));
    return { origin: 'c1', revision, pairs };
  }

  /** Returns a function that brings a listener up to date. After an outage, it may get a snapshot instead of changes. */
  #deliveries(subtrees: readonly string[], listener: SourceListener): () => void {
    const dice = this.#world.fork();
    let delivered: number | undefined;
    let isConnected: boolean | undefined;
    return () => {
      if (isConnected !== this.#isReachable) {
        isConnected = this.#isReachable;
        if (isConnected) listener.connected('the store');
        else listener.disconnected('the store is unreachable');
        if (dice.chance(0.3)) delivered = undefined;
      }
      const { revision } = this;
      const from = delivered;
      if (!isConnected || from === revision) return;
      delivered = revision;
      if (from === undefined) {
        this.snapshotRevision = revision;
        listener.snapshot(this.#snapshot(subtrees));
        listener.newest?.(revision);
        return;
      }
      const changes: Change[] = [];
      for (let modRevision = from + 1; modRevision <= revision; modRevision++) {
        for (const pair of this.#pairs(subtrees, modRevision))
          if (pair.modRevision === modRevision) changes.push({ type: 'put', pair });
        for (const { key } of this.#pairs(subtrees, modRevision - 1))
          if (this.value(key, modRevision) === undefined) changes.push({ type: 'delete', key, modRevision });
      }
      this.#world.checks.rejections.onInput();
      listener.changes({ revision, changes, committedAtMs: undefined });
    };
  }
}
