import { expect, test } from 'vitest';
import { findUndone } from '../../../../../src/cli/confetctl/change/followed.ts';
import type { PlannedPut } from '../../../../../src/cli/confetctl/wait/change.ts';
import { KeyValue } from '../../../../../src/proto/generated/etcd_kv.ts';
import { RangeResponse } from '../../../../../src/proto/generated/etcd_rpc.ts';

interface Case {
  readonly key?: string;
  /** The lease of the existing key; undefined if there is no such key. */
  readonly lease?: bigint;
  readonly put?: Partial<PlannedPut>;
  readonly prunes?: boolean;
  readonly isClaimed?: boolean;
  readonly isStale?: boolean;
}

const pair = (key: string, value: string, lease = 0n) =>
  KeyValue.fromPartial({ key: Buffer.from(key), value: Buffer.from(value), lease });

test.each<[string, boolean, Case]>([
  ['a deletion', true, { lease: 0n }],
  ['a new value', true, { lease: 0n, put: {} }],
  ['a new key', true, { put: {} }],
  ['a put that detaches another lease', true, { lease: 7n, put: {} }],
  ['a new key without --prune', false, { put: {}, prunes: false }],
  ['the same value', false, { lease: 0n, put: { value: Buffer.from('old') } }],
  ['the deletion of a missing key', false, {}],
  ['the deletion of a key with another lease', false, { lease: 7n }],
  ['a put that keeps another lease', false, { lease: 7n, put: { ignoreLease: true } }],
  ['a put with --ttl', false, { put: { hasNewLease: true } }],
  ['a key beside the prefix', false, { key: '/website', lease: 0n }],
  ['a repair while the source fails', false, { lease: 0n, isClaimed: false }],
  ['a repair of a list that the list sync fails to store', false, { lease: 0n, isStale: true }],
])(
  '%s is undone: %s',
  async (_name, expected, {
    key = '/web/a',
    lease,
    put,
    prunes = true,
    isClaimed = true,
    isStale = false,
  }) => {
    const kvs = [
      ...(isStale ? [] : [pair('/_confetd/followers/web/current', '', 2n)]),
      ...(isClaimed ? [pair('/_confetd/followers/web/', 'ci@lb1', 1n)] : []),
      pair('/_confetd/followers/web/followed', JSON.stringify({ by: 'ci@lb1', prefix: '/web', prunes })),
    ];
    const undone = await findUndone(
      { range: async () => RangeResponse.fromPartial({ kvs }) },
      {
        puts: put ? [{ ...pair(key, 'new'), ...put }] : [],
        readPrevious: async () => (lease === undefined ? [] : [pair(key, 'old', lease)]),
      },
    );
    expect(undone.flatMap(({ keys }) => keys)).toEqual(expected ? [key] : []);
  },
);
