import type { FleetApi } from '../../../src/fleet/api.ts';
import { toByteString } from '../../../src/lib/bytes.ts';
import { ConfetdError } from '../../../src/lib/errors.ts';
import { toKeyChange } from '../../../src/main/adapters/member-keys.ts';
import type { Member } from '../../../src/store/member/member.ts';
import type { Prng } from '../../../src/store/raft/prng.ts';
import { type Reply, RpcClient } from '../clients/rpc-client.ts';
import type { Machine } from '../machine.ts';
import type { ProcessClock } from '../process-clock.ts';
import type { World } from '../world.ts';
import { MemberWatch, type MemberWatchOptions } from './member-watch.ts';

const TIMEOUT_MS = 2_000;
const MAX_DELAY_MS = 5;

/** The cluster's API as one process of a host outside of the cluster sees it. */
export class ClusterApi implements FleetApi {
  readonly #world: World;
  readonly #process: ProcessClock;
  readonly #prng: Prng;
  readonly #rpc: RpcClient;
  #machine: Machine;
  /** The host reaches no member. */
  isPartitioned = false;

  constructor(world: World, process: ProcessClock, prng: Prng) {
    this.#world = world;
    this.#process = process;
    this.#prng = prng;
    this.#rpc = new RpcClient(world, prng);
    this.#machine = world.anyMachine(prng);
  }

  range: FleetApi['range'] = (request) => this.#call((member) => member.range(request));
  txn: FleetApi['txn'] = (request) => this.#call(async (member) => member.txn(request));
  leaseGrant: FleetApi['leaseGrant'] = (request) => this.#call((member) => member.leases.grant(request));
  leaseRevoke: FleetApi['leaseRevoke'] = (request) => this.#call((member) => member.leases.revoke(request));
  leaseKeepAlive: FleetApi['leaseKeepAlive'] = (id) => this.#call((member) => member.leases.keepAlive(id));

  watch: FleetApi['watch'] = ({ key, rangeEnd }, { revision }, listener) =>
    this.follow({
      range: { key: toByteString(key), end: toByteString(rangeEnd) },
      from: revision + 1,
      maxLagMs: MAX_DELAY_MS,
      deliver: ({ events }) => listener.changes(events.map(toKeyChange)),
      compacted: () => listener.ended('compacted'),
    });

  follow(options: MemberWatchOptions): MemberWatch {
    const ports = { world: this.#world, process: this.#process, prng: this.#prng };
    return new MemberWatch({ ...ports, isPartitioned: () => this.isPartitioned }, options);
  }

  /** Responses are delivered through the process's clock, so a paused process gets them late, and a dead one never. */
  #call<T>(run: (member: Member) => Promise<T>): Promise<T> {
    const { clock } = this.#world;
    return new Promise((resolve, reject) => {
      const onReply = (reply: Reply<T>) =>
        this.#process.enter(() => {
          if (reply.kind === 'ok') {
            resolve(reply.response);
            return;
          }
          this.#machine = this.#world.anyMachine(this.#prng);
          reject(reply.kind === 'error' ? reply.error : new ConfetdError('unavailable', reply.kind));
        });
      if (this.isPartitioned) clock.schedule(TIMEOUT_MS, () => onReply({ kind: 'timeout' }));
      else void this.#rpc.call(this.#machine, TIMEOUT_MS, run).then(onReply);
    });
  }
}
