import { expect } from 'vitest';
import * as mvcc from '../../../src/proto/generated/etcd_kv.ts';
import { bytes, Rpc, type WatchStream } from '../../compat/etcd/rpc.ts';
import type { ClusterMember } from '../../support/cluster-member.ts';
import type { Value } from '../../support/linearizability/history.ts';

/** A change as reported by a watch. */
export interface Change {
  readonly key: string;
  readonly value: Value;
}

/** A member's history, collected by a single watch on all keys from revision 1. */
export class MemberHistory {
  readonly #name: string;
  readonly #rpc: Rpc;
  readonly #watchStream: WatchStream;
  readonly #watchId: bigint;

  private constructor(name: string, rpc: Rpc, watchStream: WatchStream, watchId: bigint) {
    this.#name = name;
    this.#rpc = rpc;
    this.#watchStream = watchStream;
    this.#watchId = watchId;
  }

  static async open(member: ClusterMember): Promise<MemberHistory> {
    const rpc = new Rpc(member.endpoint);
    const watchStream = rpc.watchStream();
    const { watchId } = await watchStream.created({
      key: bytes('\0'),
      rangeEnd: bytes('\0'),
      startRevision: 1,
    });
    return new MemberHistory(member.name, rpc, watchStream, watchId);
  }

  /**
   * Waits for revisions 2 to `newest`, returns them and closes the watch. Each revision must have exactly one event,
   * because no workload writes two keys in one transaction.
   */
  async upTo(newest: number): Promise<Change[]> {
    try {
      const events = (): mvcc.Event[] => this.#watchStream.events(this.#watchId);
      await this.#watchStream.waitFor(
        () => ((events().at(-1)?.kv?.modRevision ?? 0) >= newest ? true : undefined),
        20_000,
      );
      const all = events().filter(({ kv }) => (kv?.modRevision ?? 0) <= newest);
      const mismatch = all.findIndex(({ kv }, at) => kv?.modRevision !== at + 2);
      expect([this.#name, mismatch], 'a revision missing, twice, or out of order').toEqual([this.#name, -1]);
      return all.map(({ type, kv }) => ({
        key: kv?.key.toString('latin1') ?? '',
        value: type === mvcc.Event_EventType.DELETE ? null : (kv?.value.toString('latin1') ?? ''),
      }));
    } finally {
      this.#rpc.close();
    }
  }
}
