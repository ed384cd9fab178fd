import { expect, test, vi } from 'vitest';
import type { ConfetdError } from '../../../../src/lib/errors.ts';
import { etcdError } from '../../../../src/lib/etcd-errors.ts';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { serverStream } from '../../../../src/server/grpc/server-stream.ts';
import { type GrpcStatus, Status } from '../../../../src/server/grpc/status.ts';
import type { ServerStreamHandler, StreamMethod } from '../../../../src/server/methods/method.ts';
import { ANONYMOUS_CALLER } from '../../../../src/store/auth/types.ts';
import { VirtualClock } from '../../../sim/clock.ts';

test('a message is not sent if its permission was revoked while it was produced', async () => {
  let denial: ConfetdError | undefined;
  const open = () => ({
    authorize: () =>
      async function* () {
        yield 'public';
        denial = etcdError('permissionDenied');
        yield 'secret';
      },
    denial: () => denial,
    close: () => {},
  });
  const method: StreamMethod<object, ServerStreamHandler<object, string>> = Object.assign(open, {
    permission: 'user' as const,
  });
  const sent: string[] = [];
  const status = await new Promise<GrpcStatus | undefined>((end) => {
    const call = {
      ...{
        caller: ANONYMOUS_CALLER,
        unsentBytes: 0,
        isBackpressured: () => false,
        pause: () => {},
        resume: () => {},
      },
      send: (message: string) => void sent.push(message),
      end,
    };
    serverStream(method, { clock: new VirtualClock(), log: silentLog })(call).onMessage({});
  });
  expect(status).toMatchObject({ code: Status.PERMISSION_DENIED });
  expect(sent).toEqual(['public']);
});

test('a client that cancels before it has received a message leaks no timer', async () => {
  const open = () => ({
    authorize: () =>
      async function* () {
        yield 'part';
      },
    denial: () => undefined,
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
    ...{
      caller: ANONYMOUS_CALLER,
      unsentBytes: 4,
      isBackpressured: () => false,
      pause: () => {},
      resume: () => {},
    },
    send: () => {},
    end: () => {},
  });
  handler.onMessage({});
  await vi.waitUntil(() => schedule.mock.calls.length > 0);
  await handler.onCancel();
  expect(cancel).toHaveBeenCalled();
});
