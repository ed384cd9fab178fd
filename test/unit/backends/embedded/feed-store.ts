import type { EmbeddedFeed, FeedBatch, FeedSink } from '../../../../src/backends/embedded/feed.ts';
import { ConfetdError } from '../../../../src/lib/errors.ts';

/** A member with history, behind the interface of its feed. */
export class FeedStore implements EmbeddedFeed {
  readonly origin = 'abc';
  revision = 0;
  compacted = 0;
  readonly #history: FeedBatch[] = [];
  readonly #watchers = new Set<{ sink: FeedSink; next: number; open: boolean }>();
  pages = 0;
  /** Runs before each page is returned. */
  beforePage = (): void => {};
  broken = '';
  #leaderKnown = true;
  readonly #healthListeners = new Set<() => void>();
  isCorrupt = false;
  stallCause: string | undefined;
  /** Why the applied state may not be rendered yet. */
  unready = '';

  get leaderKnown(): boolean {
    return this.#leaderKnown;
  }

  set leaderKnown(isKnown: boolean) {
    this.#leaderKnown = isKnown;
    for (const listener of this.#healthListeners) listener();
  }

  onHealthChange(listener: () => void): () => void {
    this.#healthListeners.add(listener);
    return () => void this.#healthListeners.delete(listener);
  }

  grantedTtl(): undefined {
    return undefined;
  }

  nameOf(member: bigint): string {
    return `m${member}`;
  }

  ready(): Promise<void> {
    return this.unready === ''
      ? Promise.resolve()
      : Promise.reject(new ConfetdError('unavailable', this.unready));
  }

  newest(): Promise<number> {
    return this.leaderKnown
      ? Promise.resolve(this.revision)
      : Promise.reject(new ConfetdError('unavailable', 'no leader'));
  }

  put(keys: Readonly<Record<string, string | null>>): void {
    this.#commit(keys);
    this.#drain();
  }

  /** Installs a snapshot from the leader that is `revisions` ahead. All earlier history is compacted. */
  install(revisions: number, keys: Readonly<Record<string, string | null>>): void {
    for (let count = 0; count < revisions; count++) this.#commit(keys);
    this.compacted = this.revision;
    this.#drain();
  }

  #commit(keys: Readonly<Record<string, string | null>>): void {
    this.revision++;
    const events = Object.entries(keys).map(([key, value]) => ({
      type: value === null ? ('delete' as const) : ('put' as const),
      kv: {
        key: Buffer.from(key).toString('latin1'),
        value: Buffer.from(value ?? ''),
        modRevision: this.revision,
        lease: 0n,
      },
    }));
    this.#history.push({ revision: this.revision, events, committedAtMs: 100 + this.revision });
  }

  at(revision: number): Map<string, Buffer> {
    const pairs = new Map<string, Buffer>();
    for (const batch of this.#history) {
      if (batch.revision > revision) break;
      for (const { type, kv } of batch.events) {
        if (type === 'put') pairs.set(kv.key, kv.value);
        else pairs.delete(kv.key);
      }
    }
    return pairs;
  }

  page: EmbeddedFeed['page'] = async ({ key, end }, requests, limit) => {
    this.pages++;
    this.beforePage();
    await Promise.resolve();
    if (this.broken !== '') throw new ConfetdError('unavailable', this.broken);
    const revision = requests || this.revision;
    if (revision < this.compacted) throw new ConfetdError('out_of_range', 'compacted');
    const all = [...this.at(revision)]
      .filter(([name]) => (end === '' ? name === key : name >= key && (end === '\0' || name < end)))
      .sort(([a], [b]) => (a < b ? -1 : 1));
    const pairs = all
      .slice(0, limit)
      .map(([name, value]) => ({ key: name, value, modRevision: 1, lease: 0n }));
    return { revision, pairs, more: all.length > limit };
  };

  watch(startRevision: number, sink: FeedSink) {
    const watcher = { sink, next: startRevision, open: true };
    this.#watchers.add(watcher);
    this.#drain();
    return {
      resume: () => {
        watcher.open = true;
        this.#drain();
      },
      cancel: () => this.#watchers.delete(watcher),
    };
  }

  #drain(): void {
    for (const watcher of this.#watchers) {
      while (watcher.open && watcher.next <= this.revision) {
        if (watcher.next <= this.compacted) {
          this.#watchers.delete(watcher);
          watcher.sink.compacted(this.compacted);
          break;
        }
        const batch = this.#history[watcher.next - 1];
        watcher.next++;
        if (batch !== undefined) watcher.open = watcher.sink.deliver(batch);
      }
    }
  }
}
