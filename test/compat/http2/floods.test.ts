import { afterEach, beforeEach, expect, test } from 'vitest';
import { WatchRequest } from '../../../src/proto/generated/etcd_rpc.ts';
import { NIGHTLY } from '../../support/nightly.ts';
import { Harness } from '../../unit/server/harness.ts';
import {
  CONTINUATION,
  DATA,
  frame,
  HEADERS,
  PING,
  PREFACE,
  PRIORITY,
  RST_STREAM,
  settings,
  WINDOW_UPDATE,
} from '../../unit/server/http2-wire.ts';
import { Canary } from './canary.ts';
import { Connection, END_HEADERS, END_STREAM, INITIAL_WINDOW_SIZE } from './connection.ts';
import { usedBytes } from './memory.ts';
import { block, fields, headers, message, RANGE, request } from './request.ts';

const MiB = 2 ** 20;
const FLOOD_BYTES = (NIGHTLY ? 20 : 4) * MiB;
const CHUNK_BYTES = 2 ** 16;
const MAX_STREAMS = 1_000;
/** The memory that one client may cost, measured after garbage collection. */
const MAX_GROWTH_BYTES = 16 * MiB;
const MAX_BUFFERED_BYTES = 64 * MiB;
const LARGE = Buffer.alloc(MiB, 'v');
/** A connection counts as stalled if it accepts no bytes during this many calls of the canary. */
const STALL_PROBES = 100;

let harness: Harness;
let canary: Canary;
let bytesBefore = 0;

beforeEach(async () => {
  harness = await Harness.start({
    maxConcurrentStreams: MAX_STREAMS,
    maxBufferedBytes: MAX_BUFFERED_BYTES,
    listener: { firstBytesMs: 300 },
  });
  harness.member.putAll([['large', LARGE]]);
  canary = await Canary.open(harness.port);
  bytesBefore = await usedBytes();
});
afterEach(async () => {
  canary.close();
  await harness.stop();
});

/** Sends `bytes` repeatedly, until the server closes the connection or stops reading. */
async function flood(connection: Connection, bytes: Buffer): Promise<void> {
  const chunk = Buffer.concat(Array.from({ length: Math.ceil(CHUNK_BYTES / bytes.length) }, () => bytes));
  const { socket } = connection;
  for (let sent = 0; sent < FLOOD_BYTES && !connection.closed; sent += chunk.length) {
    socket.write(chunk);
    for (let probes = 0; socket.writableLength > 0 && !connection.closed; probes++) {
      if (probes === STALL_PROBES) return;
      await canary.probe();
    }
  }
}

const STREAM = headers(1, fields({ ':path': '/etcdserverpb.Watch/Watch' }));

test.each([
  ['SETTINGS', settings()],
  ['PING', frame(PING, 0, 0, Buffer.alloc(8))],
  ['PRIORITY', frame(PRIORITY, 0, 5, Buffer.alloc(5))],
  ['unknown frames', frame(0x42, 0, 0)],
  ['empty DATA', Buffer.concat([STREAM, frame(DATA, 0, 1)]), frame(DATA, 0, 1)],
  ['DATA that is only padding', STREAM, frame(DATA, 8, 1, Buffer.alloc(1))],
  ['empty CONTINUATION', frame(HEADERS, 0, 1, block(RANGE)), frame(CONTINUATION, 0, 1)],
  ['CONTINUATION', frame(HEADERS, 0, 1), frame(CONTINUATION, 0, 1, block([['x-a', 'a'.repeat(8_000)]]))],
  ['empty messages', STREAM, frame(DATA, 0, 1, Buffer.alloc(5))],
])('a flood of %s', async (_, first, repeated = first) => {
  const connection = await Connection.open(harness.port);
  connection.socket.pause();
  connection.send(first);
  await flood(connection, repeated);
  expect((await usedBytes()) - bytesBefore).toBeLessThan(MAX_GROWTH_BYTES);
  await canary.probe();
  connection.close();
});

test("rapid reset (CVE-2023-44487) doesn't bypass the limit on concurrent streams", async () => {
  let release = () => {};
  harness.member.gate = new Promise((resolve) => {
    release = resolve;
  });
  const connection = await Connection.open(harness.port);
  const keepAlive = fields({ ':path': '/etcdserverpb.Lease/LeaseKeepAlive' });
  for (let stream = 1; stream < 10 * MAX_STREAMS && !connection.closed; stream += 2) {
    connection.send(
      headers(stream, keepAlive),
      frame(DATA, 0, stream, message(Buffer.from([0x08, 1]))),
      frame(RST_STREAM, 0, stream, Buffer.from([0, 0, 0, 8])),
    );
    if (stream % 100 === 1) await canary.probe();
  }
  expect(harness.member.maxKeepAlives).toBeLessThanOrEqual(2 * MAX_STREAMS);
  expect((await usedBytes()) - bytesBefore).toBeLessThan(MAX_GROWTH_BYTES);
  release();
  connection.close();
});

