import { hash } from 'node:crypto';
import * as v from 'valibot';
import { ConfetdError, messageOf, refuseNewerFormat, systemCode, versionOf } from '../../lib/index.ts';
import type { Log } from '../../lib/io/index.ts';
import { parseJson } from '../../lib/text/index.ts';
import type { Item } from '../confdir/index.ts';
import type { FileVersion } from '../model/index.ts';
import type { FileWriter, Restorable } from './file-writer.ts';
import { item, VERSION } from './record.ts';
import { nameOf, type StateDirectory } from './state-directory.ts';

const FORMAT = 4;
const EXTENSION = '.journal';

/**
 * The files that a reload group is swapping. A journal is durable before the first rename, never modified, and deleted once
 * their records are saved. So whoever finds one can finish the change or roll it back, without any keys.
 */
export interface Journal {
  /** The key of the reload group. */
  readonly group: string;
  /** Empty if the journal is damaged. */
  readonly entries: readonly JournalEntry[];
}

export interface JournalEntry extends Restorable {
  /** The applied version before the change, and after it. */
  readonly before: FileVersion | undefined;
  readonly after: FileVersion;
  readonly item: Item | undefined;
  /** See `ChangeFacts` in model/types.ts. */
  readonly digest: string;
  readonly restoreOnFailure: boolean;
}

/** A journal is a line with the SHA-256 of all that follows, a line of JSON, and the previous contents of its entries. */
const HeaderSchema = v.object({
  // Versions 2 and 3 only lack the optional fields that versions 3 and 4 of a record lack.
  version: v.picklist([2, 3, FORMAT]),
  group: v.string(),
  entries: v.array(
    v.object({
      dest: v.string(),
      path: v.string(),
      stageDir: v.optional(v.string()),
      inPlace: v.boolean(),
      found: v.string(),
      previous: v.optional(
        v.object({ mode: v.number(), uid: v.number(), gid: v.number(), bytes: v.number() }),
      ),
      copy: v.optional(v.string()),
      before: v.optional(v.object(VERSION)),
      after: v.object(VERSION),
      item,
      digest: v.string(),
      restoreOnFailure: v.boolean(),
    }),
  ),
});

/** Saves journals in the state directory, and hands out those that earlier processes have left. */
export class Journals {
  readonly #directory: StateDirectory;
  readonly #writer: Pick<FileWriter, 'release'>;
  readonly #log: Log;
  /** The journals that earlier processes have left, by file name; undefined for a damaged one. */
  readonly #left = new Map<string, Journal | undefined>();
  readonly #groupByDest = new Map<string, string>();

  constructor(directory: StateDirectory, writer: Pick<FileWriter, 'release'>, log: Log) {
    this.#writer = writer;
    this.#directory = directory;
    this.#log = log;
  }

