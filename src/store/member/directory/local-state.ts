import { ConfetdError, Mutex, messageOf, refuseNewerFormat, versionOf } from '../../../lib/index.ts';
import { type Disk, readFile, writeFile } from '../../../lib/io/index.ts';
import { parseJson } from '../../../lib/text/index.ts';
import { formatId } from '../../cluster/index.ts';
import type { DiskReserve } from './disk-reserve.ts';

const FORMAT = 1;
/** Far more than a cluster ever has members. Beyond this limit, peers that aren't members are evicted. */
const MAX_KNOWN_PEERS = 1_000;

/** The store's newest revision at a given running time of the member. */
export interface RevisionMark {
  /** How long the member had been running, in milliseconds, summed over all its processes. */
  readonly atMs: number;
  readonly revision: number;
}

/** Identifies one run of a peer: its data directory, and which start of that directory it is. */
export interface Incarnation {
  /** A random ID, chosen when the data directory was created. */
  readonly directoryId: bigint;
  /** Number of starts of that directory. */
  readonly boot: number;
  /** A random ID, chosen at that start. */
  readonly bootId: bigint;
  /** `Hello.logVersion`; undefined in a record that confetd 0.1.0 has written. */
  readonly logVersion?: number | undefined;
}

interface StoredLocalState {
  readonly caughtUp: boolean;
  /** Member ID → its newest {@link Incarnation}. `instance` is the directory ID. All IDs are in hex. */
  readonly peers: Readonly<
    Record<
      string,
      Pick<Incarnation, 'boot' | 'logVersion'> & { readonly instance: string; readonly bootId: string }
    >
  >;
  readonly revisionMarks: readonly RevisionMark[];
}

type Reserve = Pick<DiskReserve, 'use'>;

/** Decides which known peers may be evicted. */
export interface MembershipLookup {
  isRemoved(id: bigint): boolean;
  isMember(id: bigint): boolean;
}

/**
 * State that a member keeps for itself and that isn't replicated: `member/local.json`. It belongs to the data
 * directory, so a snapshot from another member doesn't overwrite it.
 */
export class LocalState {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #reserve: Reserve;
  readonly #peers: Map<bigint, Incarnation>;
  /** Member ID → the write, still in progress, that records its newest incarnation. */
  readonly #pending = new Map<bigint, Promise<void>>();
  #caughtUp: boolean;
  #revisionMarks: readonly RevisionMark[];
  readonly #saveMutex = new Mutex();

