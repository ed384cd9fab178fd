import { ConfetdError, deferAsync, isSameHistory, messageOf } from '../../../lib/index.ts';
import { type Disk, type Log, readFile, writeFile } from '../../../lib/io/index.ts';
import { ConfState } from '../../../proto/generated/raft.ts';
import { type Backend, CONF_STATE_ROW, readApplied, type Write } from '../../mvcc/index.ts';

/** Rows of table `meta` that aren't replicated. In a received snapshot they are the sender's, and must be replaced. */
export const LOCAL_META_ROWS = ['identity', 'boot', 'instances'] as const;

const INITIAL_NAME = 'db';
/** Contains the live state's name and a newline. Doesn't exist until the first snapshot is installed. */
const CURRENT = 'CURRENT';
const CURRENT_TMP = 'CURRENT.tmp';
const STAGING_NAME = 'db.tmp';
const STATE_NAME = /^db(-[0-9a-f]{16})?$/;
/** Temporary files that this class, or a copy of the backend, may have left behind. */
const LEFTOVER = /^((db(-[0-9a-f]{16})?|db\.tmp)(\.copy-\d+(\.snapshot)?)?|CURRENT\.tmp)$/;

export interface OpenBackendOptions {
  /** Called if the state later can't be used. */
  readonly onFailure?: (error: Error) => void;
  /** Whether `importBackend` has just verified this state, so that it needn't be verified again. */
  readonly isVerified?: boolean;
}

export interface StateDirectoryDeps {
  readonly disk: Disk;
  readonly log: Log;
  /** Opens the state at a path; creates it if it doesn't exist. */
  openBackend(path: string, options?: OpenBackendOptions): Promise<Backend>;
  /** Writes a copy into a new directory, durably, verifies it and opens it. Throws if the copy is incomplete. */
  importBackend(path: string, chunks: AsyncIterable<Buffer>): Promise<Backend>;
  /** Removes the state at a path, if there is one. It must be closed. */
  removeBackend(path: string): Promise<void>;
}

/**
 * A state received from another member. It is durable but not in use yet. The fields are read from the state itself.
 */
export interface StagedSnapshot {
  readonly index: number;
  readonly term: number;
  readonly confState: ConfState;
  readonly name: string;
}

/**
 * The directory `member/snap`, which contains the database that is in use (the live state) and, temporarily, the one
 * that replaces it. Installing a snapshot takes three steps, each durable before the next begins:
 *
 * 1. {@link stage} writes the received state under its own name, `db-<index>`;
 * 2. the caller appends a snapshot record to the WAL, which commits the installation;
 * 3. {@link install} copies this member's unreplicated rows into the state, and names it in `CURRENT`.
 *
 * After a crash, {@link recover} completes a committed installation and removes everything else.
 */
export class StateDirectory {
  readonly #directory: string;
  readonly #deps: StateDirectoryDeps;
  #live: string;
  #backend: Backend;
  #staged: StagedSnapshot | undefined;
  /** Whether the WAL may refer to the staged state, in which case nothing else may replace it. */
  #accepted = false;
  /** The state that an installation has replaced; its files stay until its backend is closed. */
  #previous: string | undefined;
  #staging = false;
  /** Set until the previous state's files are removed, because their name is used again. */
  #defragmenting = false;
  #isUncertain = false;

  private constructor(directory: string, deps: StateDirectoryDeps, live: string, backend: Backend) {
    this.#directory = directory;
    this.#deps = deps;
    this.#live = live;
    this.#backend = backend;
  }

  /**
   * Opens the live state. {@link recover} must follow.
   *
   * @throws `data_dir` if there is no live state.
   */
  static async open(directory: string, deps: StateDirectoryDeps): Promise<StateDirectory> {
    // A crash may have come between the rename of `CURRENT` and the fsync of its directory. Make the rename durable
    // before relying on it.
    await deps.disk.syncDirectory(directory);
    const live = await readCurrent(directory, deps.disk);
    if (!(await deps.disk.exists(`${directory}/${live}`))) {
      throw new ConfetdError(
        'data_dir',
        `the state ${directory}/${live} is missing: restore the whole data directory from one backup, or give --data-dir another directory`,
      );
    }
    return new StateDirectory(directory, deps, live, await deps.openBackend(`${directory}/${live}`));
  }

  /** Whether `CURRENT` may name a state other than the live one. The member must then halt; its next start recovers. */
  get isUncertain(): boolean {
    return this.#isUncertain;
  }

  /** The live state. */
  get backend(): Backend {
    return this.#backend;
  }

