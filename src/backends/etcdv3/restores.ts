import * as v from 'valibot';
import { codeOf, Mutex, messageOf, type StateFileName } from '../../lib/index.ts';
import type { Clock, Timer } from '../../lib/io/index.ts';
import { parseJson } from '../../lib/text/index.ts';
import type { RestoreDeps, Snapshot, SourcePosition, Subtree } from '../source.ts';
import { canBecome, type Fingerprint, fingerprintOf, isSameKeys } from './fingerprint.ts';

const FILE_NAME: StateFileName = 'fingerprints.json';
const SAVE_DELAY_MS = 1_000;
const MAX_OBSERVATIONS = 256;
/** Longer than a shutdown, which also closes the subscriptions, but must leave their observations to the next process. */
const FORGET_DELAY_MS = 600_000;

const FileSchema = v.object({
  restoredAt: v.number(),
  observations: v.array(
    v.object({
      subtrees: v.array(v.string()),
      origin: v.string(),
      revision: v.pipe(v.number(), v.safeInteger(), v.minValue(1)),
      count: v.number(),
      digest: v.number(),
      recent: v.array(v.object({ key: v.string(), modRevision: v.number() })),
    }),
  ),
});

/** What some subtrees have contained at a position. */
interface Observation extends SourcePosition, Readonly<Fingerprint> {
  readonly subtrees: readonly Subtree[];
}

interface Reader {
  readonly id: string;
  forgetTimer?: Timer;
}

export interface RestoreDetectorDeps extends RestoreDeps {
  readonly clock: Clock;
  /** Reads the keys at a position, or the newest ones if the history doesn't contain it. */
  readonly read: (subtrees: readonly Subtree[], at: SourcePosition, signal: AbortSignal) => Promise<Snapshot>;
}

/**
 * Notices that etcd was restored from a backup. A restored etcd keeps its cluster ID and soon passes its old revision,
 * so the only evidence is that its keys contradict those that this host has seen.
 *
 * Observations are saved with a delay, so a restore can be missed if the daemon was killed within a second of the lost
 * changes.
 */
export class RestoreDetector {
  readonly #deps: RestoreDetectorDeps;
  readonly #checking = new Mutex();
  readonly #saving = new Mutex();
  /** By their subtrees, the most recently recorded last. */
  readonly #observations = new Map<string, Observation>();
  /** The observations of the previous process that have yet to be checked; undefined until the file has been read. */
  #inherited: readonly Observation[] | undefined;
  /** The subscriptions. A closed one stays until its timer fires. */
  readonly #readers = new Set<Reader>();
  #isClosed = false;
  #restoredAt = 0;
  #saveTimer: Timer | undefined;
  /** The text of the file, as it was read or last written. */
  #saved: string | undefined;
  /** Each is called when a restore has been noticed. */
  readonly listeners = new Set<() => void>();

  constructor(deps: RestoreDetectorDeps) {
    this.#deps = deps;
  }

  /** See `SourcePosition.restoredAt`. */
  get restoredAt(): number {
    return this.#restoredAt;
  }

