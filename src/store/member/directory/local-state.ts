import { ConfetdError, messageOf } from '../../../lib/index.js';
import { type Disk, readFile, writeFile } from '../../../lib/io/index.js';
import { formatId } from '../../cluster/index.js';

/** Far more than there ever are members. Beyond this limit, peers that aren't members are forgotten. */
const MAX_MET = 1_000;

/** The store's newest revision at a given running time of the member. */
export interface RevisionMark {
  /** How long the member had been running, in milliseconds, summed over all its processes. */
  readonly atMs: number;
  readonly revision: number;
}

/** The data directory and start with which a member ID was last met. */
export interface Meeting {
  /** Drawn when its data directory was made. */
  readonly instance: bigint;
  /** Number of starts of that directory. */
  readonly boot: number;
  /** Drawn at that start. */
  readonly bootId: bigint;
}

interface Stored {
  readonly caughtUp: boolean;
  /** Member ID → its newest {@link Meeting}. All IDs are in hex. */
  readonly peers: Readonly<
    Record<string, { readonly instance: string; readonly boot: number; readonly bootId: string }>
  >;
  readonly revisionMarks: readonly RevisionMark[];
}

/** Tells which peers may be forgotten. */
export interface Standing {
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
  readonly #meetings: Map<bigint, Meeting>;
  /** Member ID → the write, still in progress, that records its last meeting. */
  readonly #pending = new Map<bigint, Promise<void>>();
  #caughtUp: boolean;
  #revisionMarks: readonly RevisionMark[];
  /** Resolves when the newest content is written. */
  #writing: Promise<void> = Promise.resolve();

  private constructor(disk: Disk, directory: string, { caughtUp, peers, revisionMarks }: Stored) {
    this.#disk = disk;
    this.#directory = directory;
    this.#caughtUp = caughtUp;
    this.#revisionMarks = revisionMarks;
    this.#meetings = new Map(
      Object.entries(peers).map(([id, { instance, boot, bootId }]) => [
        parseId(id),
        { instance: parseId(instance), boot, bootId: parseId(bootId) },
      ]),
    );
  }

  /** Reads the file in `directory`, which may not exist yet. Fails with `data_dir` if it isn't valid JSON. */
  static async open(disk: Disk, directory: string): Promise<LocalState> {
    const path = `${directory}/local.json`;
    // A process that was killed may have renamed the file into place without syncing the name. From here on it is
    // relied on.
    await disk.syncDirectory(directory);
    if (!(await disk.exists(path)))
      return new LocalState(disk, directory, { caughtUp: false, peers: {}, revisionMarks: [] });
    try {
      return new LocalState(disk, directory, JSON.parse((await readFile(disk, path)).toString()) as Stored);
    } catch (error) {
      throw new ConfetdError(
        'data_dir',
        `${path} is damaged (${messageOf(error)}): restore the whole data directory, or remove this member from the cluster and add it anew with an empty one`,
        { cause: error },
      );
    }
  }

  /** The member has caught up with its cluster at least once, so its state is worth rendering. */
  get caughtUp(): boolean {
    return this.#caughtUp;
  }

  setCaughtUp(): Promise<void> {
    if (this.#caughtUp) return Promise.resolve();
    this.#caughtUp = true;
    return this.#save();
  }

  /** When each of these revisions was the newest one here. */
  get revisionMarks(): readonly RevisionMark[] {
    return this.#revisionMarks;
  }

  setRevisionMarks(marks: readonly RevisionMark[]): Promise<void> {
    this.#revisionMarks = marks;
    return this.#save();
  }

  meetingWith(id: bigint): Meeting | undefined {
    return this.#meetings.get(id);
  }

  /** The instances of all peers that were met, the earliest first. */
  metInstances(): bigint[] {
    return [...this.#meetings.values()].map(({ instance }) => instance);
  }

  /**
   * Records a meeting; resolves once it is durable. Rejects if the disk fails, and the previous record then stays
   * valid.
   */
  async met(id: bigint, meeting: Meeting, standing: Standing): Promise<void> {
    const before = this.#meetings.get(id);
    if (before !== undefined && isSame(before, meeting)) return this.#pending.get(id);
    if (before === undefined && this.#meetings.size >= MAX_MET) this.#makeRoom(standing);
    this.#meetings.set(id, meeting);
    const saved = this.#save();
    this.#pending.set(id, saved);
    try {
      await saved;
    } catch (error) {
      if (this.#meetings.get(id) === meeting) {
        if (before === undefined) this.#meetings.delete(id);
        else this.#meetings.set(id, before);
      }
      throw error;
    } finally {
      if (this.#pending.get(id) === saved) this.#pending.delete(id);
    }
  }

  /**
   * Members are never forgotten, because a second start with an empty directory must be refused. Removed members can be
   * forgotten, because they are refused anyway. If there are none, the oldest peer that isn't a member is forgotten.
   */
  #makeRoom(standing: Standing): void {
    const known = [...this.#meetings.keys()];
    const removed = known.filter((id) => standing.isRemoved(id));
    const forgotten = removed.length > 0 ? removed : known.filter((id) => !standing.isMember(id)).slice(0, 1);
    for (const id of forgotten) this.#meetings.delete(id);
  }

  #save(): Promise<void> {
    const before = this.#writing.catch(() => undefined);
    this.#writing = before.then(async () => {
      const stored: Stored = {
        caughtUp: this.#caughtUp,
        peers: Object.fromEntries(
          [...this.#meetings].map(([id, { instance, boot, bootId }]) => [
            formatId(id),
            { instance: formatId(instance), boot, bootId: formatId(bootId) },
          ]),
        ),
        revisionMarks: this.#revisionMarks,
      };
      const fresh = `${this.#directory}/local.json.tmp`;
      await this.#disk.remove(fresh);
      await writeFile(this.#disk, fresh, [Buffer.from(`${JSON.stringify(stored)}\n`)]);
      await this.#disk.rename(fresh, `${this.#directory}/local.json`);
      await this.#disk.syncDirectory(this.#directory);
    });
    return this.#writing;
  }
}

function isSame(a: Meeting, b: Meeting): boolean {
  return a.instance === b.instance && a.boot === b.boot && a.bootId === b.bootId;
}

function parseId(hex: string): bigint {
  return BigInt(`0x${hex}`);
}