  private constructor(
    disk: Disk,
    directory: string,
    reserve: Reserve,
    { caughtUp, peers, revisionMarks }: StoredLocalState,
  ) {
    this.#reserve = reserve;
    this.#disk = disk;
    this.#directory = directory;
    this.#caughtUp = caughtUp;
    this.#revisionMarks = revisionMarks;
    this.#peers = new Map(
      Object.entries(peers).map(([id, { instance, boot, bootId, logVersion }]) => [
        parseId(id),
        { directoryId: parseId(instance), boot, bootId: parseId(bootId), logVersion },
      ]),
    );
  }

  /**
   * Reads the file in `directory`, if it exists.
   *
   * @throws `data_dir` if the file is corrupt, or of a newer release.
   */
  static async open(disk: Disk, directory: string, reserve: Reserve): Promise<LocalState> {
    const path = `${directory}/local.json`;
    // A crash may have come between the rename of the file and the fsync of its directory. Make the rename durable
    // before relying on the contents.
    await disk.syncDirectory(directory);
    if (!(await disk.exists(path)))
      return new LocalState(disk, directory, reserve, { caughtUp: false, peers: {}, revisionMarks: [] });
    const text = (await readFile(disk, path)).toString();
    refuseNewerFormat(path, versionOf(parseJson(text)), FORMAT);
    try {
      return new LocalState(disk, directory, reserve, JSON.parse(text) as StoredLocalState);
    } catch (error) {
      throw new ConfetdError(
        'data_dir',
        `${path} is damaged (${messageOf(error)}): restore the whole data directory, or remove this member from the cluster and add it again with an empty one`,
        { cause: error },
      );
    }
  }

  /**
   * Whether the member has caught up with its cluster at least once, so that templates may be rendered from its keys.
   */
  get caughtUp(): boolean {
    return this.#caughtUp;
  }

  setCaughtUp(): Promise<void> {
    if (this.#caughtUp) return Promise.resolve();
    this.#caughtUp = true;
    return this.#save();
  }

  /** Samples of the store's revision over time, from which periodic compaction knows the age of revisions. */
  get revisionMarks(): readonly RevisionMark[] {
    return this.#revisionMarks;
  }

  setRevisionMarks(marks: readonly RevisionMark[]): Promise<void> {
    this.#revisionMarks = marks;
    return this.#save();
  }

  knownPeer(id: bigint): Incarnation | undefined {
    return this.#peers.get(id);
  }

  /** The directory IDs of all known peers, in the order in which they were first seen. */
  knownDirectoryIds(): bigint[] {
    return [...this.#peers.values()].map(({ directoryId }) => directoryId);
  }

  /**
   * Records a peer's incarnation; resolves once the record is durable. Rejects if the disk fails, and the previous
   * record then stays valid.
   */
  async recordPeer(id: bigint, incarnation: Incarnation, membership: MembershipLookup): Promise<void> {
    const previous = this.#peers.get(id);
    if (previous !== undefined && isSameIncarnation(previous, incarnation)) return this.#pending.get(id);
    if (previous === undefined && this.#peers.size >= MAX_KNOWN_PEERS) this.#evict(membership);
    this.#peers.set(id, incarnation);
    const saved = this.#save();
    this.#pending.set(id, saved);
    try {
      await saved;
    } catch (error) {
      if (this.#peers.get(id) === incarnation) {
        if (previous === undefined) this.#peers.delete(id);
        else this.#peers.set(id, previous);
      }
      throw error;
    } finally {
      if (this.#pending.get(id) === saved) this.#pending.delete(id);
    }
  }

  /**
   * Members are never evicted, because one that restarts with an empty directory must be rejected. Removed members can
   * be evicted, because they are rejected anyway. If there are none, the oldest peer that isn't a member is evicted.
   */
  #evict(membership: MembershipLookup): void {
    const known = [...this.#peers.keys()];
    const removed = known.filter((id) => membership.isRemoved(id));
    const evicted = removed.length > 0 ? removed : known.filter((id) => !membership.isMember(id)).slice(0, 1);
    for (const id of evicted) this.#peers.delete(id);
  }

  #save(): Promise<void> {
    return this.#saveMutex.run(async () => {
      const stored: StoredLocalState = {
        caughtUp: this.#caughtUp,
        peers: Object.fromEntries(
          [...this.#peers].map(([id, { directoryId, boot, bootId, logVersion }]) => [
            formatId(id),
            { instance: formatId(directoryId), boot, bootId: formatId(bootId), logVersion },
          ]),
        ),
        revisionMarks: this.#revisionMarks,
      };
      const temporary = `${this.#directory}/local.json.tmp`;
      await this.#reserve.use(async () => {
        await this.#disk.remove(temporary);
        await writeFile(this.#disk, temporary, [Buffer.from(`${JSON.stringify(stored)}\n`)]);
        await this.#disk.rename(temporary, `${this.#directory}/local.json`);
      });
      await this.#disk.syncDirectory(this.#directory);
    });
  }
}

function isSameIncarnation(a: Incarnation, b: Incarnation): boolean {
  return (
    a.directoryId === b.directoryId &&
    a.boot === b.boot &&
    a.bootId === b.bootId &&
    a.logVersion === b.logVersion
  );
}

function parseId(hex: string): bigint {
  return BigInt(`0x${hex}`);
}
