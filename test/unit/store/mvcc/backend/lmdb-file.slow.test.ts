import { join } from 'node:path';
import fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ConfetdError } from '../../../../../src/lib/errors.js';
import { NodeDisk } from '../../../../../src/lib/fs/disk.js';
import { TABLES } from '../../../../../src/store/mvcc/backend/backend.js';
import { LmdbBackend } from '../../../../../src/store/mvcc/backend/lmdb.js';
import { CopyValidator } from '../../../../../src/store/mvcc/backend/lmdb-file.js';
import { Prng } from '../../../../../src/store/raft/prng.js';
import { repeats } from '../../../../support/nightly.js';
import { createTempDir, removeTempDir, type TempDir } from '../backends.js';

const PAGE_BYTES = 4096;

async function* inChunks(bytes: Buffer, size = 100_000): AsyncGenerator<Buffer> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

function isValid(bytes: Buffer, size: number): boolean {
  const validator = new CopyValidator();
  try {
    for (let at = 0; at < bytes.length; at += size) validator.add(bytes.subarray(at, at + size));
    validator.end();
    return true;
  } catch (error) {
    expect(error).toMatchObject({ code: 'data_loss' });
    return false;
  }
}

describe('CopyValidator', () => {
  let tempDir: TempDir;
  let copy: Buffer;

  beforeEach(async () => {
    tempDir = await createTempDir();
    const backend = await LmdbBackend.open({
      directory: join(tempDir.directory, 'state'),
      quotaBytes: 2 ** 30,
      disk: new NodeDisk(),
    });
    const rows = Array.from({ length: 4_000 }, (_, at) => ({
      table: at % 3 === 0 ? ('past' as const) : ('latest' as const),
      key: `key${at}`.repeat(1 + (at % 9)),
      value: Buffer.alloc(at % 200 === 0 ? 20_000 : at % 300, at),
    }));
    await backend.write(rows);
    await backend.write(rows.filter((_, at) => at % 5 === 0).map((row) => ({ ...row, value: undefined })));
    const source = await backend.copy();
    const parts: Buffer[] = [];
    for await (const chunk of source.chunks()) parts.push(Buffer.from(chunk));
    await source.close();
    await backend.close();
    copy = Buffer.concat(parts);
  });

  afterEach(() => removeTempDir(tempDir));

  it('accepts a complete copy, in chunks of any size', () => {
    for (const size of [1_000, 4_096, 5_000, 1 << 20]) expect(isValid(copy, size)).toBe(true);
  });

  it('rejects a copy that is truncated anywhere, or too long', () => {
    for (let bytes = 0; bytes < copy.length; bytes += 1_024) {
      expect(isValid(copy.subarray(0, bytes), PAGE_BYTES)).toBe(false);
    }
    expect(isValid(Buffer.concat([copy, Buffer.alloc(PAGE_BYTES)]), PAGE_BYTES)).toBe(false);
  });

  it('rejects random bytes', () => {
    fc.assert(
      fc.property(fc.uint8Array({ minLength: 1, maxLength: 3 * PAGE_BYTES }), (bytes) => {
        expect(isValid(Buffer.from(bytes), PAGE_BYTES)).toBe(false);
      }),
    );
  });

  it('rejects zeroed or misplaced pages', () => {
    const pages = copy.length / PAGE_BYTES;
    const hasHeader = (page: number): boolean => copy.readUInt32LE(page * PAGE_BYTES) === page;
    for (let page = 2; page < pages; page++) {
      if (!hasHeader(page)) continue;
      const lost = Buffer.from(copy);
      lost.fill(0, page * PAGE_BYTES, (page + 1) * PAGE_BYTES);
      expect(isValid(lost, PAGE_BYTES)).toBe(false);
      const moved = Buffer.from(copy);
      copy.copy(moved, page * PAGE_BYTES, (page - 1) * PAGE_BYTES, page * PAGE_BYTES);
      expect(isValid(moved, PAGE_BYTES)).toBe(false);
    }
  });

  it('a damaged copy is either rejected or readable, and never crashes the process', async () => {
    const random = new Prng(7);
    const options = (name: string) => ({
      directory: join(tempDir.directory, name),
      quotaBytes: 2 ** 30,
      disk: new NodeDisk(),
    });
    // Nearly every change is rejected, but not every copy.
    await (await LmdbBackend.import(inChunks(copy), options('intact'))).close();
    let rejected = 0;
    for (let round = 0; round < repeats(120); round++) {
      let bytes = Buffer.from(copy);
      if (round % 3 === 0) bytes = bytes.subarray(0, random.below(bytes.length));
      else {
        // Overwrites a run of bytes, within one page or across several.
        const from = random.below(bytes.length);
        const until = Math.min(from + 1 + random.below(round % 3 === 1 ? 8 : 3 * PAGE_BYTES), bytes.length);
        for (let at = from; at < until; at++) bytes[at] = random.below(256);
      }
      try {
        const backend = await LmdbBackend.import(inChunks(bytes), options(`import-${round}`));
        for (const table of TABLES) backend.range(table, { start: '', end: undefined, limit: 10_000 });
        await backend.close();
      } catch (error) {
        rejected++;
        expect(error).toBeInstanceOf(ConfetdError);
      }
    }
    expect(rejected).toBeGreaterThan(repeats(40));
  });
});
