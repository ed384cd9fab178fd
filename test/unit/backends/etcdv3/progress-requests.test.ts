import { expect, test, vi } from 'vitest';
import { ProgressRequests } from '../../../../src/backends/etcdv3/progress-requests.ts';
import { StatusResponse } from '../../../../src/proto/generated/etcd_rpc.ts';
import { VirtualClock } from '../../../sim/clock.ts';

/** The watcher is at member 1. Without a version, the server rejects the request for its status. */
async function setup(version: string | undefined, responder = 1n) {
  const clock = new VirtualClock();
  const send = vi.fn();
  const status = async () => {
    if (version === undefined) throw new Error('permission denied');
    return StatusResponse.fromPartial({ version, header: { memberId: responder } });
  };
  const requests = new ProgressRequests({ client: { status }, clock, endpoint: 'a', memberId: 1n, send });
  const waitedMs = async (): Promise<number> => {
    const startMs = clock.monotonicMs();
    await clock.until(requests.request());
    return clock.monotonicMs() - startMs;
  };
  await waitedMs();
  await waitedMs();
  return { requests, send, waitedMs };
}

test.each([
  ['3.4.23', 1n, false],
  ['3.5.12', 1n, false],
  ['3.5.13', 1n, true],
  ['3.6.0-rc.1', 1n, true],
  ['unknown', 1n, false],
  [undefined, 1n, false],
  ['3.6.0', 2n, false],
])('version %s of member %s gets requests: %s', async (version, responder, isAsked) => {
  const { send } = await setup(version, responder);
  expect(send.mock.calls.length > 0).toBe(isAsked);
});

test('waits only for a server that has responded to the previous request', async () => {
  const { requests, waitedMs } = await setup('3.6.0');
  expect(await waitedMs()).toBe(0);
  requests.onResponse();
  const answered = requests.request();
  requests.onResponse();
  await answered;
  expect([await waitedMs(), await waitedMs()]).toEqual([1_000, 0]);
});
