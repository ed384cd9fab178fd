import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import http2 from 'node:http2';
import net from 'node:net';
import { Client, credentials, Server, ServerCredentials, status } from '@grpc/grpc-js';
import * as fc from 'fast-check';
import { afterEach, assert, describe, expect, test } from 'vitest';
import {
  HandshakeResult,
  MessageBatch,
  type PeerRequest,
  type PeerResponse,
  PeerService,
  SnapshotChunk,
  type Welcome,
} from '../../../../src/proto/generated/peer.ts';
import { type Message, MessageType } from '../../../../src/proto/generated/raft.ts';
import { framed } from '../../../../src/proto/grpc-framing.ts';
import { eventually } from '../../../support/daemon.ts';
import { append, createHello, entry, message, type NodeOptions, PeerNode } from './harness.ts';

const closing: (() => Promise<void>)[] = [];
afterEach(async () => {
  await Promise.all(closing.splice(0).map((close) => close()));
});

async function start(id: bigint, options?: NodeOptions): Promise<PeerNode> {
  const node = await PeerNode.start(id, options);
  closing.push(() => node.close());
  return node;
}

/** Checks that the node still accepts messages from a member. */
async function expectHealthy(node: PeerNode): Promise<void> {
  const other = await start(2n);
  const before = node.host.received.length;
  other.transport.setPeers([{ id: node.id, peerUrls: [node.port.url] }]);
  other.transport.send([append(2n, node.id, 1, 10)]);
  await node.host.until(() => node.host.received.length > before);
}

/** Makes a call that sends these frames verbatim; resolves with the gRPC status. */
function rawCall(
  node: PeerNode,
  path: string,
  frames: readonly Buffer[],
  headers: http2.OutgoingHttpHeaders = {},
): Promise<{ status: string | undefined; welcomed: boolean }> {
  return new Promise((resolve) => {
    const session = http2.connect(node.port.url);
    session.on('error', () => {});
    const stream = session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      ...headers,
    });
    let grpcStatus: string | undefined;
    let welcomed = false;
    const read = (received: http2.IncomingHttpHeaders): void => {
      const value = received['grpc-status'];
      if (typeof value === 'string') grpcStatus = value;
    };
    const remaining = [...frames];
    const next = (): void => {
      const frame = remaining.shift();
      if (frame !== undefined && !stream.destroyed) stream.write(frame);
      if (remaining.length === 0) stream.end();
    };
    stream.on('response', read);
    stream.on('trailers', read);
    stream.on('data', () => {
      welcomed = true;
      next();
    });
    stream.on('error', () => {});
    stream.on('end', () => stream.close());
    stream.on('close', () => {
      session.destroy();
      resolve({ status: grpcStatus, welcomed });
    });
    next();
  });
}

const HELLO = framed(MessageBatch.encode({ hello: createHello(5n), to: 1n, messages: [] }).finish());
const batchOf = (messages: Message[]): Buffer =>
  framed(MessageBatch.encode({ hello: undefined, to: 0n, messages }).finish());
const { path } = PeerService.messages;

