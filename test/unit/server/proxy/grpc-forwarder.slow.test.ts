import { once } from 'node:events';
import http2, { type ServerHttp2Stream } from 'node:http2';
import { type AddressInfo, createServer } from 'node:net';
import { status as Status } from '@grpc/grpc-js';
import { afterEach, expect, test } from 'vitest';
import { Client } from '../../../../src/client/client.ts';
import { toBytes } from '../../../../src/lib/bytes.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../../src/lib/node/random.ts';
import {
  AlarmRequest,
  KVService,
  MaintenanceService,
  RangeRequest,
  TxnRequest,
  WatchRequest,
  WatchService,
} from '../../../../src/proto/generated/etcd_rpc.ts';
import type { ProxyOptions } from '../../../../src/server/proxy/proxy.ts';
import { PROXY_CUT_OFF } from '../../../support/messages.ts';
import { Harness } from '../harness.ts';
import { post, roundTrips } from '../http2/rig.ts';
import { ProxyHarness, TcpRelay } from './harness.ts';

const running: { stop(): Promise<void> }[] = [];
afterEach(async () => {
  for (const item of running.splice(0).reverse()) await item.stop();
});

async function member(): Promise<Harness> {
  const started = await Harness.start();
  running.push(started);
  return started;
}

async function relay({ port }: Harness): Promise<TcpRelay> {
  const started = await TcpRelay.start(port);
  running.push(started);
  return started;
}

async function proxy(urls: readonly string[], options?: Partial<ProxyOptions>): Promise<ProxyHarness> {
  const harness = await ProxyHarness.start(urls, options);
  running.push(harness);
  return harness;
}

const key = toBytes('a');
const WATCH = WatchService.watch;
const CREATE = WatchRequest.fromPartial({
  requestUnion: { $case: 'createRequest', value: { key } },
} as never);

test('forwards calls, their errors and their metadata unchanged', async () => {
  const { url, member: upstream } = await member();
  const { client } = await proxy([url]);
  await client.put({ key, value: toBytes('1') });
  const { kvs, header } = await client.range({ key });
  expect([kvs[0]?.value.toString(), header?.clusterId]).toEqual(['1', upstream.identity.clusterId]);
  await expect(client.put({ key: toBytes('') })).rejects.toMatchObject({
    code: 'invalid_argument',
    message: 'etcdserver: key is not provided',
  });
  upstream.leader = 0n;
  await expect(client.range({ key }, { requireLeader: true, timeoutMs: 300 })).rejects.toThrow(
    'etcdserver: no leader',
  );
});

test('a watch delivers events while other calls are made, and ends in the member when its client cancels', async () => {
  const { url, member: upstream } = await member();
  const { client } = await proxy([url]);
  const events: string[] = [];
  let more = (): void => undefined;
  const watching = client.watch(
    { key, rangeEnd: toBytes(''), startRevision: 0 },
    {
      created: () => more(),
      events: (response) => {
        events.push(...response.events.map(({ kv }) => kv?.value.toString() ?? ''));
        more();
      },
      progress: () => undefined,
      lost: () => undefined,
      ended: () => undefined,
    },
  );
  await new Promise<void>((resolve) => (more = resolve));
  for (const value of ['1', '2']) {
    const seen = new Promise<void>((resolve) => (more = resolve));
    await client.put({ key, value: toBytes(value) });
    await seen;
  }
  expect(events).toEqual(['1', '2']);
  expect(upstream.watchers.size).toBe(1);
  watching.close();
  while (upstream.watchers.size > 0) await new NodeClock().yield();
});

test('a watch outlives the half-close of its client, and ends in the member when that cancels', async () => {
  const { url, member: upstream } = await member();
  const { raw, client } = await proxy([url]);
  const call = raw.makeBidiStreamRequest(WATCH.path, WATCH.requestSerialize, WATCH.responseDeserialize);
  call.on('error', () => {});
  call.end(CREATE);
  await once(call, 'data');
  const received = once(call, 'data');
  await client.put({ key, value: toBytes('1') });
  expect(await received).toMatchObject([{ events: [{ kv: { key } }] }]);
  call.cancel();
  await expect.poll(() => upstream.watchers.size).toBe(0);
});

