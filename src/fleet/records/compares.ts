import {
  type Compare,
  Compare_CompareResult,
  Compare_CompareTarget,
} from '../../proto/generated/etcd_rpc.ts';
import type { ByteRange } from '../api.ts';

/** Holds if no key of the range has been put after `revision`. With 0, it holds if the range is empty. */
export function notPutAfter({ key, rangeEnd }: ByteRange, revision: number): Compare {
  const targetUnion = { $case: 'modRevision', value: revision + 1 } as const;
  return {
    key,
    rangeEnd,
    result: Compare_CompareResult.Less,
    target: Compare_CompareTarget.Mod,
    targetUnion,
  };
}

/** Holds if the key has this lease. A missing key has the lease 0. */
export function hasLease({ key, rangeEnd }: ByteRange, lease: bigint): Compare {
  const targetUnion = { $case: 'lease', value: lease } as const;
  return {
    key,
    rangeEnd,
    result: Compare_CompareResult.Equal,
    target: Compare_CompareTarget.Lease,
    targetUnion,
  };
}
