import type { Client } from '../../../../client/index.ts';
import { toByteString, toBytes, withoutReserved } from '../../../../lib/index.ts';
import { type Compare, Compare_CompareResult } from '../../../../proto/generated/etcd_rpc.ts';
import { modifiedAt } from '../../../../proto/index.ts';
import { type Proposal, tooLargeToCheck } from '../../change/review.ts';
import type { RangeSelector } from '../../invocation/arguments.ts';
import { readRanges } from '../../keys/bulk.ts';

/**
 * `del --check`: returns what to review, and the conditions under which no key of the range has been put since. confetd's
 * own keys are left out, because hosts keep changing them.
 */
export async function proposeDel(
  client: Pick<Client, 'range'>,
  { key, rangeEnd }: RangeSelector,
  maxBytes: number,
): Promise<Proposal & { readonly conditions: readonly Compare[] }> {
  const ranges = withoutReserved({ key: toByteString(key), end: toByteString(rangeEnd) }).map((range) => ({
    key: toBytes(range.key),
    rangeEnd: toBytes(range.end),
  }));
  const { pairs, revision } = await readRanges(client, ranges);
  const changes = pairs.map((before) => ({ key: before.key, before, value: undefined }));
  return {
    changes,
    skipped:
      changes.length === 0
        ? { type: 'disabled', reason: 'no key would be deleted' }
        : tooLargeToCheck(changes, maxBytes),
    conditions: ranges.map((range) => ({
      ...modifiedAt(range.key, revision + 1),
      rangeEnd: range.rangeEnd,
      result: Compare_CompareResult.Less,
    })),
  };
}
