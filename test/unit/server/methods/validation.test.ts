import { expect, test } from 'vitest';
import {
  RangeRequest,
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
} from '../../../../src/proto/generated/etcd_rpc.ts';
import { checkRangeStream } from '../../../../src/server/methods/validation.ts';

test('a range stream refuses each sort but the ascending one by key', () => {
  const check = (sortTarget: SortTarget, sortOrder: SortOrder) => () =>
    checkRangeStream(RangeRequest.fromPartial({ key: Buffer.from('a'), sortTarget, sortOrder }));
  expect(check(SortTarget.Key, SortOrder.None)).not.toThrow();
  expect(check(SortTarget.Key, SortOrder.Ascend)).not.toThrow();
  expect(check(SortTarget.Key, SortOrder.Descend)).toThrow('custom sort orders');
  expect(check(SortTarget.Mod, SortOrder.None)).toThrow('custom sort orders');
  expect(check(SortTarget.Value, SortOrder.Ascend)).toThrow('custom sort orders');
});
