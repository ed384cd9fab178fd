import { type FleetApi, toEntry, withPrefix } from '../../../../src/fleet/api.ts';
import { ProcessLeases } from '../../../../src/fleet/leases/process-leases.ts';
import { Session } from '../../../../src/fleet/queue/session.ts';
import { afterAction, type RolloutAction } from '../../../../src/fleet/rollout/actions.ts';
import { listRollouts } from '../../../../src/fleet/rollout/list.ts';
import { ROLLOUTS_PREFIX } from '../../../../src/fleet/rollout/record.ts';
import { SlotCoordinator } from '../../../../src/fleet/rollout/slot-coordinator.ts';
import { type Clock, sleep } from '../../../../src/lib/io/clock.ts';
import { type Log, silentLog } from '../../../../src/lib/io/log.ts';
import { RangeRequest } from '../../../../src/proto/generated/etcd_rpc.ts';
import { modifiedAt, putOp } from '../../../../src/proto/operations.ts';
import type { SlotRequest } from '../../../../src/render/reconcile/rollout/rollout-slots.ts';
import { Prng } from '../../../../src/store/raft/prng.ts';

export interface Process {
  readonly name: string;
  /** Identifies the machine. Of its processes, only the newest runs. */
  readonly host: number;
  readonly pid?: number;
  readonly log?: Log;
}

export function coordinator(api: FleetApi, clock: Clock, { name, host, pid = 1, log = silentLog }: Process) {
  const leases = new ProcessLeases({ pid, host, isRunning: () => false }, new Prng(1));
  const deps = { api, clock, leases, random: new Prng(host), log };
  const session = new Session(deps);
  return { leases, session, slots: new SlotCoordinator(() => name, { ...deps, session }) };
}

/** Asks as the renderer does, until the decision is no longer pending. */
export async function decided(slots: SlotCoordinator, clock: Clock, request: SlotRequest) {
  for (;;) {
    const available = new AbortController();
    slots.onAvailable(() => available.abort());
    const decision = await slots.acquire(request);
    if (decision.status !== 'pending') return decision;
    await sleep(clock, decision.retryMs, available.signal);
  }
}

/** Reads the only rollout. */
export async function readRollout(api: FleetApi) {
  const { header, kvs } = await api.range(RangeRequest.fromPartial(withPrefix(ROLLOUTS_PREFIX)));
  if (header === undefined) throw new Error('no header');
  return { header, rollout: listRollouts(kvs.map(toEntry)).rollouts[0] };
}

/** Returns false if there is no rollout, or if it has changed meanwhile. */
export async function control(api: FleetApi, action: RolloutAction): Promise<boolean> {
  const { header, rollout } = await readRollout(api);
  if (rollout === undefined) return false;
  const key = Buffer.from(ROLLOUTS_PREFIX + rollout.name);
  const value = Buffer.from(JSON.stringify(afterAction(rollout, action, header, { author: 'alice', at: 0 })));
  const compare = [modifiedAt(key, rollout.modRevision)];
  return (await api.txn({ compare, success: [putOp({ key, value })], failure: [] })).succeeded;
}
