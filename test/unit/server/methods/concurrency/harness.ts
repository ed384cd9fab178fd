import type { Thenable } from '../../../../../src/lib/thenable.ts';
import { RangeRequest } from '../../../../../src/proto/generated/etcd_rpc.ts';
import { createMethodTable } from '../../../../../src/server/methods/table.ts';
import { type Caller, NO_CREDENTIALS } from '../../../../../src/store/auth/types.ts';
import { VirtualClock } from '../../../../sim/clock.ts';
import { SimHost } from '../../../../sim/host.ts';

export const bytes = (text: string): Buffer => Buffer.from(text);

/** The method table of a real member, in virtual time. */
export async function started() {
  const clock = new VirtualClock();
  const host = new SimHost(clock, 1);
  const member = await clock.until(host.start());
  await clock.advance(100);
  const versions = { server: '3.4.23', cluster: '3.4.0' };
  const methods = createMethodTable({ member, clock, versions, electionTimeoutMs: 1_000 });
  const until = <T>(result: Thenable<T>) => clock.until(result);
  return {
    ...{ clock, member, methods, until },
    grant: (ID: bigint, TTL = 100) => until(methods.Lease.leaseGrant({ ID, TTL })),
    /** The keys of a queue's waiters, oldest first. */
    waiters: async (name: string) => {
      const request = RangeRequest.fromPartial({ key: bytes(`${name}/`), rangeEnd: bytes(`${name}0`) });
      const { kvs } = await until(methods.KV.range(request));
      return kvs
        .sort((a, b) => a.createRevision - b.createRevision)
        .map(({ key }) => key.toString().slice(name.length + 1));
    },
  };
}

/** A caller that can disconnect. */
export function client(requiresLeader = false): Caller & { disconnect(): void } {
  const listeners: (() => void)[] = [];
  return {
    requiresLeader,
    address: '',
    certificate: '',
    credentials: NO_CREDENTIALS,
    onDisconnect: (listener) => void listeners.push(listener),
    disconnect: () => {
      for (const listener of listeners) listener();
    },
  };
}

/** Returns an object that receives the value or the error when the result settles. */
export function track<T>(result: Thenable<T>): { value?: T; error?: unknown } {
  const outcome: { value?: T; error?: unknown } = {};
  result.then(
    (value) => {
      outcome.value = value;
    },
    (error: unknown) => {
      outcome.error = error;
    },
  );
  return outcome;
}
