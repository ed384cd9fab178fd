import { expect, test } from 'vitest';
import { rangesUnder, readRanges } from '../../../../../src/cli/confetctl/keys/bulk.ts';
import { KeyValue } from '../../../../../src/proto/generated/etcd_kv.ts';
import { type RangeRequest, RangeResponse } from '../../../../../src/proto/generated/etcd_rpc.ts';

/** Reads `count` keys, and returns the number of keys on each page. */
async function pageSizes(count: number, valueBytes: number): Promise<readonly number[]> {
  const value = Buffer.alloc(valueBytes);
  const stored = Array.from({ length: count }, (_, index) =>
    KeyValue.fromPartial({ key: Buffer.from(`/a/${100_000 + index}`), value }),
  );
  const sizes: number[] = [];
  const range = async ({ key = Buffer.alloc(0), limit = 0 }: Partial<RangeRequest>) => {
    const start = stored.findIndex((pair) => pair.key.compare(key) >= 0);
    const kvs = stored.slice(start, start + limit);
    sizes.push(kvs.length);
    return { ...RangeResponse.fromPartial({ more: start + limit < count }), kvs };
  };
  const { pairs } = await readRanges({ range }, rangesUnder('/a/'));
  expect(pairs.length).toBe(count);
  expect(pairs.every((pair, index) => pair === stored[index])).toBe(true);
  return sizes;
}

test('a long list of short values is read in few pages', async () => {
  expect(await pageSizes(60_000, 20)).toEqual([1_000, 50_000, 9_000]);
});

test("the pages of large values don't grow", async () => {
  expect(await pageSizes(2_500, 100_000)).toEqual([1_000, 1_000, 500]);
});
