import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { lineReader, readLines } from '../../../../../src/cli/confetctl/invocation/lines.ts';

test('lines are reassembled across any chunk boundaries, and text after the last newline is ignored', async () => {
  await fc.assert(
    fc.property(fc.array(fc.string()), fc.string(), fc.array(fc.nat(20)), async (texts, tail, cuts) => {
      const lines = texts.map((text) => text.replaceAll('\n', ''));
      const bytes = Buffer.from(lines.map((line) => `${line}\n`).join('') + tail.replaceAll('\n', ''));
      const chunks: Buffer[] = [];
      let at = 0;
      for (const breakStream of cuts) {
        chunks.push(bytes.subarray(at, at + breakStream));
        at += breakStream;
      }
      chunks.push(bytes.subarray(at));
      const found: string[] = [];
      for await (const line of readLines(from(chunks))) found.push(line);
      expect(found).toEqual(lines);
    }),
  );
});

test('a piped password loses its byte order mark and CRLF, and must be UTF-8', async () => {
  const readLine = lineReader(from([Buffer.from('\ufeffpass word\r\n'), Buffer.from('café', 'latin1')]));
  expect(await readLine()).toBe('pass word');
  await expect(readLine()).rejects.toThrow('not UTF-8');
});

async function* from(chunks: readonly Buffer[]): AsyncGenerator<Buffer> {
  yield* chunks;
}
