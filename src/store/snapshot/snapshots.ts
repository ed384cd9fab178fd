import { createHash } from 'node:crypto';
import { ConfetdError, codeOf, messageOf } from '../../lib/index.ts';
import { type Clock, type Disk, fileSize, type Log, sleep } from '../../lib/io/index.ts';
import { type BackendCopy, removeDatabase } from '../mvcc/index.ts';

/** Maximum number of concurrent snapshots: each needs up to twice the size of the state. */
const MAX_SNAPSHOTS = 2;
const DIGEST_BYTES = 32;
const FILE = 'snapshot.db';
/** Pause between the steps of removing a file, so that the log's syncs on the same disk aren't delayed. */
const REMOVAL_PAUSE_MS = 40;

/** The paths of a copy of the state, of the snapshot to create and of temporary files. */
export interface ExportTask {
  readonly state: string;
  readonly directory: string;
  readonly file: string;
}

export interface SnapshotsDeps {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
  copyState(): Promise<BackendCopy>;
  /** Writes the copy as an etcd database, and resolves with its revision. Rejects soon after the signal is aborted. */
  export(task: ExportTask, signal: AbortSignal): Promise<number>;
}

/** A snapshot file in the format that etcd's clients expect, ready to be sent. */
export interface StateSnapshot {
  readonly bytes: number;
  readonly revision: number;
  /** Can be read only once. A chunk is overwritten when the next one is requested. */
  chunks(): AsyncIterable<Buffer>;
  /** Must be called however reading ended. Files are removed in the background. */
  close(): void;
}

/**
 * Creates snapshots of the running member: a copy of its state, converted to etcd's format and followed by its SHA-256.
 */
export class Snapshots {
  readonly #deps: SnapshotsDeps;
  readonly #closing = new AbortController();
  readonly #removing = new Set<Promise<void>>();
  readonly #exporting = new Set<Promise<unknown>>();
  #openCount = 0;

  constructor(deps: SnapshotsDeps) {
    this.#deps = deps;
  }

  /**
   * Creates a snapshot.
   *
   * @throws `resource_exhausted` if too many are in progress, `cancelled` soon after the signal is aborted, and `disk`
   * if the file can't be written.
   */
  async open(signal: AbortSignal): Promise<StateSnapshot> {
    if (this.#openCount >= MAX_SNAPSHOTS) {
      throw new ConfetdError(
        'resource_exhausted',
        `confetd: ${MAX_SNAPSHOTS} snapshots are already in progress; try again when one of them has finished`,
      );
    }
    this.#openCount++;
    try {
      const creating = this.#create(AbortSignal.any([signal, this.#closing.signal]));
      this.#exporting.add(creating);
      return await creating.finally(() => this.#exporting.delete(creating));
    } catch (error) {
      this.#openCount--;
      throw error;
    }
  }

  /** Cancels snapshots in progress; resolves when all their files have been removed. */
  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.allSettled(this.#exporting);
    await Promise.all(this.#removing);
  }

  async #create(signal: AbortSignal): Promise<StateSnapshot> {
    const { disk } = this.#deps;
    const copy = await this.#deps.copyState();
    const { directory } = copy;
    if (directory === undefined)
      throw new ConfetdError('unimplemented', 'confetd: this state is not stored on disk');
    const target = `${directory}.snapshot`;
    const file = `${target}/${FILE}`;
    try {
      signal.throwIfAborted();
      await disk.remove(target);
      await disk.makeDirectory(target);
      const revision = await this.#deps.export({ state: directory, directory: target, file }, signal);
      signal.throwIfAborted();
      const bytes = (await fileSize(disk, file)) + DIGEST_BYTES;
      let isOpen = true;
      return {
        bytes,
        revision,
        chunks: () => withDigest(disk.stream(file)),
        close: () => {
          if (!isOpen) return;
          isOpen = false;
          this.#openCount--;
          this.#remove(target);
        },
      };
    } catch (error) {
      this.#remove(target);
      if (signal.aborted) throw new ConfetdError('cancelled', 'confetd: the snapshot was cancelled');
      if (codeOf(error) !== undefined) throw error;
      throw new ConfetdError(
        'disk',
        `can't write a snapshot to ${file}: ${messageOf(error)}; a snapshot needs about as much disk space as the state`,
        { cause: error },
      );
    } finally {
      this.#inBackground(copy.close(this.#pause));
    }
  }

  readonly #pause = (ms: number): Promise<void> => sleep(this.#deps.clock, ms, this.#closing.signal);

  #remove(directory: string): void {
    const { disk } = this.#deps;
    this.#inBackground(removeDatabase(disk, directory, FILE, () => this.#pause(REMOVAL_PAUSE_MS)));
  }

  #inBackground(removal: Promise<void>): void {
    const removed = removal
      .catch((error: unknown) => {
        this.#deps.log.warn(
          {},
          `could not remove a snapshot's temporary files; they are removed at the next start: ${messageOf(error)}`,
        );
      })
      .finally(() => this.#removing.delete(removed));
    this.#removing.add(removed);
  }
}

async function* withDigest(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer, void, undefined> {
  const hash = createHash('sha256');
  for await (const chunk of chunks) {
    hash.update(chunk);
    yield chunk;
  }
  yield hash.digest();
}
