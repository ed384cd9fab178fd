import { afterAll, beforeAll, expect, test } from 'vitest';
import { KVService, PutRequest } from '../../../src/proto/generated/etcd_rpc.ts';
import { Harness } from '../../unit/server/harness.ts';
import {
  ACK,
  DATA,
  frame,
  GOAWAY,
  HEADERS,
  PING,
  PREFACE,
  RST_STREAM,
  SETTINGS,
  settings,
  WINDOW_UPDATE,
} from '../../unit/server/http2-wire.ts';
import { Connection, ENABLE_PUSH, END_STREAM, INITIAL_WINDOW_SIZE, MAX_FRAME_SIZE } from './connection.ts';
import { headers, RANGE, request } from './request.ts';

const VALUE_BYTES = 100_000;
const DEFAULT_WINDOW = 65_535;

let harness: Harness;
beforeAll(async () => {
  harness = await Harness.start();
  await harness.call(
    KVService.put,
    PutRequest.fromPartial({ key: Buffer.from('k'), value: Buffer.alloc(VALUE_BYTES, 'v') }),
  );
});
afterAll(() => harness.stop());

const uint32 = (value: number) => {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
};
const window = (stream: number, bytes: number) => frame(WINDOW_UPDATE, 0, stream, uint32(bytes));
const ping = (text: string) => frame(PING, 0, 0, Buffer.from(text.padEnd(8)));

/** Resolves when the server has handled everything that was sent before. */
async function roundTrip(connection: Connection): Promise<void> {
  const pingAcks = () => connection.received.filter(({ type, flags }) => type === PING && flags === 1).length;
  const before = pingAcks();
  connection.send(ping('handled'));
  expect(await connection.until(() => pingAcks() > before)).toBe(true);
}

test("the server begins with SETTINGS, and acknowledges the client's", async () => {
  const connection = new Connection(harness.port);
  connection.send(PREFACE, settings([ENABLE_PUSH, 0]));
  await connection.until(() => connection.received.length >= 2);
  expect(connection.received[0]).toMatchObject({ type: SETTINGS, flags: 0, stream: 0 });
  const acknowledged = () =>
    connection.received.filter(({ type, flags }) => type === SETTINGS && flags === 1).length;
  expect(await connection.until(() => acknowledged() === 1)).toBe(true);
  connection.send(ACK, settings([ENABLE_PUSH, 0]), settings());
  expect(await connection.until(() => acknowledged() === 3)).toBe(true);
  connection.close();
});

test.each([
  ['an invalid preface', Buffer.from('PRI * HTTP/2.0\r\n\r\nXX\r\n\r\n')],
  ['no SETTINGS after the preface', Buffer.concat([PREFACE, ping('first')])],
])('%s closes the connection', async (_, bytes) => {
  const connection = new Connection(harness.port);
  connection.send(bytes);
  await connection.until(() => connection.error !== undefined);
  expect(connection.closed || connection.error !== undefined).toBe(true);
  connection.close();
});

test('PING is acknowledged with the same payload', async () => {
  const connection = await Connection.open(harness.port);
  connection.send(ping('one'), ping('two'));
  await roundTrip(connection);
  const pings = connection.received.filter(({ type }) => type === PING);
  expect(pings.map(({ flags, payload }) => [flags, payload.toString().trim()])).toEqual([
    [1, 'one'],
    [1, 'two'],
    [1, 'handled'],
  ]);
  connection.close();
});

test('the server sends no more than the windows of stream and connection permit', async () => {
  const connection = await Connection.open(harness.port, [INITIAL_WINDOW_SIZE, 3]);
  connection.send(request(1));
  expect(await connection.until(() => connection.bytesOn(1) === 3)).toBe(true);
  // The window is -2 now: it has to grow by 2 before anything is sent.
  connection.send(settings([INITIAL_WINDOW_SIZE, 1]), window(1, 2));
  await roundTrip(connection);
  expect(connection.bytesOn(1)).toBe(3);
  connection.send(window(1, 4));
  expect(await connection.until(() => connection.bytesOn(1) === 7)).toBe(true);
  connection.send(settings([INITIAL_WINDOW_SIZE, 11]));
  expect(await connection.until(() => connection.bytesOn(1) === 17)).toBe(true);
  connection.send(window(1, 2 * VALUE_BYTES));
  expect(await connection.until(() => connection.bytesOn(1) === DEFAULT_WINDOW)).toBe(true);
  await roundTrip(connection);
  expect(connection.bytesOn(1)).toBe(DEFAULT_WINDOW);
  connection.send(window(0, VALUE_BYTES));
  await connection.until(() => connection.ended(1));
  expect((await connection.response(1))?.trailers['grpc-status']).toBe('0');
  expect(connection.bytesOn(1)).toBeGreaterThan(VALUE_BYTES);
  connection.close();
});

