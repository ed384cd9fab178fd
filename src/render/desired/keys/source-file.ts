import * as v from 'valibot';
import { Mutex, messageOf, SOURCE_FILE } from '../../../lib/index.ts';
import type { Clock, Log, Timer } from '../../../lib/io/index.ts';
import { parseJson } from '../../../lib/text/index.ts';
import type { StateDirectory } from '../../disk/index.ts';
import { NO_STORE } from './known-store.ts';

/** An empty file that exists while the host is blocked, so that damage to the record doesn't end the block. */
const BLOCK_FILE = 'source.blocked';
/** A newer revision is saved after this delay, so that a burst of changes costs one write. */
const SAVE_DELAY_MS = 1_000;

/** The last `KnownStore` whose keys the host has used, the kind of its block, and `SourceGuard.acceptedAt`. */
const RecordSchema = v.object({
  origin: v.string(),
  revision: v.pipe(v.number(), v.safeInteger(), v.minValue(0)),
  restoredAt: v.optional(v.number()),
  isUsed: v.boolean(),
  block: v.optional(v.picklist(['restored', 'otherCluster', 'lostRevision'])),
  acceptedAt: v.number(),
});

export type SourceRecord = Readonly<v.InferOutput<typeof RecordSchema>>;

const NO_RECORD: SourceRecord = { ...NO_STORE, acceptedAt: 0 };
const SAVED_AT_ONCE = ['origin', 'restoredAt', 'isUsed', 'block', 'acceptedAt'] as const;

export interface SourceFileDeps {
  readonly directory: Pick<StateDirectory, 'readText' | 'saveText' | 'remove'>;
  readonly clock: Clock;
  readonly log: Log;
}

/** Keeps a {@link SourceRecord} in the state directory. */
export class SourceFile {
  readonly #deps: SourceFileDeps;
  readonly #saving = new Mutex();
  #record = NO_RECORD;
  #saved = NO_RECORD;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(deps: SourceFileDeps) {
    this.#deps = deps;
  }

  async load(): Promise<SourceRecord> {
    const { directory, log } = this.#deps;
    const text = await directory.readText(SOURCE_FILE).catch(() => '');
    if (text === undefined) return NO_RECORD;
    const parsed = v.safeParse(RecordSchema, parseJson(text));
    if (parsed.success) this.#saved = parsed.output;
    else {
      log.warn(
        {},
        `${SOURCE_FILE} in the state directory can't be read: a restore of the store may go unnoticed`,
      );
      const wasBlocked = (await directory.readText(BLOCK_FILE).catch(() => undefined)) !== undefined;
      if (wasBlocked) this.#saved = { ...NO_RECORD, block: 'lostRevision' };
    }
    return this.#saved;
  }

  /** Saves in the background. A newer revision alone is worth a write only if files or hooks have got keys with it. */
  update(record: SourceRecord, hasNewKeys: boolean): void {
    const saved = this.#saved;
    this.#record = record;
    if (record.revision < saved.revision || SAVED_AT_ONCE.some((field) => record[field] !== saved[field]))
      this.#saveOrWarn();
    else if (hasNewKeys && record.isUsed && record.revision > saved.revision && !this.#isClosed)
      this.#timer ??= this.#deps.clock.schedule(SAVE_DELAY_MS, () => this.#saveOrWarn());
  }

  save(record: SourceRecord): Promise<void> {
    const { directory } = this.#deps;
    this.#saved = record;
    this.#timer?.cancel();
    this.#timer = undefined;
    return this.#saving.run(async () => {
      if (record.block === undefined) await directory.remove(BLOCK_FILE);
      await directory.saveText(SOURCE_FILE, `${JSON.stringify(record)}\n`);
      if (record.block !== undefined) await directory.saveText(BLOCK_FILE, '');
    });
  }

  /** Resolves when everything has been saved. Never rejects. */
  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#timer !== undefined) this.#saveOrWarn();
    await this.#saving.idle();
  }

  #saveOrWarn(): void {
    this.save(this.#record).catch((error) => {
      const message = `${SOURCE_FILE} can't be saved, so a restore of the store may go unnoticed: ${messageOf(error)}`;
      this.#deps.log.warn({}, message);
    });
  }
}
