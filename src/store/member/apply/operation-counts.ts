import type { TxnResponse } from '../../../proto/generated/etcd_rpc.ts';
import type { RequestKind } from '../log/entry-codec.ts';

/** The operations of the v3 API that a member has executed since its start, including those within transactions. */
export class OperationCounts {
  puts = 0;
  deletes = 0;
  ranges = 0;
  txns = 0;

  /** Counts a request that has succeeded. */
  record(kind: RequestKind['$case'], response: unknown): void {
    if (kind === 'put') this.puts++;
    else if (kind === 'deleteRange') this.deletes++;
    else if (kind === 'range') this.ranges++;
    else if (kind === 'txn') {
      this.txns++;
      this.#recordBranch(response as TxnResponse);
    }
  }

  #recordBranch({ responses }: TxnResponse): void {
    for (const { response } of responses) {
      if (response?.$case === 'responsePut') this.puts++;
      else if (response?.$case === 'responseDeleteRange') this.deletes++;
      else if (response?.$case === 'responseRange') this.ranges++;
      else if (response?.$case === 'responseTxn') this.#recordBranch(response.value);
    }
  }
}
