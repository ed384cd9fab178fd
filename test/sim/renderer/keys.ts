import type { KeyUpdate, Pair, Source, SourceListener } from '../../../src/backends/source.ts';
import { inSubtrees } from '../../../src/backends/subtree.ts';
import { ConfetdError } from '../../../src/lib/errors.ts';
import { type Clock, sleep } from '../../../src/lib/io/clock.ts';
import type { World } from './world.ts';

/** The store, with every revision that it has had. */
export class Keys {
  readonly #world: World;
  readonly #revisions: ReadonlyMap<string, Pair>[] = [new Map()];
  /** Each subscription's reaction to a new revision, or to a change of `isReachable`. */
  readonly #subscribers = new Set<() => void>();
  readonly #changes: { readonly key: string; readonly revision: number }[] = [];
  /** When each revision was committed. */
  readonly #committedAtMs = [0];
  #origin = 'c1';
  #isReachable = true;
  /** No hook can resume before this revision. */
  #compacted = 0;
  /** The newest revision that has been delivered as a snapshot, which doesn't tell the revisions before it apart. */
  snapshotRevision = 0;
  /** Whether a process that starts now finds all earlier revisions compacted, and so can't tell a deletion from a loss. */
  hasLostHistory = false;

  constructor(world: World) {
    this.#world = world;
  }

  get revision(): number {
    return this.#revisions.length - 1;
  }

  value(key: string, revision = this.revision): string | undefined {
    return this.#revisions[revision]?.get(key)?.value;
  }

  /** The values that a key has had from `sinceMs` on. */
  valuesSince(key: string, sinceMs: number): readonly (string | undefined)[] {
    const first = this.#committedAtMs.findLastIndex((atMs) => atMs < sinceMs);
    return this.#revisions.slice(Math.max(0, first)).map((pairs) => pairs.get(key)?.value);
  }

  /** Whether a revision has put or deleted a key. */
  isPut(key: string, revision: number): boolean {
    return this.#revisions[revision]?.get(key) !== this.#revisions[revision - 1]?.get(key);
  }

  /** The puts and deletions of these revisions, in order. */
  changes(from: number, to: number): readonly { readonly key: string; readonly revision: number }[] {
    return this.#changes.filter(({ revision }) => from <= revision && revision <= to);
  }

  compact(): void {
    this.#compacted = this.revision;
    this.#world.trace.add('keys', `compacted at revision ${this.revision}`);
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
    const { clock, causes, destinations } = this.#world;
    this.#committedAtMs.push(clock.monotonicMs());
    for (const file of destinations) causes.set('missing key', file, !pairs.has(file.key));
    for (const key of Object.keys(values))
      if (this.isPut(key, modRevision)) this.#changes.push({ key, revision: modRevision });
    this.#world.checks.rejections.onInput();
    const changes = Object.entries(values).map(([key, value]) => `${key}=${value ?? '(deleted)'}`);
    this.#world.trace.add('keys', `revision ${modRevision}: ${changes.join(' ')}`);
    for (const notify of this.#subscribers) notify();
    return modRevision;
  }

  /** Replaces the store with a restored one, whose keys differ by `values`. Its revisions go on, as if they were bumped. */
  restore(values: Readonly<Record<string, string | undefined>>): void {
    this.#origin = `c1-${this.revision}`;
    this.#world.trace.add('keys', 'the store is restored');
    this.#world.causes.note('restore');
    this.put(values);
  }

  setReachable(isReachable: boolean): void {
    this.#isReachable = isReachable;
    for (const notify of this.#subscribers) notify();
  }

  /** The source of one process. */
  source(clock: Clock): Source {
    const compacted = () => Promise.reject(new ConfetdError('source', 'the revision is compacted'));
    return {
      name: 'simulated',
      ...(this.hasLostHistory && { history: { loadAt: compacted, deletedAt: compacted } }),
      canResume: true,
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

  #snapshot(subtrees: readonly string[], revision = this.revision) {
    const pairs = this.#pairs(subtrees, revision).sort((a, b) => (a.key < b.key ? -1 : 1));
    return { origin: this.#origin, revision, pairs };
  }

  /** Returns a function that brings a listener up to date. After an outage, it may get a snapshot instead of changes. */
  #deliveries(subtrees: readonly string[], listener: SourceListener): () => void {
    const dice = this.#world.fork();
    const hook = listener.resumeFrom && this.#world.hooks?.checkOf(subtrees);
    let delivered: number | undefined;
    let isConnected: boolean | undefined;
    let origin = this.#origin;
    return () => {
      if (origin !== this.#origin) delivered = undefined;
      origin = this.#origin;
      if (isConnected !== this.#isReachable) {
        isConnected = this.#isReachable;
        if (isConnected) listener.connected('the store');
        else listener.disconnected('the store is unreachable');
        if (dice.chance(0.3)) delivered = undefined;
      }
      const { revision } = this;
      let from = delivered;
      if (!isConnected || from === revision) return;
      delivered = revision;
      hook?.onReceived(revision);
      if (from === undefined || (hook !== undefined && from < this.#compacted)) {
        const position = listener.resumeFrom?.();
        const canResume = position?.origin === this.#origin && position.revision >= this.#compacted;
        from = canResume ? position.revision : revision;
        if (hook === undefined) this.snapshotRevision = revision;
        else
          this.#world.trace.add(hook.hook.kind, `has revision ${position?.revision}, and starts at ${from}`);
        if (!canResume) hook?.onSnapshot(revision, position === undefined);
        listener.snapshot({
          ...this.#snapshot(subtrees, from),
          ...(canResume && { currentRevision: revision }),
        });
        listener.newest?.(revision);
        if (from === revision) return;
      }
      if (hook === undefined) this.#world.checks.rejections.onInput();
      listener.changes({ revision, changes: this.#changesAfter(subtrees, from), committedAtMs: undefined });
    };
  }

  #changesAfter(subtrees: readonly string[], from: number): readonly KeyUpdate[] {
    const changes: KeyUpdate[] = [];
    for (let modRevision = from + 1; modRevision <= this.revision; modRevision++) {
      for (const pair of this.#pairs(subtrees, modRevision))
        if (pair.modRevision === modRevision) changes.push({ type: 'put', pair });
      for (const { key } of this.#pairs(subtrees, modRevision - 1))
        if (this.value(key, modRevision) === undefined) changes.push({ type: 'delete', key, modRevision });
    }
    return changes;
  }
}