test('a lost member ends its calls with UNAVAILABLE, and the next calls go to another one', async () => {
  const pairs = [];
  for (const upstream of [await member(), await member()])
    pairs.push({ upstream, relay: await relay(upstream) });
  const harness = await proxy(pairs.map((item) => item.relay.url));
  await harness.client.put({ key, value: toBytes('1') });
  const used = pairs.find(({ upstream }) => upstream.member.revision > 1);
  const spare = pairs.find((item) => item !== used);
  const call = harness.raw.makeBidiStreamRequest(
    WATCH.path,
    WATCH.requestSerialize,
    WATCH.responseDeserialize,
  );
  call.on('data', () => undefined);
  const ended = new Promise((resolve) => call.on('error', resolve));
  call.write(CREATE);
  while (used?.upstream.member.watchers.size === 0) await new NodeClock().yield();
  await used?.relay.stop();
  expect(await ended).toMatchObject({
    code: Status.UNAVAILABLE,
    details: expect.stringContaining('confetd: lost the member during the call'),
  });
  await harness.client.put({ key, value: toBytes('2') });
  expect(spare?.upstream.member.revision).toBe(2);
});

test('a member that hangs is detected by a ping, and others are used instead', async () => {
  const [upstream, spare] = [await member(), await member()];
  const hanging = await relay(upstream);
  const urls = [hanging.url];
  const harness = await ProxyHarness.start(() => urls);
  running.push(harness);
  await harness.client.put({ key, value: toBytes('1') });
  const sent = hanging.hang();
  const call = harness.client.range({ key }, { timeoutMs: 30_000 });
  await sent;
  urls.push(spare.url);
  harness.clock.advance(6_000);
  harness.clock.advance(3_000);
  while (!harness.log.lines.some((line) => line.includes('has stopped responding')))
    await harness.clock.yield();
  // With no member left, the proxy soon refreshes the member list.
  harness.clock.advance(1_000);
  expect(await call).toMatchObject({ kvs: [] });
});

test.each([
  ['is unavailable, for example without a leader', Status.UNAVAILABLE, 0],
  ['lets the deadline of a call pass', Status.DEADLINE_EXCEEDED, 1_000],
])('after a member %s, the next call goes to another one', async (_, status, tookMs) => {
  const called: string[] = [];
  let passTime = (): void => undefined;
  const failing = async (name: string): Promise<string> => {
    const server = http2.createServer().on('stream', (stream: ServerHttp2Stream) => {
      called.push(name);
      passTime();
      const headers = { 'content-type': 'application/grpc', 'grpc-status': status };
      stream.respond(headers, { endStream: true });
    });
    running.push({ stop: () => new Promise((resolve) => server.close(() => resolve())) });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  };
  const harness = await proxy([await failing('a'), await failing('b')]);
  passTime = () => harness.clock.advance(tookMs);
  const { path, requestSerialize, responseDeserialize } = KVService.range;
  const range = RangeRequest.fromPartial({ key });
  for (let count = 0; count < 4; count++) {
    const error = await new Promise((resolve) =>
      harness.raw.makeUnaryRequest(path, requestSerialize, responseDeserialize, range, resolve),
    );
    expect(error).toMatchObject({ code: status });
  }
  expect(['abab', 'baba']).toContain(called.join(''));
});

test('a member that closes each connection at once, as after rejecting a certificate, is not used', async () => {
  const server = createServer((socket) => socket.once('data', () => socket.destroy()));
  running.push({ stop: () => new Promise((resolve) => server.close(() => resolve())) });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const harness = await proxy([url]);
  const { path, requestSerialize, responseDeserialize } = KVService.range;
  const range = RangeRequest.fromPartial({ key });
  const sendRange = () =>
    new Promise((resolve) =>
      harness.raw.makeUnaryRequest(path, requestSerialize, responseDeserialize, range, resolve),
    );
  await sendRange();
  expect(harness.log.lines).toContain(
    `proxy: ${url}: the peer closed the connection; not using this member for 5 s`,
  );
  expect(await sendRange()).toMatchObject({ details: `confetd: ${PROXY_CUT_OFF}: ${url}` });
});

test('without a member, calls fail at once with UNAVAILABLE', async () => {
  const harness = await proxy(['http://127.0.0.1:1']);
  for (let tries = 0; tries < 2; tries++) {
    await expect(harness.client.put({ key, value: key })).rejects.toMatchObject({
      code: 'unavailable',
      message: `confetd: ${PROXY_CUT_OFF}: http://127.0.0.1:1`,
    });
  }
});

