import { once } from 'node:events';
import { constants } from 'node:http2';
import { describe, expect, test, vi } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { framed } from '../../../../src/proto/grpc-framing.ts';
import type { GrpcService, OpenStream, UnaryHandler } from '../../../../src/server/grpc/call.ts';
import type { CallDeps } from '../../../../src/server/grpc/incoming-call.ts';
import { grpcServer } from '../../../../src/server/grpc/server.ts';
import { ManualClock } from '../../../support/clocks.ts';
import { post, resetCode, roundTrips, startServer } from '../http2/rig.ts';

const identity = (bytes: Buffer) => bytes;
const CODEC = {
  requestSerialize: identity,
  requestDeserialize: identity,
  responseSerialize: identity,
  responseDeserialize: identity,
};
const DEFINITION = {
  echo: { ...CODEC, path: '/test.Echo/Echo', requestStream: true, responseStream: true },
  put: { ...CODEC, path: '/test.Echo/Put', requestStream: false, responseStream: false },
};

/** Starts a server that allows one call at a time. */
async function start(handlers: GrpcService['handlers'], queueing: Pick<CallDeps, 'queue'> = {}) {
  const clock = new ManualClock();
  const deps = { clock, log: silentLog, maxReceiveBytes: 1_000, ...queueing };
  const serve = grpcServer([{ definition: DEFINITION, handlers }], deps);
  const { connect, sockets } = await startServer(serve, { maxConcurrentStreams: 1 }, clock);
  const session = await connect();
  const call = (path: string, more = {}) => {
    const request = post(session, { ':path': path, 'content-type': 'application/grpc', ...more });
    request.write(framed(Buffer.from('hello')));
    return request.resume();
  };
  return { clock, session, sockets, call };
}

describe('a gRPC call', () => {
  test('fails if its handler throws in onReady', async () => {
    let isCancelled = false;
    const echo: OpenStream<Buffer, Buffer> = (call) => ({
      onMessage: (request) => call.send(request),
      onHalfClose: () => call.end(),
      onReady: () => {
        throw new Error('a bug');
      },
      onCancel: () => {
        isCancelled = true;
        return undefined;
      },
    });
    const { call } = await start({ echo });
    const [trailers] = await once(call(DEFINITION.echo.path), 'trailers');
    expect([trailers['grpc-status'], isCancelled]).toEqual(['13', true]);
  });

  test('keeps its stream slot while a put continues after the deadline', async () => {
    const puts: ((response: Buffer) => void)[] = [];
    const put: UnaryHandler<Buffer, Buffer> = () => new Promise((resolve) => puts.push(resolve));
    const { clock, session, call } = await start({ put });
    const callPut = () => call(DEFINITION.put.path, { 'grpc-timeout': '1S' }).end();
    const expired = once(callPut(), 'response');
    await roundTrips(session);
    clock.advance(1_000);
    expect((await expired)[0]['grpc-message']).toBe('context deadline exceeded');
    expect(await resetCode(callPut())).toBe(constants.NGHTTP2_REFUSED_STREAM);
    puts[0]?.(Buffer.alloc(0));
    callPut();
    await expect.poll(() => puts).toHaveLength(2);
  });
});

describe('a gRPC call that waits in the queue', () => {
  async function queued() {
    const put = vi.fn(async (request: Buffer) => request);
    const add = vi.fn<(start: () => void) => void>();
    const server = await start({ put }, { queue: { add } });
    const request = server.call(DEFINITION.put.path, { 'grpc-timeout': '1S' }).end();
    await roundTrips(server.session);
    expect(add).toHaveBeenCalledOnce();
    return { ...server, put, request, dequeue: () => add.mock.lastCall?.[0]() };
  }

  test('runs when it is its turn', async () => {
    const { put, request, dequeue } = await queued();
    expect(put).not.toHaveBeenCalled();
    dequeue();
    expect((await once(request, 'trailers'))[0]['grpc-status']).toBe('0');
  });

  test('does not run after its deadline', async () => {
    const { put, clock, dequeue } = await queued();
    clock.advance(1_000);
    dequeue();
    expect(put).not.toHaveBeenCalled();
  });

  test('does not run if the server has just closed its connection', async () => {
    const { put, sockets, dequeue } = await queued();
    sockets[0]?.destroy();
    dequeue();
    expect(put).not.toHaveBeenCalled();
  });
});