describe('invalid input on the peer port', () => {
  test('random bytes close only their own connection', async () => {
    const node = await start(1n);
    const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1');
    for (let round = 0; round < 60; round++) {
      await new Promise<void>((resolve) => {
        const socket = net.connect(node.port.port, '127.0.0.1');
        socket.on('error', () => {});
        socket.on('close', () => resolve());
        socket.on('data', () => {});
        const bytes = randomBytes(1 + ((round * 37) % 600));
        if (round % 2 === 0) socket.write(bytes);
        else socket.write(Buffer.concat([preface, Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]), bytes]));
        setTimeout(() => (round % 3 === 0 ? socket.resetAndDestroy() : socket.destroy()), 3);
      });
    }
    await expectHealthy(node);
  });

  const withGap = message(5n, 1n, {
    index: 4,
    entries: [entry(5, Buffer.from('x')), entry(7, Buffer.from('y'))],
  });
  test.each<[string, Buffer]>([
    ['a payload that is no message', framed(Buffer.from([0x1a, 0x05, 0xff]))],
    ['a batch without messages', framed(Buffer.alloc(0))],
    ['a payload of unknown fields', framed(Buffer.alloc(500, 0x78))],
    ['a number beyond 2^53', framed(Buffer.from([0x1a, 10, 0x20, ...Array(8).fill(0xff), 0x7f]))],
    ['a message of another member', batchOf([append(6n, 1n, 1, 3)])],
    ['a message to another member', batchOf([append(5n, 3n, 1, 3)])],
    ['a local-only message', batchOf([message(5n, 1n, { type: MessageType.HUP })])],
    ['a SNAP message without a snapshot', batchOf([message(5n, 1n, { type: MessageType.SNAP })])],
    ['a message of an unknown type', batchOf([message(5n, 1n, { type: 99 as MessageType })])],
    ['entries with a gap', batchOf([withGap])],
  ])('an invalid batch (%s) ends an admitted stream and logs its sender', async (_what, frame) => {
    const lines: [object, string][] = [];
    const log = {
      debug() {},
      info() {},
      error() {},
      warn: (...line: [object, string]) => void lines.push(line),
    };
    const node = await start(1n, { log });
    const result = await rawCall(node, path, [HELLO, frame]);
    expect(result).toEqual({ status: String(status.INVALID_ARGUMENT), welcomed: true });
    expect(lines).toEqual([
      [
        expect.objectContaining({ peer: 'm5' }) as object,
        expect.stringMatching(/^closing the stream of a peer that sent invalid data: /) as string,
      ],
    ]);
    expect(node.host.received).toEqual([]);
    await expectHealthy(node);
  });

  test.each<[string, Buffer, number]>([
    ['a frame with a huge length', Buffer.from([0, 255, 255, 255, 255]), status.RESOURCE_EXHAUSTED],
    ['a compressed frame', Buffer.from([1, 0, 0, 0, 1, 0]), status.INTERNAL],
  ])('an invalid frame (%s) ends its stream', async (_what, frame, code) => {
    const node = await start(1n);
    expect(await rawCall(node, path, [HELLO, frame])).toEqual({ status: String(code), welcomed: true });
    expect(node.host.received).toEqual([]);
    await expectHealthy(node);
  });

  test.each<[string, Buffer[]]>([
    ['nothing', []],
    [
      'messages with the hello',
      [framed(MessageBatch.encode({ hello: createHello(5n), to: 1n, messages: [withGap] }).finish())],
    ],
    ['messages before the welcome', [Buffer.concat([HELLO, batchOf([append(5n, 1n, 1, 1)])])]],
    [
      'a hello of 100 KB',
      [
        framed(
          MessageBatch.encode({
            hello: createHello(5n, ['x'.repeat(100_000)]),
            to: 1n,
            messages: [],
          }).finish(),
        ),
      ],
    ],
  ])('a stream without a valid hello (%s) is not admitted', async (_what, frames) => {
    const node = await start(1n);
    await rawCall(node, path, frames);
    expect(node.host.received).toEqual([]);
    await expectHealthy(node);
  });

  test.each([path, PeerService.call.path])('a call without a request (%s) times out', async (called) => {
    const node = await start(1n, { limits: { handshakeMs: 50 } });
    const session = http2.connect(node.port.url);
    closing.push(async () => session.destroy());
    const stream = session.request(
      { ':method': 'POST', ':path': called, 'content-type': 'application/grpc' },
      { endStream: false },
    );
    const [headers] = (await once(stream, 'response')) as [http2.IncomingHttpHeaders];
    expect(headers['grpc-status']).toBe(String(status.DEADLINE_EXCEEDED));
  });

  test('random bytes after a hello affect only their stream', async () => {
    const node = await start(1n);
    await fc.assert(
      fc.property(fc.uint8Array({ minLength: 1, maxLength: 200 }), async (bytes) => {
        await rawCall(node, path, [HELLO, framed(bytes)]);
      }),
      { numRuns: 40 },
    );
    await expectHealthy(node);
  });

  test('invalid calls fail with a gRPC status', async () => {
    const node = await start(1n);
    const unimplemented = { status: String(status.UNIMPLEMENTED), welcomed: false };
    expect(await rawCall(node, '/peerpb.Peer/Nonsense', [HELLO])).toEqual(unimplemented);
    const internal = { status: String(status.INTERNAL), welcomed: false };
    expect(await rawCall(node, path, [HELLO], { 'content-type': 'text/html' })).toEqual(internal);
    expect(await rawCall(node, PeerService.call.path, [])).toEqual(internal);
    expect(await rawCall(node, PeerService.call.path, [framed(Buffer.from([0x0a, 0xff]))])).toEqual(internal);
    const { path: install } = PeerService.installSnapshot;
    expect(await rawCall(node, install, [])).toEqual(internal);
    expect(await rawCall(node, install, [framed(Buffer.alloc(50, 0xff))])).toEqual(internal);
    const part = {
      hello: createHello(5n),
      to: 1n,
      message: append(5n, 1n, 1, 1),
      data: Buffer.alloc(0),
      digest: Buffer.alloc(0),
    };
    expect(await rawCall(node, install, [framed(SnapshotChunk.encode(part).finish())])).toEqual(internal);
    await expectHealthy(node);
  });

  test('an invalid response fails the call and the handshake', async () => {
    const one = await start(1n);
    const badServer = http2.createServer();
    badServer.on('sessionError', () => {});
    badServer.on('stream', (stream: http2.ServerHttp2Stream, headers) => {
      stream.on('error', () => {});
      stream.respond({ ':status': 200, 'content-type': 'application/grpc' });
      stream.end(headers[':path'] === path ? Buffer.from([0, 0, 0, 0, 2, 255, 255]) : randomBytes(100));
    });
    await new Promise<void>((resolve) => badServer.listen(0, '127.0.0.1', resolve));
    closing.push(() => new Promise((resolve) => badServer.close(() => resolve())));
    const url = `http://127.0.0.1:${(badServer.address() as net.AddressInfo).port}`;
    const request: PeerRequest = {
      hello: undefined,
      to: 0n,
      kind: { $case: 'describe', value: { about: 0n } },
    };
    await expect(one.network.call(url, request, 500)).rejects.toMatchObject({ code: 'unavailable' });
    one.transport.setPeers([{ id: 2n, peerUrls: [url] }]);
    await new Promise((resolve) => setTimeout(resolve, 50));
    expect(one.transport.activeSince(2n)).toBeUndefined();
    one.transport.setPeers([]);
  });
});

