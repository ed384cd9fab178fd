import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { decodePage } from '../../../../src/backends/etcdv3/decode.ts';
import { RangeResponse } from '../../../../src/proto/generated/etcd_rpc.ts';
import { anyText } from '../../../support/any-text.ts';

const int64 = fc.nat({ max: Number.MAX_SAFE_INTEGER });
const text = anyText();
const response = fc.record({
  header: fc.record({
    clusterId: fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }),
    memberId: fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }),
    revision: int64,
    raftTerm: int64,
  }),
  kvs: fc.array(
    fc.record({
      key: text.map((key) => Buffer.from(key)),
      value: text.map((value) => Buffer.from(value)),
      createRevision: int64,
      modRevision: int64,
      version: int64,
      lease: fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
    }),
  ),
  more: fc.boolean(),
  count: int64,
});

describe('decodePage', () => {
  test('reads what the generated encoder writes', async () => {
    await fc.assert(
      fc.property(response, (message) => {
        const { header, pairs, nextKey } = decodePage(Buffer.from(RangeResponse.encode(message).finish()));
        expect(header).toEqual(message.header);
        expect(pairs()).toEqual(
          message.kvs.map(({ key, value, modRevision, lease }) => ({
            key: String(key),
            value: String(value),
            modRevision,
            lease: lease === 0n ? undefined : { id: String(lease) },
          })),
        );
        const last = message.kvs.at(-1)?.key ?? Buffer.alloc(0);
        expect(nextKey).toEqual(message.more ? Buffer.concat([last, Buffer.of(0)]) : undefined);
      }),
    );
  });

  test('arbitrary bytes are decoded or rejected, never with a TypeError', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        try {
          decodePage(Buffer.from(bytes)).pairs();
        } catch (error) {
          expect(error).not.toBeInstanceOf(TypeError);
        }
      }),
    );
  });
});