  /**
   * Receives a state and stages it, replacing an earlier staged one. A failure leaves nothing behind.
   *
   * @throws `unavailable` if the earlier one is already accepted, if the new state isn't newer than the live one, or
   * while another is being received; `data_loss` if the copy is incomplete.
   */
  async stage(chunks: AsyncIterable<Buffer>): Promise<StagedSnapshot> {
    this.#rejectIfInstalling();
    if (this.#staging || this.#defragmenting)
      throw new ConfetdError('unavailable', 'another snapshot is being received, or the state defragmented');
    this.#staging = true;
    const { disk } = this.#deps;
    const stagingPath = this.#path(STAGING_NAME);
    try {
      await this.#deps.removeBackend(stagingPath);
      const staged = await this.#receive(stagingPath, chunks);
      this.#rejectIfInstalling();
      const older = this.#staged;
      this.#staged = undefined;
      if (older !== undefined) await this.#deps.removeBackend(this.#path(older.name));
      await disk.rename(stagingPath, this.#path(staged.name));
      await disk.syncDirectory(this.#directory);
      this.#staged = staged;
      return staged;
    } catch (error) {
      await this.#discard(STAGING_NAME);
      throw error;
    } finally {
      this.#staging = false;
    }
  }

  /**
   * Must be called before the log's snapshot record is written: from then on the staged state can only be installed.
   */
  accept(staged: StagedSnapshot): void {
    if (this.#staged !== staged)
      throw new ConfetdError('internal', 'the snapshot to install is not the one that was staged');
    this.#accepted = true;
  }

  /** Removes a staged state that raft didn't need. */
  async drop(staged: StagedSnapshot): Promise<void> {
    if (this.#staged !== staged || this.#accepted) return;
    this.#staged = undefined;
    await this.#discard(staged.name);
  }

  /**
   * Makes the staged state the live one and opens it; the log's snapshot record must be durable. The previous state's
   * files stay until {@link removePrevious}. If this fails, the member must halt, and its next start completes the
   * installation.
   */
  async install(staged: StagedSnapshot): Promise<Backend> {
    this.accept(staged);
    const backend = await this.#replaceLive(staged.name);
    this.#staged = undefined;
    this.#accepted = false;
    return backend;
  }

  /**
   * Replaces the live state by a compact copy of itself and opens that. Nothing may be written meanwhile. The previous
   * state's files stay until {@link removePrevious}, and it remains the live state after a crash until the last step.
   *
   * @throws `unavailable` while a snapshot is being received or installed.
   */
  async defragment(): Promise<Backend> {
    // Another attempt would remove the copy that `CURRENT` may name.
    if (this.#isUncertain)
      throw new ConfetdError('disk', `can't write ${this.#path(CURRENT)}: check the disk`);
    if (this.#staging || this.#accepted || (this.#staged ?? this.#previous) !== undefined) {
      throw new ConfetdError(
        'unavailable',
        'the state is being replaced by a snapshot of another member; try again later',
      );
    }
    this.#defragmenting = true;
    const { disk } = this.#deps;
    const stagingPath = this.#path(STAGING_NAME);
    try {
      const { index } = readApplied(this.#backend);
      // The index may be the same as last time, so two names are used alternately.
      const name = this.#live === INITIAL_NAME ? stateName(index) : INITIAL_NAME;
      await this.#deps.removeBackend(stagingPath);
      await this.#deps.removeBackend(this.#path(name));
      await this.#copyTo(stagingPath, index);
      await disk.rename(stagingPath, this.#path(name));
      await disk.syncDirectory(this.#directory);
      return await this.#replaceLive(name);
    } catch (error) {
      await this.#discard(STAGING_NAME);
      this.#defragmenting = false;
      throw error;
    }
  }

  /** Writes a compact copy of the live state, durably. */
  async #copyTo(path: string, index: number): Promise<void> {
    const copy = await this.#backend.copy();
    await using _ = deferAsync(() => copy.close());
    const backend = await this.#deps.importBackend(path, copy.chunks());
    const copied = readApplied(backend).index;
    await backend.close();
    if (copied !== index)
      throw new ConfetdError('internal', `the copy holds entry ${copied}, and the state ${index}`);
  }

  /** Removes the previous state's files. Its backend must be closed. */
  async removePrevious(): Promise<void> {
    const previous = this.#previous;
    if (previous === undefined) return;
    await this.#discard(previous);
    if (this.#previous === previous) this.#previous = undefined;
    this.#defragmenting = false;
  }

  /**
   * Brings the directory in line with the log, given the index of the log's newest snapshot record (undefined if there
   * is none). Must be called before anything uses {@link backend}, which it may replace.
   *
   * @throws `data_dir` if the log continues from a snapshot that is missing.
   */
  async recover(snapshotIndex: number | undefined): Promise<Backend> {
    const { disk } = this.#deps;
    const { index } = readApplied(this.#backend);
    if (snapshotIndex !== undefined && snapshotIndex > index) {
      const name = stateName(snapshotIndex);
      if (!(await disk.exists(this.#path(name)))) {
        throw new ConfetdError(
          'data_dir',
          `the log continues from a snapshot at entry ${snapshotIndex}, but ${this.#path(this.#live)} holds entry ${index} and there is no ${name} beside it: restore the whole data directory from one backup, or give --data-dir another directory`,
        );
      }
      const previous = this.#backend;
      // The state has been on the disk for an unknown time since its verification.
      this.#backend = await this.#switchTo(name, { isVerified: false });
      this.#live = name;
      await previous.close();
      this.#deps.log.info({ index: snapshotIndex }, 'finished installing a snapshot');
    }
    for (const name of await disk.list(this.#directory)) {
      if (LEFTOVER.test(name) && name !== this.#live) await this.#discard(name);
    }
    return this.#backend;
  }

  async #receive(stagingPath: string, chunks: AsyncIterable<Buffer>): Promise<StagedSnapshot> {
    const backend = await this.#deps.importBackend(stagingPath, chunks);
    let staged: StagedSnapshot;
    try {
      staged = readMetadata(backend);
    } finally {
      // A database's directory must not be renamed while it is open.
      await backend.close();
    }
    const { index } = staged;
    const live = readApplied(this.#backend);
    if (index <= live.index) {
      throw new ConfetdError(
        'unavailable',
        isSameHistory(staged.term, live.term)
          ? `the snapshot ends at entry ${index}, but the state here holds ${live.index}`
          : 'the members were restored from different data: stop all of them, and restore each from the same snapshot, or from the same copy of a database',
      );
    }
    return staged;
  }

  async #replaceLive(name: string): Promise<Backend> {
    this.#backend = await this.#switchTo(name, { isVerified: true });
    this.#previous = this.#live;
    this.#live = name;
    return this.#backend;
  }

  /** Can be repeated after a crash at any point: the previous state stays live until the last step. */
  async #switchTo(name: string, options: OpenBackendOptions): Promise<Backend> {
    const { disk } = this.#deps;
    const backend = await this.#deps.openBackend(this.#path(name), options);
    try {
      await backend.write(
        LOCAL_META_ROWS.map((key): Write => ({ table: 'meta', key, value: this.#backend.get('meta', key) })),
      );
      const stagingPath = this.#path(CURRENT_TMP);
      await disk.remove(stagingPath);
      await writeFile(disk, stagingPath, [Buffer.from(`${name}\n`)]);
      this.#isUncertain = true;
      await disk.rename(stagingPath, this.#path(CURRENT));
      await disk.syncDirectory(this.#directory);
      this.#isUncertain = false;
      return backend;
    } catch (error) {
      await backend.close();
      throw error;
    }
  }

  #rejectIfInstalling(): void {
    if (this.#accepted) throw new ConfetdError('unavailable', 'a snapshot is being installed');
  }

  /** If removing fails, the next start removes the state. */
  async #discard(name: string): Promise<void> {
    try {
      await this.#deps.removeBackend(this.#path(name));
    } catch (error) {
      this.#deps.log.warn(
        { path: this.#path(name) },
        `could not remove an unused state: ${messageOf(error)}`,
      );
    }
  }

  #path(name: string): string {
    return `${this.#directory}/${name}`;
  }
}

function stateName(index: number): string {
  return `${INITIAL_NAME}-${index.toString(16).padStart(16, '0')}`;
}

/** Reads the metadata of a state from its rows. */
function readMetadata(backend: Backend): StagedSnapshot {
  const row = backend.get('meta', CONF_STATE_ROW);
  if (row === undefined) {
    throw new ConfetdError('data_loss', 'the snapshot holds no configuration; send it again');
  }
  try {
    const { index, term } = readApplied(backend);
    return { name: stateName(index), index, term, confState: ConfState.decode(row) };
  } catch (error) {
    if (error instanceof ConfetdError) throw error;
    throw new ConfetdError(
      'data_loss',
      `the snapshot's metadata can't be read: ${messageOf(error)}; send it again`,
      { cause: error },
    );
  }
}

/** The name of the live state in a directory `snap`. */
export async function readCurrent(directory: string, disk: Disk): Promise<string> {
  const path = `${directory}/${CURRENT}`;
  if (!(await disk.exists(path))) return INITIAL_NAME;
  const name = (await readFile(disk, path)).toString('latin1').replace(/\n$/, '');
  if (STATE_NAME.test(name)) return name;
  throw new ConfetdError(
    'data_dir',
    `${path} should name the live state (db, or db- and 16 hexadecimal digits) and doesn't: restore the whole data directory from one backup, or give --data-dir another directory`,
  );
}
