import * as v from 'valibot';
import { DETAILS_PREFIX, RESOURCES_PREFIX } from '../keys.ts';
import { IgnoredRecord, parseLeased } from '../records/parse.ts';
import { type ReadKeys, withPrivateTexts } from '../records/private-texts.ts';
import { type HostDetails, HostDetailsSchema, NO_DETAILS } from './details.ts';
import type { Host } from './list.ts';
import { type HostResources, HostResourcesSchema } from './resources.ts';

export type { ReadKeys };

/** No more is read once either is reached. */
export interface ReadLimit {
  readonly records: number;
  readonly bytes: number;
}

/** The first requests are small, so that large records don't exceed the limit by much. */
const FIRST_BATCH = 2;
const MAX_BATCH = 64;

/**
 * The details or the resources of hosts. A summary names these records by their hashes, so each is read from only one of
 * the hosts that have it, and only once.
 */
export class SharedRecords<Value> {
  readonly #kind: 'details' | 'resources';
  readonly #prefix: string;
  readonly #schema: v.GenericSchema<unknown, Value & { readonly hash: string }>;
  readonly #none: Value | undefined;
  #byHash = new Map<string, { readonly value: Value | IgnoredRecord; readonly bytes: number }>();

  static details(): SharedRecords<HostDetails> {
    const schema = v.object({ ...HostDetailsSchema.entries, hash: v.string() });
    return new SharedRecords<HostDetails>('details', DETAILS_PREFIX, schema, NO_DETAILS);
  }

  static resources(): SharedRecords<HostResources> {
    const schema = v.object({ ...HostResourcesSchema.entries, hash: v.string() });
    return new SharedRecords<HostResources>('resources', RESOURCES_PREFIX, schema, undefined);
  }

  private constructor(
    kind: 'details' | 'resources',
    prefix: string,
    schema: v.GenericSchema<unknown, Value & { readonly hash: string }>,
    none: Value | undefined,
  ) {
    this.#kind = kind;
    this.#prefix = prefix;
    this.#schema = schema;
    this.#none = none;
  }

  /** Undefined if the host's record hasn't been read, is ignored, or has changed since its summary was read. */
  of(host: Host): Value | undefined {
    const hash = host.summary?.[this.#kind];
    if (hash === '') return this.#none;
    const value = hash === undefined ? undefined : this.#byHash.get(hash)?.value;
    return value instanceof IgnoredRecord ? undefined : value;
  }

  get ignored(): readonly IgnoredRecord[] {
    return [...this.#byHash.values()].flatMap(({ value }) => (value instanceof IgnoredRecord ? value : []));
  }

  /** Reads the records of the first hosts, as far as the limit allows, and forgets all others. Calls must not overlap. */
  async load(hosts: readonly Host[], read: ReadKeys, limit: ReadLimit): Promise<this> {
    const keys = new Map<string, string>();
    for (const host of hosts) {
      const hash = host.summary?.[this.#kind];
      if (hash && !keys.has(hash) && keys.size < limit.records) keys.set(hash, this.#prefix + host.name);
    }
    this.#byHash = new Map([...this.#byHash].filter(([hash]) => keys.has(hash)));
    const missing = [...keys].filter(([hash]) => !this.#byHash.has(hash));
    let bytes = [...this.#byHash.values()].reduce((sum, record) => sum + record.bytes, 0);
    for (
      let size = FIRST_BATCH;
      missing.length > 0 && bytes < limit.bytes;
      size = Math.min(2 * size, MAX_BATCH)
    ) {
      const hashes = new Map(missing.splice(0, size).map(([hash, key]) => [key, hash]));
      for (const entry of await withPrivateTexts(await read([...hashes.keys()]), read)) {
        const value = parseLeased(this.#schema, entry);
        const hash = value instanceof IgnoredRecord ? (hashes.get(entry.key) ?? '') : value.hash;
        this.#byHash.set(hash, { value, bytes: entry.value.length });
        bytes += entry.value.length;
      }
    }
    return this;
  }
}