for (const [title, window] of [
  ['a client whose windows stay closed', 0],
  ['a client that reads nothing', 2 ** 31 - 1],
] as const) {
  test(title, async () => {
    const range = message(Buffer.concat([Buffer.from([0x0a, 5]), Buffer.from('large')]));
    const connection = await Connection.open(harness.port, [INITIAL_WINDOW_SIZE, window]);
    connection.socket.pause();
    connection.send(frame(WINDOW_UPDATE, 0, 0, Buffer.from([0x7f, 0, 0, 0])));
    for (let stream = 1; stream < 200 && !connection.closed; stream += 2) {
      connection.send(request(stream, RANGE, range));
      await canary.probe();
    }
    expect((await usedBytes()) - bytesBefore).toBeLessThan(64 * MiB);
    connection.close();
  });
}

test('many large responses that are requested at once and never read', async () => {
  const range = message(Buffer.concat([Buffer.from([0x0a, 5]), Buffer.from('large')]));
  const connection = await Connection.open(harness.port, [INITIAL_WINDOW_SIZE, 0]);
  const streams = Array.from({ length: 200 }, (_, index) => 1 + 2 * index);
  connection.send(...streams.map((stream) => request(stream, RANGE, range)));
  connection.send(frame(PING, 0, 0, Buffer.alloc(8)));
  expect(await connection.until(() => connection.received.some(({ type }) => type === PING))).toBe(true);
  await canary.probe();
  expect((await usedBytes()) - bytesBefore).toBeLessThan(MAX_BUFFERED_BYTES + MAX_GROWTH_BYTES);
  await canary.probe();
  connection.close();
});

test('many watches of a client that reads nothing for a while', async () => {
  const [watches, puts] = [100, 100];
  const create = WatchRequest.fromPartial({
    requestUnion: { $case: 'createRequest', value: { key: Buffer.from('a') } },
  });
  const connection = await Connection.open(harness.port, [INITIAL_WINDOW_SIZE, 0]);
  for (let index = 0; index < watches; index++)
    connection.send(
      headers(1 + 2 * index, fields({ ':path': '/etcdserverpb.Watch/Watch' })),
      frame(DATA, 0, 1 + 2 * index, message(Buffer.from(WatchRequest.encode(create).finish()))),
    );
  while (harness.member.watchers.size < watches) await canary.probe();
  const value = Buffer.alloc(10_000, 'v');
  for (let index = 0; index < puts; index++) {
    harness.member.putAll([['a', value]]);
    await new Promise(setImmediate);
  }
  expect((await usedBytes()) - bytesBefore).toBeLessThan(48 * MiB);
  connection.send(settings([INITIAL_WINDOW_SIZE, 2 ** 31 - 1]));
  connection.send(frame(WINDOW_UPDATE, 0, 0, Buffer.from([0x7f, 0, 0, 0])));
  const expected = watches * puts * value.length;
  const received = () => connection.received.reduce((sum, { payload }) => sum + payload.length, 0);
  expect(await connection.until(() => received() > expected)).toBe(true);
  expect(connection.closed).toBe(false);
  connection.close();
});

test('one message byte per stream, in packets that are padded with unknown frames', async () => {
  const connection = await Connection.open(harness.port);
  const filler = Buffer.concat(Array.from({ length: 3 }, () => frame(0x42, 0, 0, Buffer.alloc(2 ** 14))));
  for (let stream = 1; stream < MAX_STREAMS && !connection.closed; stream += 2) {
    connection.send(headers(stream), frame(DATA, 0, stream, Buffer.alloc(1)), filler);
    await canary.probe();
  }
  expect((await usedBytes()) - bytesBefore).toBeLessThan(MAX_GROWTH_BYTES);
  connection.close();
});

test('as many idle streams as permitted', async () => {
  const connection = await Connection.open(harness.port);
  for (let stream = 1; stream < 2 * MAX_STREAMS; stream += 2) connection.send(headers(stream));
  for (let probes = 0; probes < STALL_PROBES; probes++) await canary.probe();
  expect((await usedBytes()) - bytesBefore).toBeLessThan(MAX_STREAMS * 16 * 1024);
  connection.close();
});

test('headers that the dynamic table makes large', async () => {
  const connection = await Connection.open(harness.port);
  const entry = block([['x-a', 'a'.repeat(4_000)]], 0x40);
  const references = Buffer.alloc(16_000, 0x80 | 62);
  connection.send(frame(HEADERS, END_HEADERS | END_STREAM, 1, Buffer.concat([block(RANGE), entry])));
  for (let stream = 3; stream < 40 && !connection.closed; stream += 2) {
    connection.send(frame(HEADERS, END_HEADERS, stream, Buffer.concat([block(RANGE), references])));
    await canary.probe();
  }
  expect(await connection.until(() => connection.error !== undefined || connection.ended(3))).toBe(true);
  expect((await connection.response(3))?.trailers['grpc-status']).not.toBe('0');
  expect((await usedBytes()) - bytesBefore).toBeLessThan(MAX_GROWTH_BYTES);
  connection.close();
});

test.each([
  ['half a preface', PREFACE.subarray(0, 12)],
  ['a preface without SETTINGS', PREFACE],
  ['half a SETTINGS frame', Buffer.concat([PREFACE, settings([2, 0]).subarray(0, 12)])],
])('clients that send %s and no more are disconnected', async (_, bytes) => {
  const connections = Array.from({ length: 100 }, () => new Connection(harness.port));
  for (const connection of connections) connection.send(bytes);
  for (const connection of connections) expect(await connection.until(() => connection.closed)).toBe(true);
  await canary.probe();
});
