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
import { ManualClock } from '../../render/engine/rig.js';
import { Wire } from '../http2/fake-socket.js';

const same = (bytes: Buffer) => bytes;
const CODEC = {
  requestSerialize: same,
  requestDeserialize: same,
  responseSerialize: same,
  responseDeserialize: same,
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
  let wire: Wire;
  const serve = (handlers: GrpcService['handlers']): void => {
    const ports = { clock, log: silentLog, maxReceiveBytes: 1_000 };
    const limits = { ...DEFAULT_HTTP2_LIMITS, maxConcurrentStreams: 1 };
    const server = grpcServer([{ definition: DEFINITION, handlers }], ports);
    new Http2Server({ serve: server, limits, clock, log: silentLog }).take(wire);
    wire.client.raw(PREFACE);
    wire.client.settings([[SETTING.initialWindowSize, 0]]);
  };
  const trailers = () => {
    const decoder = new HeaderDecoder({ tableBytes: 0, listBytes: 1_000 }, (fields) => fields);
    return decoder.decode(wire.received(FRAME.headers).at(-1)?.payload ?? Buffer.alloc(0));
  };
  beforeEach(() => {
    clock = new ManualClock();
    wire = new Wire();
  });

  it('fails if its handler throws when the client has room again', async () => {
    let hasLeft = false;
    const echo: OpenStream<Buffer, Buffer> = (call) => ({
      request: (request) => call.send(request),
      requestsEnded: () => call.end(),
      sent: () => {
        throw new Error('a bug');
      },
      left: () => {
        hasLeft = true;
        return undefined;
      },
    });
    serve({ echo });
    wire.client.headers(1, headers(DEFINITION.echo.path), false);
    wire.client.frame(FRAME.data, 0, 1, framed(Buffer.from('hello')));
    await wire.turn();
    expect(wire.data).toBe(0);
    wire.client.windowUpdate(1, 100);
    await wire.turn();
    expect(wire.data).toBe(10);
    expect(hasLeft).toBe(true);
    expect(trailers()).toContain('13');
  });

  it('still counts as one of its connection while a put continues after the deadline', async () => {
    let finish: (response: Buffer) => void = () => {};
    const put: UnaryHandler<Buffer, Buffer> = () => new Promise((resolve) => (finish = resolve));
    serve({ put });
    const call = async (id: number) => {
      wire.client.headers(id, headers(DEFINITION.put.path, 'grpc-timeout', '1S'), false);
      wire.client.frame(FRAME.data, FLAG.endStream, id, framed(Buffer.from('hello')));
      await wire.turn();
    };
    const refused = () => wire.received(FRAME.reset).map(({ stream, payload }) => [stream, payload[3]]);
    await call(1);
    clock.advance(1_000);
    await wire.turn();
    expect(trailers()).toContain('context deadline exceeded');
    await call(3);
    expect(refused()).toEqual([[3, CODE.refusedStream]]);
    finish(Buffer.alloc(0));
    await wire.turn();
    await call(5);
    expect(refused()).toHaveLength(1);
  });
});
