import { describe, expect, test, vi } from 'vitest';
import { RangeResponse } from '../../../../../src/proto/generated/etcd_rpc.ts';
import type { EncodedMessage } from '../../../../../src/server/grpc/call.ts';
import { encodeLongRange } from '../../../../../src/server/grpc/services/range-encoding.ts';

function responseWith(valueSizes: readonly number[]): RangeResponse {
  return {
    header: { clusterId: 1n, memberId: 2n, revision: 3, raftTerm: 4 },
    kvs: valueSizes.map((size, index) => ({
      key: Buffer.from(`key ${index}`),
      value: Buffer.alloc(size, index),
      createRevision: index,
      modRevision: 2 * index,
      version: 1,
      lease: BigInt(index % 2),
    })),
    more: true,
    count: 1_000_000,
  };
}

describe('the response to a range', () => {
  test.each([
    ['large and small values', [4_096, 0, 4_095, 16_384, 16_370, 10, 3_000_000], 0],
    ['many pairs', Array(2_500).fill(100), 2],
    ['a large value at the end of a slice', [...Array(999).fill(1), 5_000], 1],
  ])('with %s is encoded in parts and in time slices', async (_name, sizes: number[], yields) => {
    const clock = { yield: vi.fn(async () => {}) };
    const response = responseWith(sizes);
    const { parts } = (await encodeLongRange(response, clock)) as EncodedMessage;
    const decoded = RangeResponse.decode(Buffer.concat(parts));
    // Encoded again, because comparing megabytes with toEqual takes seconds.
    expect(RangeResponse.encode(decoded).finish().equals(RangeResponse.encode(response).finish())).toBe(true);
    expect(clock.yield).toHaveBeenCalledTimes(yields);
    for (const { value } of response.kvs) expect(parts.includes(value)).toBe(value.length >= 4_096);
  });

  test('is left to the generated encoder if it is short', () => {
    const response = responseWith([10, 4_095]);
    expect(encodeLongRange(response, { yield: vi.fn() })).toBe(response);
  });
});
