import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { BoltReader } from '../../../../../src/store/snapshot/bbolt/reader.ts';
import { BoltWriter } from '../../../../../src/store/snapshot/bbolt/writer.ts';
import { MemoryFile } from './memory-file.ts';

type Contents = ReadonlyMap<string, readonly (readonly [string, string])[]>;

async function write(contents: Contents): Promise<MemoryFile> {
  const file = new MemoryFile();
  const writer = new BoltWriter(file);
  for (const [bucket, pairs] of contents) {
    await writer.bucket(bucket);
    for (const [key, value] of pairs)
      await writer.put(Buffer.from(key, 'latin1'), Buffer.from(value, 'latin1'));
  }
  expect(await writer.end()).toBe(file.bytes.length);
  return file;
}

async function read(file: MemoryFile): Promise<Contents> {
  const reader = await BoltReader.open(file, file.bytes.length);
  const contents = new Map<string, (readonly [string, string])[]>();
  for (const bucket of reader.buckets) {
    const pairs: (readonly [string, string])[] = [];
    for await (const page of reader.pairs(bucket)) {
      for (const { key, value } of page) pairs.push([key.toString('latin1'), value.toString('latin1')]);
    }
    contents.set(bucket, pairs);
  }
  return contents;
}

const byteString = (limits: { minLength?: number; maxLength: number }) =>
  fc.uint8Array(limits).map((bytes) => Buffer.from(bytes).toString('latin1'));

/** Up to three levels of branches where keys are long. */
const buckets = fc
  .dictionary(
    fc.stringMatching(/^[a-z]{1,8}$/),
    fc.tuple(
      fc.uniqueArray(byteString({ minLength: 1, maxLength: 12 }), { maxLength: 300 }),
      fc.constantFrom(0, 10, 900, 5_000),
      fc.constantFrom(0, 40, 9_000),
    ),
    { maxKeys: 4 },
  )
  .map(
    (generated) =>
      new Map(
        Object.entries(generated).map(([name, [keys, keyBytes, valueBytes]]) => [
          name,
          [...keys]
            .map((key) => key + 'k'.repeat(keyBytes))
            .sort((a, b) => (a < b ? -1 : 1))
            .map((key, at) => [key, 'v'.repeat(at % 7 === 0 ? valueBytes : at % 50)] as const),
        ]),
      ),
  );

test('the reader returns what the writer has written', async () => {
  await fc.assert(
    fc.property(buckets, async (contents) => {
      const found = await read(await write(contents));
      expect([...found.keys()]).toEqual([...contents.keys()].sort());
      for (const [bucket, pairs] of contents) expect(found.get(bucket)).toEqual(pairs);
    }),
    { numRuns: 60 },
  );
});

test('reading a corrupt file terminates, or fails with data_loss', async () => {
  const pairs = Array.from(
    { length: 2_000 },
    (_, at) => [String(at).padStart(6, '0'), 'v'.repeat(at % 90)] as const,
  );
  const whole = (await write(new Map([['key', pairs]]))).bytes;
  const damage = fc.record({
    at: fc.nat(whole.length - 1),
    bytes: fc.uint8Array({ minLength: 1, maxLength: 8 }),
    /** Most of a page's fields that matter are in its first bytes. */
    inHead: fc.boolean(),
    cut: fc.option(fc.nat(whole.length), { freq: 5 }),
  });
  let rejected = 0;
  await fc.assert(
    fc.property(damage, async ({ at, bytes, inHead, cut }) => {
      const file = new MemoryFile();
      file.bytes = Buffer.from(whole.subarray(0, cut ?? whole.length));
      const offset = inHead ? at - (at % 4096) + (at % 64) : at;
      Buffer.from(bytes).copy(file.bytes, Math.min(offset, file.bytes.length));
      await read(file).catch((error: unknown) => {
        expect(error).toMatchObject({ code: 'data_loss' });
        rejected++;
      });
    }),
    { numRuns: 500 },
  );
  expect(rejected).toBeGreaterThan(50);
});

test('arbitrary bytes are rejected', async () => {
  const file = new MemoryFile();
  file.bytes = Buffer.from('not a database at all');
  await expect(BoltReader.open(file, file.bytes.length)).rejects.toMatchObject({ code: 'data_loss' });
});
