import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { framed, MessageReader } from '../../../src/proto/grpc-framing.ts';

test('messages are found however their bytes are split, and stay as they are', async () => {
  const messages = fc.array(fc.uint8Array({ maxLength: 50 }), { maxLength: 20 });
  await fc.assert(
    fc.property(messages, fc.array(fc.integer({ min: 1, max: 40 })), (sent, lengths) => {
      const bytes = Buffer.concat(sent.map(framed));
      const reader = new MessageReader(50);
      const found: Buffer[] = [];
      let at = 0;
      for (const length of [...lengths, bytes.length]) {
        reader.add(bytes.subarray(at, at + length));
        at += length;
        for (let next = reader.next(); next !== undefined; next = reader.next()) found.push(next);
        reader.detach();
      }
      expect(found).toEqual(sent.map((message) => Buffer.from(message)));
      expect(reader.bufferedBytes).toBe(0);
    }),
  );
});

test('a message that is compressed is refused where none may be', () => {
  const reader = new MessageReader(10);
  expect(() => [...reader.read(Buffer.from([1, 0, 0, 0, 1, 7]))]).toThrow(
    expect.objectContaining({ code: 'invalid_argument' }) as Error,
  );
});

test('a message that is too long is refused by its length', () => {
  const reader = new MessageReader(10);
  reader.add(framed(Buffer.alloc(11)).subarray(0, 5));
  expect(() => reader.next()).toThrow('grpc: received message larger than max (11 vs. 10)');
});
