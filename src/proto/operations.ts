import {
  Compare,
  Compare_CompareTarget,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  type RequestOp,
} from './generated/etcd_rpc.ts';

/* The operations and comparisons of a transaction. */

export function putOp(request: Partial<PutRequest>): RequestOp {
  return { request: { $case: 'requestPut', value: PutRequest.fromPartial(request) } };
}

export function rangeOp(request: Partial<RangeRequest>): RequestOp {
  return { request: { $case: 'requestRange', value: RangeRequest.fromPartial(request) } };
}

export function deleteOp(request: Partial<DeleteRangeRequest>): RequestOp {
  return { request: { $case: 'requestDeleteRange', value: DeleteRangeRequest.fromPartial(request) } };
}

/** True if the key was created at this revision; for 0, if it doesn't exist. */
export function createdAt(key: Buffer, revision: number): Compare {
  const targetUnion = { $case: 'createRevision', value: revision } as const;
  return Compare.fromPartial({ key, target: Compare_CompareTarget.Create, targetUnion });
}

/** True if the key was last changed at this revision; for 0, if it doesn't exist. */
export function modifiedAt(key: Buffer, revision: number): Compare {
  const targetUnion = { $case: 'modRevision', value: revision } as const;
  return Compare.fromPartial({ key, target: Compare_CompareTarget.Mod, targetUnion });
}
