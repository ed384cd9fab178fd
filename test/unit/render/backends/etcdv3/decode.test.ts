import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { type KeyRange, prefixEnd, utf8ToByteString } from '../../../../../src/lib/bytes.js';
import { RangeResponse } from '../../../../../src/proto/generated/etcd_rpc.js';
import { decodePage } from '../../../../../src/render/backends/etcdv3/decode.js';
import { inKeyRanges, keyRanges, spanningRange } from '../../../../../src/render/backends/subtree.js';
import { anyText } from '../../../../support/any-text.js';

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

describe('the decoder of pairs', () => {
  test('reads what the generated encoder writes', () => {
    fc.assert(
      fc.property(response, (message) => {
        const { header, pairs, nextKey } = decodePage(Buffer.from(RangeResponse.encode(message).finish()));
        expect(header).toEqual(message.header);
        expect(pairs()).toEqual(
          message.kvs.map(({ key, value, modRevision }) => ({
            key: String(key),
            value: String(value),
            modRevision,
          })),
        );
        const last = message.kvs.at(-1)?.key ?? Buffer.alloc(0);
        expect(nextKey).toEqual(message.more ? Buffer.concat([last, Buffer.of(0)]) : undefined);
      }),
    );
  });

  test('bytes of any kind are decoded or refused, never with a TypeError', () => {
    fc.assert(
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

describe('ranges of subtrees', () => {
  const segment = fc.constantFrom('a', 'b', 'a-b', 'ü', '0', 'a.');
  const path = fc
    .array(segment, { maxLength: 4 })
    .map((segments) => segments.map((each) => `/${each}`).join(''));
  const key = fc.oneof(
    path,
    path.map((each) => `${each}/`),
    path.map((each) => each.slice(1)),
    text,
  );
  const holds = ({ key: from, end }: KeyRange, wanted: string): boolean =>
    end === '' ? wanted === from : end === '\0' ? wanted >= from : wanted >= from && wanted < end;

  test('exactly the keys that the subtrees select, once each, all of them in the hull', () => {
    fc.assert(
      fc.property(fc.array(path, { minLength: 1, maxLength: 5 }), key, (subtrees, wanted) => {
        // etcd has no empty key.
        fc.pre(wanted !== '');
        const bytes = utf8ToByteString(wanted);
        const found = keyRanges(subtrees).filter((range) => holds(range, bytes)).length;
        expect(found).toBe(inKeyRanges(subtrees, wanted) ? 1 : 0);
        if (found > 0) expect(holds(spanningRange(subtrees), bytes)).toBe(true);
      }),
      { numRuns: 500 },
    );
  });

  test('a path is the key and its directory, not its neighbours', () => {
    expect(keyRanges(['/a'])).toEqual([
      { key: '/a', end: '' },
      { key: '/a/', end: prefixEnd('/a/') },
    ]);
    expect(keyRanges(['/a/b', '/a', '/a-b'])).toHaveLength(4);
    expect(keyRanges(['', '/a'])).toEqual([{ key: '\0', end: '\0' }]);
  });
});