  /** Compares the store with what was seen before a snapshot, and records the snapshot. Rejects if a read fails. */
  check(subtrees: readonly Subtree[], snapshot: Snapshot, signal: AbortSignal) {
    return this.#checking.run(async () => {
      this.#inherited ??= await this.#load();
      const fingerprint = await fingerprintOf(snapshot.pairs, this.#deps.clock);
      for (const seen of [...this.#inherited, this.#observations.get(idOf(subtrees))]) {
        if (seen?.origin !== snapshot.origin) continue;
        if (idOf(seen.subtrees) === idOf(subtrees) && isSameKeys(seen, fingerprint)) continue;
        if (await this.#isConsistent(seen, signal)) continue;
        await this.#onRestore(seen);
        break;
      }
      this.#inherited = [];
      const restoredAt = this.#restoredAt;
      this.record(subtrees, { ...snapshot, restoredAt }, fingerprint);
      return { restoredAt, fingerprint };
    });
  }

  /** Remembers the keys of a position, unless the position is from before a restore. */
  record(
    subtrees: readonly Subtree[],
    { origin, revision, restoredAt }: SourcePosition,
    fingerprint: Fingerprint,
  ): void {
    const id = idOf(subtrees);
    const last = this.#observations.get(id);
    if (restoredAt !== this.#restoredAt || (last?.origin === origin && last.revision === revision)) return;
    this.#observations.delete(id);
    this.#observations.set(id, { subtrees, origin, revision, ...fingerprint });
    const [oldest = ''] = this.#observations.keys();
    if (this.#observations.size > MAX_OBSERVATIONS) this.#observations.delete(oldest);
    this.#saveTimer ??= this.#deps.clock.schedule(SAVE_DELAY_MS, () => void this.#save());
  }

  /**
   * Registers a subscription, which must call the result at its end. The observation of subtrees that nobody reads is
   * dropped, because only the next process would check it, and might then report a restore of long ago.
   */
  retain(subtrees: readonly Subtree[]): () => void {
    const reader: Reader = { id: idOf(subtrees) };
    this.#readers.add(reader);
    return () => {
      if (this.#isClosed) return;
      reader.forgetTimer = this.#deps.clock.schedule(FORGET_DELAY_MS, () => {
        this.#readers.delete(reader);
        const isRead = [...this.#readers].some(({ id }) => id === reader.id);
        if (!isRead && this.#observations.delete(reader.id)) void this.#save();
      });
    };
  }

  /** Resolves when everything that was recorded has been saved. Never rejects. */
  close(): Promise<void> {
    this.#isClosed = true;
    for (const { forgetTimer } of this.#readers) forgetTimer?.cancel();
    return this.#saveTimer === undefined ? this.#saving.run(() => Promise.resolve()) : this.#save();
  }

  async #isConsistent(seen: Observation, signal: AbortSignal): Promise<boolean> {
    const { read, clock } = this.#deps;
    try {
      const { origin, revision, pairs } = await read(seen.subtrees, seen, signal);
      // Files and hooks recognize another cluster by its origin.
      if (origin !== seen.origin) return true;
      if (revision > seen.revision) return await canBecome(seen, seen.revision, pairs, clock);
      return isSameKeys(seen, await fingerprintOf(pairs, clock));
    } catch (error) {
      // The previous process may have read other keys, as another user.
      if (codeOf(error) === 'permission_denied') return true;
      throw error;
    }
  }

  async #onRestore({ revision }: Observation): Promise<void> {
    const { clock, log } = this.#deps;
    log.warn(
      { revision },
      'the store was restored or has lost data: its keys contradict those that this host has seen',
    );
    // Unlike a counter, a time keeps growing if the file is lost.
    this.#restoredAt = Math.max(Math.floor(clock.wallMs()), this.#restoredAt + 1);
    this.#observations.clear();
    await this.#save();
    for (const listener of this.listeners) listener();
  }

  async #load(): Promise<readonly Observation[]> {
    const { stateFiles, log } = this.#deps;
    const text = await stateFiles.readText(FILE_NAME).catch(() => '');
    if (text === undefined) return [];
    const parsed = v.safeParse(FileSchema, parseJson(text));
    if (!parsed.success) {
      log.warn(
        {},
        `${FILE_NAME} in the state directory can't be read: a restore of the store may go unnoticed`,
      );
      return [];
    }
    this.#saved = text;
    this.#restoredAt = parsed.output.restoredAt;
    return parsed.output.observations;
  }

  #save(): Promise<void> {
    const { stateFiles, log } = this.#deps;
    this.#saveTimer?.cancel();
    this.#saveTimer = undefined;
    return this.#saving.run(async () => {
      const state = { restoredAt: this.#restoredAt, observations: [...this.#observations.values()] };
      const text = `${JSON.stringify(state)}\n`;
      if (text === this.#saved) return;
      try {
        await stateFiles.saveText(FILE_NAME, text);
        this.#saved = text;
      } catch (error) {
        log.warn(
          {},
          `${FILE_NAME} can't be saved, so a restore of the store may go unnoticed: ${messageOf(error)}`,
        );
      }
    });
  }
}

function idOf(subtrees: readonly Subtree[]): string {
  return JSON.stringify(subtrees);
}
