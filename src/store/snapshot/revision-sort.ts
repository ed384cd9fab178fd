import type { ByteString } from '../../lib/index.ts';
import type { DiskFile } from '../../lib/io/index.ts';

/** Entries held in memory before a run is written: about 30 MB. */
const RUN_ENTRIES = 200_000;
const RUN_BYTES = 16 * 1024 * 1024;
/** Bytes of each run that are held in memory during the merge. */
const READ_BYTES = 64 * 1024;
const WRITE_BYTES = 512 * 1024;
/** An entry in the file starts with its revision (6 bytes) and the length of its key (2 bytes). */
const HEADER_BYTES = 8;

export interface KeyAtRevision {
  readonly revision: number;
  readonly key: ByteString;
}

/**
 * An external merge sort of keys by revision, then by key. Memory is bounded: sorted runs are written to a file and
 * merged from there.
 */
export class RevisionSort {
  readonly #openFile: () => Promise<DiskFile>;
  readonly #runEntries: number;
  #entries: KeyAtRevision[] = [];
  #bytes = 0;
  #file: DiskFile | undefined;
  #fileBytes = 0;
  readonly #runs: { readonly start: number; readonly end: number }[] = [];

  /** `openFile` creates an empty file if the data doesn't fit into memory; {@link close} closes it. */
  constructor(openFile: () => Promise<DiskFile>, runEntries = RUN_ENTRIES) {
    this.#openFile = openFile;
    this.#runEntries = runEntries;
  }

  /** Returns a promise if the caller must wait before it adds more (backpressure). */
  add(entry: KeyAtRevision): Promise<void> | undefined {
    this.#entries.push(entry);
    this.#bytes += entry.key.length;
    return this.#entries.length >= this.#runEntries || this.#bytes >= RUN_BYTES
      ? this.#writeRun()
      : undefined;
  }

  /** Yields all entries in order, in batches. */
  async *sorted(): AsyncGenerator<readonly KeyAtRevision[], void, undefined> {
    const file = this.#file;
    if (file === undefined) {
      yield this.#entries.sort(compare);
      return;
    }
    if (this.#entries.length > 0) await this.#writeRun();
    const runs: RunReader[] = [];
    for (const { start, end } of this.#runs) {
      const run = new RunReader(file, start, end);
      if (await run.fill()) runs.push(run);
    }
    while (runs.length > 0) {
      const batch: KeyAtRevision[] = [];
      let smallest = runs[0] as RunReader;
      // Merge until a run needs more data from the file.
      do {
        for (const run of runs) if (compare(run.next, smallest.next) < 0) smallest = run;
        batch.push(smallest.next);
      } while (smallest.advance());
      yield batch;
      if (!(await smallest.fill())) runs.splice(runs.indexOf(smallest), 1);
    }
  }

  async close(): Promise<void> {
    await this.#file?.close();
  }

  async #writeRun(): Promise<void> {
    const entries = this.#entries.sort(compare);
    this.#entries = [];
    this.#bytes = 0;
    this.#file ??= await this.#openFile();
    const start = this.#fileBytes;
    let chunk = Buffer.allocUnsafe(WRITE_BYTES);
    let used = 0;
    for (const { revision, key } of entries) {
      if (used + HEADER_BYTES + key.length > chunk.length) {
        await this.#write(chunk.subarray(0, used));
        chunk = Buffer.allocUnsafe(WRITE_BYTES);
        used = 0;
      }
      chunk.writeUIntBE(revision, used, 6);
      chunk.writeUInt16BE(key.length, used + 6);
      used += HEADER_BYTES + chunk.write(key, used + HEADER_BYTES, 'latin1');
    }
    await this.#write(chunk.subarray(0, used));
    this.#runs.push({ start, end: this.#fileBytes });
  }

  async #write(bytes: Buffer): Promise<void> {
    await this.#file?.write(this.#fileBytes, bytes);
    this.#fileBytes += bytes.length;
  }
}

/** Reads one sorted run from the file. */
class RunReader {
  next: KeyAtRevision = { revision: 0, key: '' };
  readonly #file: DiskFile;
  #position: number;
  readonly #end: number;
  #bytes: Buffer = Buffer.alloc(0);
  #offset = 0;

  constructor(file: DiskFile, start: number, end: number) {
    this.#file = file;
    this.#position = start;
    this.#end = end;
  }

  /** Reads more of the run from the file. Returns false at its end. */
  async fill(): Promise<boolean> {
    this.#position += this.#offset;
    this.#offset = 0;
    this.#bytes = await this.#file.read(this.#position, Math.min(READ_BYTES, this.#end - this.#position));
    return this.advance();
  }

  /** Moves to the next entry in memory. Returns false if there is none. */
  advance(): boolean {
    const bytes = this.#bytes;
    const at = this.#offset;
    if (at + HEADER_BYTES > bytes.length) return false;
    const end = at + HEADER_BYTES + bytes.readUInt16BE(at + 6);
    if (end > bytes.length) return false;
    this.next = { revision: bytes.readUIntBE(at, 6), key: bytes.toString('latin1', at + HEADER_BYTES, end) };
    this.#offset = end;
    return true;
  }
}

function compare(a: KeyAtRevision, b: KeyAtRevision): number {
  if (a.revision !== b.revision) return a.revision - b.revision;
  return a.key < b.key ? -1 : a.key > b.key ? 1 : 0;
}