  /** Reads the journals that earlier processes have left. Fails if one can't be read, or is of a newer release. */
  async load(): Promise<void> {
    for (const name of await this.#directory.list(EXTENSION)) {
      const file = await this.#directory.read(name).catch((error: unknown) => {
        if (systemCode(error) !== 'EFBIG') throw error;
        return undefined;
      });
      const journal = file && decode(file.content, this.#directory.pathOf(name));
      this.#left.set(name, journal);
      if (journal === undefined)
        this.#log.warn(
          { path: this.#directory.pathOf(name) },
          'a journal is damaged, and ignored: its files are restored from their copies if there are any, and reloaded',
        );
      else for (const { dest } of journal.entries) this.#groupByDest.set(dest, journal.group);
    }
  }

  /** The entries of the journals that have yet to be taken. */
  get entries(): readonly JournalEntry[] {
    return [...this.#left.values()].flatMap((journal) => journal?.entries ?? []);
  }

  /** The group that has to finish a journal from an earlier process before anything else may touch this file. */
  ownerOf(dest: string): string | undefined {
    return this.#groupByDest.get(dest);
  }

  /** Returns the journal that an earlier process has left for a group, only once. */
  take(group: string): Journal | undefined {
    const name = nameOf(group, EXTENSION);
    const journal = this.#left.get(name) ?? { group, entries: [] };
    return this.#left.delete(name) ? journal : undefined;
  }

  /**
   * Deletes the journals of files that are no longer declared. Those files stay as they are, and must not be rolled back
   * if they are declared again long afterwards. Never fails.
   */
  async deleteUnclaimed(): Promise<void> {
    for (const [name, journal] of this.#left) {
      const dests = journal?.entries.map(({ dest }) => dest) ?? [];
      this.#left.delete(name);
      for (const dest of dests) this.#groupByDest.delete(dest);
      if (dests.length > 0)
        this.#log.warn(
          { dests },
          'a change of these files was interrupted, but they are no longer declared: they stay as they are',
        );
      if (journal !== undefined) await this.#releaseCopies(journal);
      await this.#directory.remove(name).catch(() => undefined);
    }
  }

  /** Makes a journal durable. Fails with `data_dir`, in which case the journal may still exist. */
  async save(journal: Journal): Promise<void> {
    if (this.#directory.path === undefined) return;
    await this.#directory
      .replace(nameOf(journal.group, EXTENSION), encode(journal))
      .catch((cause: unknown) => {
        throw new ConfetdError('data_dir', `can't record the change before the swap: ${messageOf(cause)}`, {
          cause,
        });
      });
  }

  /** Deletes a journal, and the copies of the previous files. Fails with `data_dir`. */
  async delete(journal: Journal): Promise<void> {
    const { group, entries } = journal;
    await this.#releaseCopies(journal);
    try {
      await this.#directory.remove(nameOf(group, EXTENSION));
      await this.#directory.sync();
    } catch (cause) {
      throw new ConfetdError('data_dir', `can't record the end of the change: ${messageOf(cause)}`, {
        cause,
      });
    }
    for (const { dest } of entries) this.#groupByDest.delete(dest);
  }

  async #releaseCopies({ entries }: Journal): Promise<void> {
    await Promise.all(entries.flatMap(({ copy }) => copy ?? []).map((copy) => this.#writer.release(copy)));
  }
}

function encode({ group, entries }: Journal): Buffer {
  const header: v.InferInput<typeof HeaderSchema> = {
    version: FORMAT,
    group,
    entries: entries.map(({ previous, ...entry }) => ({
      ...entry,
      previous: previous && {
        mode: previous.mode,
        uid: previous.uid,
        gid: previous.gid,
        bytes: previous.content.length,
      },
    })),
  };
  const contents = entries.flatMap(({ previous }) => previous?.content ?? []);
  const body = Buffer.concat([Buffer.from(`${JSON.stringify(header)}\n`), ...contents]);
  return Buffer.concat([Buffer.from(`${hash('sha256', body)}\n`), body]);
}

function decode(file: Buffer, path: string): Journal | undefined {
  const start = file.indexOf('\n') + 1;
  const content = file.subarray(start);
  if (file.toString('latin1', 0, start) !== `${hash('sha256', content)}\n`) return undefined;
  let end = content.indexOf('\n') + 1;
  const json = parseJson(content.toString('utf8', 0, end));
  refuseNewerFormat(path, versionOf(json), FORMAT);
  const header = v.safeParse(HeaderSchema, json);
  if (!header.success) return undefined;
  const withContent = ({ bytes, ...attributes }: Record<'bytes' | 'mode' | 'uid' | 'gid', number>) => {
    end += bytes;
    return { ...attributes, content: content.subarray(end - bytes, end) };
  };
  const entries = header.output.entries.map(({ stageDir, copy, before, previous, ...entry }) => {
    return { ...entry, stageDir, copy, before, previous: previous && withContent(previous) };
  });
  return end === content.length ? { group: header.output.group, entries } : undefined;
}
