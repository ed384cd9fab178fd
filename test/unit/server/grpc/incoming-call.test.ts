import { beforeEach, describe, expect, it } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.js';
import { framed } from '../../../../src/proto/grpc-framing.js';
import type { GrpcService, OpenStream, UnaryHandler } from '../../../../src/server/grpc/call.js';
import { grpcServer } from '../../../../src/server/grpc/server.js';
import { CODE } from '../../../../src/server/http2/errors.js';
import { FLAG, FRAME, PREFACE, SETTING } from '../../../../src/server/http2/frames.js';
import { HeaderDecoder } from '../../../../src/server/http2/hpack/decoder.js';
import { HeaderEncoder } from '../../../../src/server/http2/hpack/encoder.js';
import { DEFAULT_HTTP2_LIMITS } from '../../../../src/server/http2/limits.js';
import { Http2Server } from '../../../../src/server/http2/server.js';
import { ManualClock } from '../../../support/clocks.js';
import { FakeSocket } from '../http2/fake-socket.js';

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

const headers = (path: string, ...more: string[]) =>
  new HeaderEncoder().encode([
    ...[':method', 'POST', ':scheme', 'http', ':path', path, 'content-type', 'application/grpc', ...more],
  ]);

describe('a gRPC call', () => {
  let clock: ManualClock;
  let socket: FakeSocket;
  const serve = (handlers: GrpcService['handlers']): void => {
    const deps = { clock, log: silentLog, maxReceiveBytes: 1_000 };
    const limits = { ...DEFAULT_HTTP2_LIMITS, maxConcurrentStreams: 1 };
    const server = grpcServer([{ definition: DEFINITION, handlers }], deps);
    new Http2Server({ serve: server, limits, clock, log: silentLog }).accept(socket);
    socket.client.raw(PREFACE);
    socket.client.settings([[SETTING.initialWindowSize, 0]]);
  };
  const trailers = () => {
    const decoder = new HeaderDecoder({ tableBytes: 0, listBytes: 1_000 }, (fields) => fields);
    return decoder.decode(socket.received(FRAME.headers).at(-1)?.payload ?? Buffer.alloc(0));
  };
  beforeEach(() => {
    clock = new ManualClock();
    socket = new FakeSocket();
  });

  it('fails if its handler throws in onReady', async () => {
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
    serve({ echo });
    socket.client.headers(1, headers(DEFINITION.echo.path), false);
    socket.client.frame(FRAME.data, 0, 1, framed(Buffer.from('hello')));
    await socket.flush();
    expect(socket.data).toBe(0);
    socket.client.windowUpdate(1, 100);
    await socket.flush();
    expect(socket.data).toBe(10);
    expect(isCancelled).toBe(true);
    expect(trailers()).toContain('13');
  });

  it('keeps its stream slot while a put continues after the deadline', async () => {
    let finish: (response: Buffer) => void = () => {};
    const put: UnaryHandler<Buffer, Buffer> = () => new Promise((resolve) => (finish = resolve));
    serve({ put });
    const call = async (id: number) => {
      socket.client.headers(id, headers(DEFINITION.put.path, 'grpc-timeout', '1S'), false);
      socket.client.frame(FRAME.data, FLAG.endStream, id, framed(Buffer.from('hello')));
      await socket.flush();
    };
    const resets = () => socket.received(FRAME.reset).map(({ stream, payload }) => [stream, payload[3]]);
    await call(1);
    clock.advance(1_000);
    await socket.flush();
    expect(trailers()).toContain('context deadline exceeded');
    await call(3);
    expect(resets()).toEqual([[3, CODE.refusedStream]]);
    finish(Buffer.alloc(0));
    await socket.flush();
    await call(5);
    expect(resets()).toHaveLength(1);
  });
});
