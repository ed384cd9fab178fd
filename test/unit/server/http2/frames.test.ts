import fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  FLAG,
  FRAME,
  FrameReader,
  FrameWriter,
  MAX_FRAME_BYTES,
} from '../../../../src/server/http2/frames.js';
import { type Frame, frame, frames } from '../http2-wire.js';

function read(chunks: readonly Buffer[]): Frame[] {
  const found: Frame[] = [];
  const reader = new FrameReader(MAX_FRAME_BYTES, (type, flags, stream, payload) =>
    found.push({ type, flags, stream, payload: Buffer.from(payload) }),
  );
  for (const chunk of chunks) reader.read(chunk);
  return found;
}

test('frames are found however their bytes are split', () => {
  const anyFrame = fc
    .tuple(fc.nat(255), fc.nat(255), fc.nat(2 ** 31 - 1), fc.uint8Array({ maxLength: 40 }))
    .map(([type, flags, stream, payload]) => frame(type, flags, stream, Buffer.from(payload)));
  fc.assert(
    fc.property(fc.array(anyFrame), fc.array(fc.integer({ min: 1, max: 30 })), (sent, lengths) => {
      const bytes = Buffer.concat(sent);
      const chunks: Buffer[] = [];
      let at = 0;
      for (const length of lengths) {
        chunks.push(bytes.subarray(at, at + length));
        at += length;
      }
      expect(read([...chunks, bytes.subarray(at)])).toEqual(frames(bytes));
    }),
  );
});

test('a frame above the size limit is rejected as soon as its header has arrived', () => {
  const tooLong = frame(FRAME.data, 0, 1, Buffer.alloc(MAX_FRAME_BYTES + 1)).subarray(0, 9);
  expect(() => read([tooLong])).toThrow(expect.objectContaining({ code: 6 }));
  expect(() => read([tooLong.subarray(0, 4), tooLong.subarray(4)])).toThrow(
    expect.objectContaining({ code: 6 }),
  );
});

test('headers that are longer than a frame are split into CONTINUATION frames', () => {
  const writer = new FrameWriter();
  const block = Buffer.alloc(2 * MAX_FRAME_BYTES + 1, 7);
  writer.headers(3, block, true);
  const written = frames(writer.take());
  expect(written.map(({ type, flags, stream }) => [type, flags, stream])).toEqual([
    [FRAME.headers, FLAG.endStream, 3],
    [FRAME.continuation, 0, 3],
    [FRAME.continuation, FLAG.endHeaders, 3],
  ]);
  expect(Buffer.concat(written.map(({ payload }) => payload))).toEqual(block);
  expect(writer.length).toBe(0);
});