describe('interoperability with grpc-js', () => {
  test('serves a client of grpc-js', async () => {
    const node = await start(1n);
    const client = new Client(`127.0.0.1:${node.port.port}`, credentials.createInsecure());
    closing.push(async () => client.close());
    const { messages, call } = PeerService;
    const reply = await new Promise<PeerResponse | undefined>((resolve, reject) => {
      const request: PeerRequest = { hello: createHello(5n), to: 1n, kind: undefined };
      client.makeUnaryRequest(
        call.path,
        call.requestSerialize,
        call.responseDeserialize,
        request,
        (error, response) => (error === null ? resolve(response) : reject(error)),
      );
    });
    expect(reply?.handshake).toBe(HandshakeResult.ADMITTED);
    const stream = client.makeBidiStreamRequest(
      messages.path,
      messages.requestSerialize,
      messages.responseDeserialize,
    );
    stream.on('data', (welcome: Welcome) => {
      expect(welcome).toMatchObject({ handshake: HandshakeResult.ADMITTED, hello: node.host.hello });
      stream.write({ hello: undefined, to: 0n, messages: [append(5n, 1n, 1, 10)] });
    });
    stream.write({ hello: createHello(5n), to: 1n, messages: [] });
    await node.host.until(() => node.host.received.length === 1);
    const ended = new Promise((resolve) => stream.on('status', resolve));
    stream.end();
    expect(await ended).toMatchObject({ code: status.OK });
  });

  test('calls a server of grpc-js', async () => {
    const server = new Server();
    const received: Message[] = [];
    server.addService(PeerService, {
      messages: (stream: import('@grpc/grpc-js').ServerDuplexStream<MessageBatch, Welcome>) => {
        stream.on('data', ({ hello, messages }: MessageBatch) => {
          received.push(...messages);
          if (hello !== undefined)
            stream.write({ handshake: HandshakeResult.ADMITTED, hello: createHello(2n), ticket: '' });
        });
        stream.on('end', () => stream.end());
      },
      installSnapshot: (_stream: unknown, done: (error: Error) => void) => done(new Error('no')),
      call: (_call: unknown, done: (error: null, response: PeerResponse) => void) =>
        done(null, { handshake: HandshakeResult.ADMITTED, error: undefined, kind: undefined }),
    });
    const port = await new Promise<number>((resolve, reject) =>
      server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) =>
        error === null ? resolve(bound) : reject(error),
      ),
    );
    closing.push(async () => server.forceShutdown());
    const one = await start(1n);
    one.transport.setPeers([{ id: 2n, peerUrls: [`http://127.0.0.1:${port}`] }]);
    one.transport.send([append(1n, 2n, 1, 200_000), append(1n, 2n, 2, 10)]);
    await eventually(() => assert(received.length === 2));
    expect(received.map(({ index }) => index)).toEqual([0, 1]);
    const request: PeerRequest = { hello: undefined, to: 0n, kind: undefined };
    await expect(one.transport.call(2n, request, 1_000)).resolves.toMatchObject({
      handshake: HandshakeResult.ADMITTED,
    });
  });
});
