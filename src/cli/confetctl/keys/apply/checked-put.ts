import type { Client } from '../../../../client/index.js';
import type { PutRequest } from '../../../../proto/generated/etcd_rpc.js';
import { modifiedAt, putOp } from '../../../../proto/index.js';
import type { Strictness } from '../../../../success/index.js';
import { failure } from '../../../exit-error.js';
import type { Invocation } from '../../command.js';
import type { Report } from '../../report.js';
import { rejectLeased } from './plan.js';
import { review } from './review.js';
import { CHANGED_MEANWHILE } from './write.js';

/**
 * `put --check`: reviews a put as `apply` reviews a file. Returns a writer that fails if the key has changed since.
 * `choosesLease` means that the user has said which lease the key gets.
 */
export async function reviewPut(
  invocation: Invocation,
  report: Report,
  { key, value }: PutRequest,
  choosesLease: boolean,
  strictness: Strictness,
): Promise<Pick<Client, 'put'>> {
  const client = await invocation.client();
  const [before] = (await client.range({ key })).kvs;
  const changes = [{ key, before, value }];
  if (!choosesLease) rejectLeased(changes, 'keep its lease with --ignore-lease, or delete it first');
  await review(invocation, report, changes, strictness);
  return {
    async put(request) {
      const { header, responses } = await client.txn({
        compare: [modifiedAt(key, before?.modRevision ?? 0)],
        success: [putOp(request)],
      });
      const response = responses[0]?.response;
      if (response?.$case !== 'responsePut') throw failure(CHANGED_MEANWHILE);
      return { ...response.value, header };
    },
  };
}
