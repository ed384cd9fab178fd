import type { Log } from '../../../../src/lib/io/log.ts';
import { PutRequest, RangeRequest } from '../../../../src/proto/generated/etcd_rpc.ts';
import type { Member } from '../../../../src/store/member/member.ts';
import { VirtualClock } from '../../../sim/clock.ts';
import { SimHost } from '../../../sim/host.ts';

export const bytes = (text: string): Buffer => Buffer.from(text);
export const put = (key: string, value: string, lease = 0n) =>
  PutRequest.fromPartial({ key: bytes(key), value: bytes(value), lease });
export const get = (key: string) => RangeRequest.fromPartial({ key: bytes(key) });

export async function started(seed = 1, options: Parameters<SimHost['start']>[0] = {}, log?: Log) {
  const clock = new VirtualClock();
  const host = new SimHost(clock, seed);
  const member = await clock.until(host.start(options, log));
  // Wait until the member has published its attributes.
  await clock.advance(100);
  return { clock, host, member };
}

export async function textAt(clock: VirtualClock, member: Member, key: string): Promise<string | undefined> {
  const { kvs } = await clock.until(member.range(get(key)));
  return kvs[0]?.value.toString();
}
