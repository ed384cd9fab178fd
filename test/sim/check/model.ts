import type { KeyValue } from '../../../src/store/mvcc/types.ts';

/** One version of a key, or its deletion. */
export interface Version {
  readonly mod: number;
  /** Undefined if the key was deleted at `mod`. */
  readonly kv: KeyValue | undefined;
}

/** A change of a key in one revision. */
export interface ModelEvent {
  readonly type: 'put' | 'delete';
  readonly key: string;
  readonly value: Buffer;
  readonly lease: bigint;
  /** Set for a put through the v2 API that resets the key's create revision and version. */
  readonly recreated?: boolean;
}

/** The simplest possible MVCC keyspace: the versions of each key, in order. Nothing is ever compacted. */
export class Model {
  readonly #versions = new Map<string, Version[]>();
  readonly #revisions: (readonly ModelEvent[])[] = [[], []];

  /** The newest revision. An empty store has revision 1. */
  get head(): number {
    return this.#revisions.length - 1;
  }

  events(revision: number): readonly ModelEvent[] {
    return this.#revisions[revision] ?? [];
  }

  /** Adds the next revision. */
  add(events: readonly ModelEvent[]): void {
    const revision = this.head + 1;
    this.#revisions.push(events);
    for (const { type, key, value, lease, recreated } of events) {
      let versions = this.#versions.get(key);
      if (versions === undefined) {
        versions = [];
        this.#versions.set(key, versions);
      }
      const before = recreated === true ? undefined : versions.at(-1)?.kv;
      const kv =
        type === 'delete'
          ? undefined
          : {
              key,
              value,
              lease,
              createRevision: before?.createRevision ?? revision,
              modRevision: revision,
              version: (before?.version ?? 0) + 1,
            };
      versions.push({ mod: revision, kv });
    }
  }

  /** A key at a revision. */
  at(key: string, revision: number): KeyValue | undefined {
    const versions = this.#versions.get(key);
    if (versions === undefined) return undefined;
    let low = 0;
    let high = versions.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((versions[middle] as Version).mod <= revision) low = middle + 1;
      else high = middle;
    }
    return versions[low - 1]?.kv;
  }

  /** The keys in a range at a revision, sorted. */
  range(key: string, end: string, revision: number): KeyValue[] {
    if (end === '') {
      const kv = this.at(key, revision);
      return kv === undefined ? [] : [kv];
    }
    const found: KeyValue[] = [];
    for (const candidate of this.#versions.keys()) {
      if (!isInRange(candidate, key, end)) continue;
      const kv = this.at(candidate, revision);
      if (kv !== undefined) found.push(kv);
    }
    return found.sort((a, b) => (a.key < b.key ? -1 : 1));
  }
}

/** Whether a key is in etcd's range [key, end). */
export function isInRange(candidate: string, key: string, end: string): boolean {
  return end === '' ? candidate === key : candidate >= key && (end === '\0' || candidate < end);
}
