import type { FleetApi } from '../../../src/fleet/api.ts';
import { ConfetdError } from '../../../src/lib/errors.ts';
import { memberKeys } from '../../../src/main/adapters/member-keys.ts';
import type { RangeRequest, RangeResponse } from '../../../src/proto/generated/etcd_rpc.ts';
import { Prng } from '../../../src/store/raft/prng.ts';
import { started } from '../store/member/single-member.ts';

/** etcd 3.7 answers `keysOnly` from its index, which has no leases. */
function asInEtcd37({ keysOnly }: RangeRequest, response: RangeResponse): RangeResponse {
  return keysOnly ? { ...response, kvs: response.kvs.map((kv) => ({ ...kv, lease: 0n })) } : response;
}

/** One process's connection to the store, which counts its traffic and can be cut. */
export class Connection {
  readonly api: FleetApi;
  requests = 0;
  /** The number of changed keys that its watches have delivered. */
  events = 0;
  #isCut = false;
  readonly #endWatches = new Set<() => void>();

  constructor(store: FleetApi) {
    const counted =
      <Request, Response>(call: (request: Request) => Promise<Response>) =>
      async (request: Request): Promise<Response> => {
        this.requests++;
        if (this.#isCut) throw new ConfetdError('unavailable', 'the connection is cut');
        return await call(request);
      };
    this.api = {
      range: counted(async (request) => asInEtcd37(request, await store.range(request))),
      txn: counted(async (request) => {
        const result = await store.txn(request);
        const requests = result.succeeded ? request.success : request.failure;
        for (const [index, { response }] of result.responses.entries()) {
          const asked = requests[index]?.request;
          if (asked?.$case === 'requestRange' && response?.$case === 'responseRange')
            response.value = asInEtcd37(asked.value, response.value);
        }
        return result;
      }),
      leaseGrant: counted((request) => store.leaseGrant(request)),
      leaseRevoke: counted((request) => store.leaseRevoke(request)),
      leaseKeepAlive: counted((id) => store.leaseKeepAlive(id)),
      watch: (range, after, listener) => {
        this.requests++;
        const watch = store.watch(range, after, {
          changes: (changes) => {
            this.events += changes.length;
            listener.changes(changes);
          },
          ended: (reason) => listener.ended(reason),
        });
        const close = (): void => {
          this.#endWatches.delete(end);
          watch.close();
        };
        const end = (): void => {
          close();
          listener.ended('the connection is cut');
        };
        this.#endWatches.add(end);
        if (this.#isCut) queueMicrotask(end);
        return { close };
      },
    };
  }

  cut(): void {
    this.#isCut = true;
    for (const end of [...this.#endWatches]) end();
  }

  restore(): void {
    this.#isCut = false;
  }
}

/** A real member in virtual time, as the store of a fleet. */
export async function fleetStore() {
  const { clock, member } = await started();
  const api = memberKeys(member);
  return { clock, member, api, random: new Prng(1), connect: () => new Connection(api) };
}
