import {
  ALL_RESOURCES,
  bySeverity,
  type Entry,
  HOST_LIST_PREFIXES,
  type HostRecords,
  type IgnoredRecord,
  listHosts,
  listRollouts,
  type ReadKeys,
  ROLLOUTS_PREFIX,
  type RolloutList,
  SharedRecords,
  withPrivateTexts,
} from '../fleet/index.ts';
import { type ByteString, type KeyRange, PRIVATE_DIRECTORY, prefixEnd } from '../lib/index.ts';
import { decodeUtf8, encodeUtf8 } from './api/bytes.ts';
import { hasCode } from './api/gateway.ts';
import { type KeyValue, rangeRequest, readRanges, txn } from './api/kv.ts';

/** What the page knows of the keys below `/_confetd/`. */
export interface Fleet {
  readonly hosts: readonly HostRecords[];
  readonly ignored: readonly IgnoredRecord[];
  readonly rollouts: RolloutList;
}

export const NO_FLEET: Fleet = { hosts: [], ignored: [], rollouts: { rollouts: [], ignored: [] } };

/** The small records. Details and resources are read when a summary names a new one. */
export const WATCHED_RANGES: readonly KeyRange[] = [...HOST_LIST_PREFIXES, ROLLOUTS_PREFIX].map((key) => ({
  key,
  end: prefixEnd(key),
}));

/** The page shows no more problems than these details have. */
const DETAILS_LIMIT = { records: 30, bytes: 500_000 };

type RecordEntry = Omit<Entry, 'createRevision'>;

/** A copy of the records of the fleet, for one connection. */
export class FleetRecords {
  #entries = new Map<string, RecordEntry>();
  readonly #details = SharedRecords.details();
  readonly #resources = SharedRecords.resources();

  /** Reads the small records, and returns the revision from which a watch has to continue. */
  async load(): Promise<number> {
    const success = WATCHED_RANGES.map((range) => ({ request_range: rangeRequest(range) }));
    const { ranges, revision } = await txn({ success });
    const entries = ranges.flatMap(({ pairs }) => pairs.map(toEntry));
    this.#entries = new Map(entries.map((entry) => [entry.key, entry]));
    return revision;
  }

  /** Applies an event of the watch. `pair` is undefined for a deletion. */
  apply(key: ByteString, pair: KeyValue | undefined): void {
    if (pair === undefined) this.#entries.delete(decodeUtf8(key) ?? '');
    else this.#entries.set(decodeUtf8(key) ?? '', toEntry(pair));
  }

  /**
   * Returns the present state, after it has read the resources that are new, which say which keys are masked, and the
   * details of the host that is shown and of those with the most severe problems. Calls must not overlap.
   */
  async complete(shownHost: string | undefined): Promise<Fleet> {
    const entries = [...this.#entries.values()];
    const { hosts, ignored } = listHosts(entries);
    const shown = hosts.filter(({ name }) => name === shownHost);
    const others = bySeverity(hosts.filter(({ presence }) => presence !== 'stopped'));
    const [details, resources] = await Promise.all([
      this.#details.load([...shown, ...others], readKeys, DETAILS_LIMIT),
      this.#resources.load([...shown, ...hosts], readKeys, ALL_RESOURCES),
    ]);
    return {
      hosts: hosts.map((host) => ({ host, details: details.of(host), resources: resources.of(host) })),
      ignored: [...ignored, ...details.ignored, ...resources.ignored],
      rollouts: listRollouts(await withPrivateTexts(entries, readKeys)),
    };
  }
}

const readKeys: ReadKeys = async (keys) => {
  const ranges = await readRanges(keys.map((key) => ({ key: encodeUtf8(key), end: '' }))).catch(
    (error: unknown) => {
      if (hasCode(error, 'permission_denied') && keys[0]?.startsWith(PRIVATE_DIRECTORY)) return [];
      throw error;
    },
  );
  return ranges.flatMap(({ pairs }) => pairs.map(toEntry));
};

function toEntry({ key, value, lease, modRevision }: KeyValue): RecordEntry {
  return { key: decodeUtf8(key) ?? '', value: decodeUtf8(value) ?? '', lease: BigInt(lease), modRevision };
}