test('a read-only proxy rejects changes, also those in a transaction', async () => {
  const { url, member: upstream } = await member();
  const { client } = await proxy([url], { readOnly: true });
  const range = { request: { $case: 'requestRange' as const, value: { key } } };
  const put = { request: { $case: 'requestPut' as const, value: { key, value: key } } };
  const txn = (...success: readonly object[]) =>
    client.call(KVService.txn, TxnRequest.fromPartial({ success } as never), 'write');
  await client.range({ key });
  expect((await txn(range, range)).responses).toHaveLength(2);
  await client.call(MaintenanceService.alarm, AlarmRequest.fromPartial({}), 'read');
  const nested = { request: { $case: 'requestTxn' as const, value: { failure: [put] } } };
  const changes = [
    () => client.put({ key, value: key }),
    () => txn(range, put),
    () => txn(nested),
    () => client.leaseGrant({ TTL: 5 }),
    () => client.alarm({ action: 2 }),
  ];
  for (const change of changes) {
    await expect(change()).rejects.toMatchObject({
      code: 'permission_denied',
      message: expect.stringContaining('this proxy is read-only (--proxy readonly)'),
    });
  }
  expect(upstream.revision).toBe(1);
});

test("a client that doesn't read its watch blocks only its own stream", async () => {
  const { url, member: upstream } = await member();
  const harness = await proxy([url]);
  const call = harness.raw.makeBidiStreamRequest(
    WATCH.path,
    WATCH.requestSerialize,
    WATCH.responseDeserialize,
  );
  call.on('error', () => undefined);
  call.write(CREATE);
  while (upstream.watchers.size === 0) await new NodeClock().yield();
  const value = Buffer.alloc(1 << 20);
  const other = new Client({ endpoints: [harness.url], clock: new NodeClock(), random: new NodeRandom() });
  for (let count = 0; count < 32; count++) await other.put({ key, value });
  expect((await other.range({ key })).count).toBe(1);
  other.close();
  call.cancel();
});

/** Starts a call through a proxy, to a member that the test plays. The client has no window for the response. */
async function callOfFakeMember() {
  const server = http2.createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  running.push({ stop: async () => void server.close() });
  const harness = await proxy([`http://127.0.0.1:${(server.address() as AddressInfo).port}`]);
  const client = http2.connect(harness.url, { settings: { initialWindowSize: 0 } }).on('error', () => {});
  running.push({ stop: async () => client.destroy() });
  const request = post(client, { ':path': WATCH.path, 'content-type': 'application/grpc' }).end();
  const [stream] = (await once(server, 'stream')) as [ServerHttp2Stream];
  const session = stream.on('error', () => {}).resume().session as http2.Http2Session;
  /** Lets the proxy's keep-alive interval and timeout pass twice. */
  const idle = async () => {
    for (const ms of [6_000, 3_000, 6_000, 3_000]) {
      harness.clock.advance(ms);
      await harness.clock.yield();
      if (!session.closed) await roundTrips(session);
    }
  };
  return { harness, client, request, stream, session, idle };
}

test('a call is released if its client leaves after the member has finished the response', async () => {
  const { client, request, stream, session, idle } = await callOfFakeMember();
  stream.respond({ ':status': 200 }, { waitForTrailers: true });
  await new Promise((resolve) => stream.write(Buffer.alloc(70_000), resolve));
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' })).end(Buffer.alloc(20_000));
  await once(stream, 'close');
  await roundTrips(session);
  request.close(http2.constants.NGHTTP2_CANCEL);
  await roundTrips(client);
  // Only a connection with calls is pinged.
  let pings = 0;
  session.on('ping', () => pings++);
  await idle();
  expect(pings).toBe(0);
});

test('a silent call ends with UNAVAILABLE once its member has sent GOAWAY, but the member is still used', async () => {
  const { harness, request, session, idle } = await callOfFakeMember();
  const response = new Promise((resolve) => request.on('response', resolve));
  session.goaway();
  await once(session, 'goaway');
  await idle();
  expect(await response).toMatchObject({ 'grpc-status': String(Status.UNAVAILABLE) });
  expect(harness.log.lines.join()).not.toContain('has stopped responding');
});

test('stopping the proxy ends open streams', async () => {
  const { url, member: upstream } = await member();
  const harness = await ProxyHarness.start([url]);
  const call = harness.raw.makeBidiStreamRequest(
    WATCH.path,
    WATCH.requestSerialize,
    WATCH.responseDeserialize,
  );
  const ended = new Promise((resolve) => call.on('error', resolve));
  call.on('data', () => undefined);
  call.write(CREATE);
  while (upstream.watchers.size === 0) await new NodeClock().yield();
  const stopped = harness.stop();
  expect(await ended).toMatchObject({ code: Status.UNAVAILABLE, details: 'confetd: this proxy is stopping' });
  await stopped;
});
