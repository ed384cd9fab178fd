import { expect, test, vi } from 'vitest';
import type { ConfetdError } from '../../../../src/lib/errors.js';
import { etcdError } from '../../../../src/lib/etcd-errors.js';
import { silentLog } from '../../../../src/lib/io/log.js';
import { serverStream } from '../../../../src/server/grpc/server-stream.js';
import { type GrpcStatus, Status } from '../../../../src/server/grpc/status.js';
import type { Messages, StreamMethod } from '../../../../src/server/methods/method.js';
import { ANONYMOUS_CALLER } from '../../../../src/store/auth/types.js';
import { VirtualClock } from '../../../sim/clock.js';

test('a message is not sent if the permission for it was revoked while it was made', async () => {
  let refusal: ConfetdError | undefined;
  const open = () => ({
    admit: () =>
      async function* () {
        yield 'public';
        refusal = etcdError('permissionDenied');
        yield 'secret';
      },
    refusal: () => refusal,
    close: () => {},
  });
  const method: StreamMethod<object, Messages<object, string>> = Object.assign(open, {
    permission: 'user' as const,
  });
  const sent: string[] = [];
  const status = await new Promise<GrpcStatus | undefined>((end) => {
    const call = {
      ...{
        caller: ANONYMOUS_CALLER,
        unsentBytes: 0,
        mustWait: () => false,
        pause: () => {},
        resume: () => {},
      },
      send: (message: string) => void sent.push(message),
      end,
    };
    serverStream(method, { clock: new VirtualClock(), log: silentLog })(call).request({});
  });
  expect(status).toMatchObject({ code: Status.PERMISSION_DENIED });
  expect(sent).toEqual(['public']);
});

test('a client that leaves before it has received a message leaves no timer behind', async () => {
  const open = () => ({
    admit: () =>
      async function* () {
        yield 'part';
      },
    refusal: () => undefined,
    close: () => {},
  });
  const clock = new VirtualClock();
  const cancel = vi.fn();
  const schedule = vi.spyOn(clock, 'schedule').mockReturnValue({ cancel });
  const method = Object.assign(open, { permission: 'user' as const });
  const handler = serverStream(
    method,
    { clock, log: silentLog },
    60_000,
  )({
    ...{ caller: ANONYMOUS_CALLER, unsentBytes: 4, mustWait: () => false, pause: () => {}, resume: () => {} },
    send: () => {},
    end: () => {},
  });
  handler.request({});
  await vi.waitUntil(() => schedule.mock.calls.length > 0);
  await handler.left();
  expect(cancel).toHaveBeenCalled();
});
