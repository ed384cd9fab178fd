import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { MessageBatch } from '../../../../src/proto/generated/peer.ts';
import { type Message, MessageType } from '../../../../src/proto/generated/raft.ts';
import { MessageReader } from '../../../../src/proto/grpc-framing.ts';
import { MessageEncoder } from '../../../../src/store/transport/message-encoder.ts';

const count = fc.oneof(
  fc.integer({ min: 0, max: 300 }),
  fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER }),
);
const id = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });
const bytes = fc.uint8Array({ maxLength: 300 }).map((array) => Buffer.from(array));
const entry = fc.record({ type: fc.constantFrom(0, 1), term: count, index: count, data: bytes });
const snapshot = fc.record({
  data: bytes,
  metadata: fc.record({
    confState: fc.record({ voters: fc.array(id), learners: fc.array(id) }),
    index: count,
    term: count,
  }),
});
const anyMessage: fc.Arbitrary<Message> = fc.record({
  type: fc.constantFrom(...Object.values(MessageType)),
  to: id,
  from: id,
  term: count,
  logTerm: count,
  index: count,
  entries: fc.array(entry, { maxLength: 5 }),
  commit: count,
  snapshot: fc.option(snapshot, { nil: undefined }),
  reject: fc.boolean(),
  rejectHint: count,
  context: bytes,
  commitOnly: fc.boolean(),
});

function decoded(encoder: MessageEncoder, messages: readonly Message[]): readonly Message[] {
  const frame = encoder.encode(messages.map((message) => encoder.prepare(message)));
  const found = [...new MessageReader(1 << 30).read(frame)];
  expect(found).toHaveLength(1);
  return found.flatMap((batch) => MessageBatch.decode(batch).messages);
}

describe('batches', () => {
  test('preserve all fields of their messages', async () => {
    const encoder = new MessageEncoder();
    await fc.assert(
      fc.property(fc.array(anyMessage, { maxLength: 6 }), (messages) => {
        expect(decoded(encoder, messages)).toEqual(messages);
      }),
      { numRuns: 300 },
    );
  });

  test('are correct when consecutive messages carry different parts of one log', async () => {
    const parts = fc.array(fc.tuple(fc.nat(9), fc.nat(9)), { maxLength: 20 });
    await fc.assert(
      fc.property(
        anyMessage,
        fc.array(entry, { minLength: 10, maxLength: 10 }),
        parts,
        (message, log, ranges) => {
          const encoder = new MessageEncoder();
          for (const [from, to] of ranges) {
            const messages = [{ ...message, entries: log.slice(from, to) }];
            expect(decoded(encoder, messages)).toEqual(messages);
          }
        },
      ),
    );
  });
});
