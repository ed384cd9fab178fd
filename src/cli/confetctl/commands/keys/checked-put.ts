import type { Client } from '../../../../client/index.ts';
import type { PutRequest, PutResponse } from '../../../../proto/generated/etcd_rpc.ts';
import { modifiedAt, putOp } from '../../../../proto/index.ts';
import { failure } from '../../../exit-error.ts';
import type { Proposal } from '../../change/review.ts';
import { rejectLeased } from '../../keys/plan.ts';
import { CHANGED_MEANWHILE } from '../../keys/write.ts';

/**
 * `put --check`: returns what to review, and a `put` that fails if the key has changed since. `choosesLease` means that the
 * user has said which lease the key gets.
 */
export async function proposePut(
  client: Client,
  { key, value }: PutRequest,
  choosesLease: boolean,
): Promise<Proposal & { put(writer: Client, request: PutRequest): Promise<PutResponse> }> {
  const [before] = (await client.range({ key })).kvs;
  const changes = [{ key, before, value }];
  if (!choosesLease) rejectLeased(changes, 'keep its lease with --ignore-lease, or delete it first');
  return {
    changes,
    async put(writer, request) {
      const { header, responses } = await writer.txn({
        compare: [modifiedAt(key, before?.modRevision ?? 0)],
        success: [putOp(request)],
      });
      const response = responses[0]?.response;
      if (response?.$case !== 'responsePut') throw failure(CHANGED_MEANWHILE);
      return { ...response.value, header };
    },
  };
}
