import {
  Compare,
  Compare_CompareResult as Result,
  Compare_CompareTarget as Target,
} from '../../proto/generated/etcd_rpc.ts';
import type { ByteRange } from '../api.ts';

/** Holds if no key of the range has been put after `revision`. With 0, it holds if the range is empty. */
export function notPutAfter({ key, rangeEnd }: ByteRange, revision: number): Compare {
  const targetUnion = { $case: 'modRevision', value: revision + 1 } as const;
  return Compare.fromPartial({ key, rangeEnd, result: Result.Less, target: Target.Mod, targetUnion });
}

/** Holds if the key has this lease. A missing key has the lease 0. */
export function hasLease({ key, rangeEnd }: ByteRange, lease: bigint): Compare {
  const targetUnion = { $case: 'lease', value: lease } as const;
  return Compare.fromPartial({ key, rangeEnd, result: Result.Equal, target: Target.Lease, targetUnion });
}

/** Holds if the key exists with this value. */
export function hasValue(key: Buffer, value: Buffer): Compare {
  const targetUnion = { $case: 'value', value } as const;
  return Compare.fromPartial({ key, result: Result.Equal, target: Target.Value, targetUnion });
}
