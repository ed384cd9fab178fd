import { once } from 'node:events';
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  KVService,
  RangeResponse,
  WatchRequest,
  WatchResponse,
  WatchService,
} from '../../../src/proto/generated/etcd_rpc.ts';
import { framed, MESSAGE_PREFIX_BYTES, MessageReader } from '../../../src/proto/grpc-framing.ts';
import { MAX_UNSENT_BYTES } from '../../../src/server/http2/backlog.ts';
import { Child } from '../../support/child.ts';
import { claimPort, eventually, scratch, spawnConfetd } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { bytes, put, range } from './rpc.ts';
import { KINDS, type Kind } from './servers.ts';

const KEYS = 100;
const VALUE = 'v'.repeat(50_000);
const READERS = 10;

/** Starts a server whose client port has this scheme, and connects to it. */
async function connectToNewServer(kind: Kind, scheme: string): Promise<ClientHttp2Session> {
  const url = `${scheme}://127.0.0.1:${await claimPort()}`;
  const directory = scratch();
  const peerUrl = `http://127.0.0.1:${await claimPort()}`;
  const args = [
    ...['--data-dir', join(directory, 'data'), '--auto-tls'],
    ...['--listen-client-urls', url, '--advertise-client-urls', url, '--listen-peer-urls', peerUrl],
  ];
  const server =
    kind === 'etcd' ? new Child(peer('etcd') ?? 'etcd', args) : spawnConfetd(['--no-render', ...args]);
  onTestFinished(async () => {
    await server.end('SIGKILL');
  });
  const session = await eventually(
    async () => {
      const attempt = connect(url, { rejectUnauthorized: false, maxSessionMemory: 100 });
      await once(attempt, 'remoteSettings');
      return attempt;
    },
    { timeoutMs: 30_000, what: () => server.output },
  );
  onTestFinished(() => session.destroy());
  session.setLocalWindowSize(2 ** 30);
  return session;
}

function open(session: ClientHttp2Session, path: string): ClientHttp2Stream {
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' };
  return session.request(headers);
}

async function* messagesOf(stream: ClientHttp2Stream): AsyncGenerator<Buffer, undefined> {
  const reader = new MessageReader(2 ** 30);
  for await (const chunk of stream) yield* reader.read(chunk as Buffer);
}

async function nextMessage(messages: AsyncGenerator<Buffer, undefined>): Promise<Buffer> {
  const { value } = await messages.next();
  if (value === undefined) throw new Error('the call has ended without a response');
  return value;
}

// The load of etcd's TestWatchDelay. That test measures a delay; here the readers don't read until the event has arrived, so
// that the result doesn't depend on the speed of the machine.
describe.each(KINDS)('large reads on %s', (kind) => {
  test.each(['http', 'https'])(
    "don't hold up a put and its event on the same %s connection",
    async (scheme) => {
      const session = await connectToNewServer(kind, scheme);
      const putKey = (key: string, value: string) => {
        const request = framed(KVService.put.requestSerialize(put(key, value)));
        return buffer(open(session, KVService.put.path).end(request));
      };
      await Promise.all(Array.from({ length: KEYS }, (_, index) => putKey(`large/${index}`, VALUE)));
      const watch = open(session, WatchService.watch.path);
      const create = WatchRequest.fromPartial({
        requestUnion: { $case: 'createRequest', value: { key: bytes('watched') } },
      });
      watch.write(framed(WatchRequest.encode(create).finish()));
      const watchResponses = messagesOf(watch);
      await nextMessage(watchResponses);

      const getAll = framed(KVService.range.requestSerialize(range('large/', { rangeEnd: bytes('large0') })));
      const readers = Array.from({ length: READERS }, () => open(session, KVService.range.path).end(getAll));
      // confetd lets further reads wait when this many responses are queued.
      const queued = readers.slice(0, Math.ceil(MAX_UNSENT_BYTES / (KEYS * VALUE.length)));
      await Promise.all(queued.map((reader) => once(reader, 'response')));

      for (const value of ['first', 'second']) {
        await putKey('watched', value);
        const { events } = WatchResponse.decode(await nextMessage(watchResponses));
        expect(events.map(({ kv }) => kv?.value.toString())).toEqual([value]);
      }
      const intactValues = readers.map(async (reader) => {
        const { kvs } = RangeResponse.decode((await buffer(reader)).subarray(MESSAGE_PREFIX_BYTES));
        return kvs.filter(({ value }) => value.toString() === VALUE).length;
      });
      expect(await Promise.all(intactValues)).toEqual(Array(READERS).fill(KEYS));
    },
  );
});
