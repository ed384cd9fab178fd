import { once } from 'node:events';
import { connect, createServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { etcdMessage } from '../../../../src/lib/etcd-errors.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { framed } from '../../../../src/proto/grpc-framing.ts';
import { MemberCalls, type MemberCallsDeps } from '../../../../src/server/proxy/member-calls.ts';
import { MemberConnection } from '../../../../src/server/proxy/member-connections.ts';
import type { Caller } from '../../../../src/store/auth/index.ts';

const METHOD = {
  path: '/a/b',
  requestSerialize: (text: string) => Buffer.from(text),
  responseDeserialize: String,
};

/** Makes one call to a member that treats it with `serve`. */
async function callMember(serve: (stream: ServerHttp2Stream) => void) {
  const server = createServer().on('stream', (stream: ServerHttp2Stream) =>
    serve(stream.on('error', () => {}).resume()),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const clock = new NodeClock();
  const connection = new MemberConnection(url, connect(url), false, clock, () => {});
  onTestFinished(() => {
    connection.destroy();
    server.close();
  });
  const deprioritize = vi.fn();
  const deps = {
    connections: { ready: async () => connection },
    endpoints: { deprioritize },
    loopDetector: { next: () => 'via' },
    clock,
  };
  const result = await new MemberCalls(deps as unknown as MemberCallsDeps)
    .unary(METHOD, 'request', { credentials: {} } as Caller, new AbortController().signal)
    .catch((error: { code: string; message: string }) => `${error.code}: ${error.message}`);
  return [result, deprioritize.mock.calls.length];
}

const failWith = (status: number, message: string) => (stream: ServerHttp2Stream) =>
  stream.respond({ 'grpc-status': status, 'grpc-message': message }, { endStream: true });

const respondWith = (bytes: Buffer) => (stream: ServerHttp2Stream) => {
  stream.respond({}, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': 0 })).end(bytes);
};

test.each([
  ['a response', respondWith(framed(Buffer.from('response'))), 'response', 0],
  ["the member's error", failWith(7, 'not%20allowed'), 'permission_denied: not allowed', 0],
  ['an unavailable member, which is tried last', failWith(14, 'no leader'), 'unavailable: no leader', 1],
  [
    'a rejected empty token',
    failWith(16, etcdMessage('invalidAuthToken')),
    `invalid_argument: ${etcdMessage('userEmpty')}`,
    0,
  ],
  [
    'a compressed response',
    respondWith(Buffer.from([1, 0, 0, 0, 0])),
    "internal: confetd: the member's response",
    0,
  ],
  [
    'a lost connection',
    (stream: ServerHttp2Stream) => stream.session?.destroy(),
    'unavailable: confetd: lost the member',
    0,
  ],
])('the caller learns of %s', async (_name, serve, result, demotions) => {
  expect(await callMember(serve)).toEqual([expect.stringContaining(result), demotions]);
});