test("frames are no longer than the client's SETTINGS_MAX_FRAME_SIZE, and others are served between them", async () => {
  const connection = await Connection.open(harness.port, [INITIAL_WINDOW_SIZE, 2 * VALUE_BYTES]);
  connection.send(window(0, 10 * VALUE_BYTES), request(1));
  await connection.until(() => connection.ended(1));
  const longest = (stream: number) =>
    Math.max(
      ...connection.received.filter((sent) => sent.stream === stream).map(({ payload }) => payload.length),
    );
  expect(longest(1)).toBeLessThanOrEqual(2 ** 14);
  connection.send(settings([MAX_FRAME_SIZE, 2 ** 24 - 1]), request(3));
  await connection.until(() => connection.ended(3));
  expect((await connection.response(3))?.trailers['grpc-status']).toBe('0');
  connection.close();
});

test("a stream with an exhausted window doesn't block other streams", async () => {
  const connection = await Connection.open(harness.port, [INITIAL_WINDOW_SIZE, 0]);
  connection.send(request(1), request(3), window(3, VALUE_BYTES * 2), window(0, VALUE_BYTES * 2));
  expect(await connection.until(() => connection.ended(3))).toBe(true);
  expect(connection.bytesOn(3)).toBeGreaterThan(VALUE_BYTES);
  expect(connection.bytesOn(1)).toBe(0);
  connection.close();
});

test('the connection window is replenished for completed, rejected and reset requests', async () => {
  const connection = await Connection.open(harness.port);
  const chunk = Buffer.alloc(2 ** 14);
  const credit = () =>
    connection.received
      .filter(({ type, stream }) => type === WINDOW_UPDATE && stream === 0)
      .reduce((sum, { payload }) => sum + payload.readUInt32BE(0), DEFAULT_WINDOW);
  let sent = 0;
  for (let stream = 1; sent < 5 * DEFAULT_WINDOW; stream += 2) {
    expect(await connection.until(() => credit() - sent >= 2 * chunk.length), `stream ${stream}`).toBe(true);
    const path = stream % 4 === 1 ? '/no.Such/Method' : '/etcdserverpb.KV/Range';
    connection.send(
      headers(
        stream,
        RANGE.map(([name, value]) => [name, name === ':path' ? path : value]),
      ),
      frame(DATA, 0, stream, chunk),
      frame(RST_STREAM, 0, stream, uint32(8)),
      frame(DATA, END_STREAM, stream, chunk),
    );
    sent += 2 * chunk.length;
  }
  connection.close();
});

test('a graceful shutdown completes open requests, and GOAWAY reports the last stream', async () => {
  const other = await Harness.start();
  const connection = await Connection.open(other.port, [INITIAL_WINDOW_SIZE, 0]);
  connection.send(request(1));
  await connection.until(() => connection.received.some(({ type }) => type === HEADERS));
  const stopped = other.stop();
  await connection.until(() => connection.received.some(({ type }) => type === GOAWAY));
  connection.send(window(1, DEFAULT_WINDOW));
  await stopped;
  expect(await connection.until(() => connection.closed)).toBe(true);
  expect(connection.error).toBe(undefined);
  expect((await connection.response(1))?.trailers['grpc-status']).toBe('0');
  const goaways = connection.received.filter(({ type }) => type === GOAWAY);
  expect(goaways.at(-1)?.payload.readUInt32BE(0)).toBeGreaterThanOrEqual(1);
  connection.close();
});
