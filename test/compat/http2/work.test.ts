import { afterEach, beforeEach, expect, test } from 'vitest';
import { DEFAULT_HTTP2_LIMITS } from '../../../src/server/http2/limits.js';
import { Harness } from '../../unit/server/harness.js';
import {
  ACK,
  CONTINUATION,
  DATA,
  frame,
  GOAWAY,
  HEADERS,
  PING,
  PRIORITY,
  PUSH_PROMISE,
  RST_STREAM,
  SETTINGS,
  settings,
  WINDOW_UPDATE,
} from '../../unit/server/http2-wire.js';
import { Canary } from './canary.js';
import { Connection, END_HEADERS, END_STREAM, INITIAL_WINDOW_SIZE, PADDED } from './connection.js';
import { block, fields, headers, message, RANGE, request } from './request.js';

/** All but one of the streams that a connection may have by default. */
const STREAMS = DEFAULT_HTTP2_LIMITS.maxConcurrentStreams - 1;
const NEXT_STREAM = 1 + 2 * STREAMS;
/** More than twice the 10,000 overhead frames that are allowed, because a slow run spans two periods. */
const FLOOD_FRAMES = 25_000;
/** The changes of a stream's window that a connection may cause in two periods. */
const MAX_WINDOW_CHANGES = 2 * 640_000;
const WATCH = fields({ ':path': '/etcdserverpb.Watch/Watch' });
const ONE = Buffer.from([0, 0, 0, 1]);
const CANCEL = Buffer.from([0, 0, 0, 8]);
/** The payload of the ping whose acknowledgement shows that the server has read everything. */
const MARK = Buffer.from('the mark');

let harness: Harness;
let canary: Canary;
let connection: Connection;

beforeEach(async () => {
  harness = await Harness.start();
  harness.member.putAll([['large', Buffer.alloc(2 * FLOOD_FRAMES)]]);
  canary = await Canary.open(harness.port);
  connection = await Connection.open(harness.port, [INITIAL_WINDOW_SIZE, 0]);
  await send(STREAMS, (index) => headers(1 + 2 * index, WATCH));
  expect([connection.error, count(RST_STREAM)]).toEqual([undefined, 0]);
  connection.clearReceived();
});
afterEach(async () => {
  connection.close();
  canary.close();
  await harness.stop();
});

/** Sends frames, and has another client make calls until the server has read them all or ended the connection. */
async function send(times: number, bytes: (index: number) => Buffer): Promise<void> {
  connection.send(Buffer.concat(Array.from({ length: times }, (_, index) => bytes(index))));
  connection.send(frame(PING, 0, 0, MARK));
  const isDone = () =>
    connection.received.some(({ type, payload }) => type === GOAWAY || MARK.equals(payload));
  do await canary.probe();
  while (!isDone() && !connection.closed);
}

function count(type: number): number {
  return connection.received.filter((received) => received.type === type).length;
}

const openStream = (index: number) => 1 + 2 * (index % STREAMS);
const newStream = (index: number) => NEXT_STREAM + 2 * index;

test.each<[string, (index: number) => Buffer]>([
  ['empty DATA', (index) => frame(DATA, 0, openStream(index))],
  ['DATA that is only padding', (index) => frame(DATA, PADDED, openStream(index), Buffer.alloc(1))],
  ['HEADERS above the limit of streams', (index) => headers(newStream(index), WATCH)],
  ['PRIORITY', (index) => frame(PRIORITY, 0, openStream(index), Buffer.alloc(5))],
  ['RST_STREAM', (index) => frame(RST_STREAM, 0, openStream(index), CANCEL)],
  ['empty SETTINGS', () => settings()],
  ['acknowledgements of SETTINGS', () => ACK],
  ['PING', () => frame(PING, 0, 0, Buffer.alloc(8))],
  ['GOAWAY', () => frame(GOAWAY, 0, 0, Buffer.alloc(8))],
  ['WINDOW_UPDATE for the connection', () => frame(WINDOW_UPDATE, 0, 0, ONE)],
  ['WINDOW_UPDATE for streams', (index) => frame(WINDOW_UPDATE, 0, openStream(index), ONE)],
  ['CONTINUATION', (index) => frame(index === 0 ? HEADERS : CONTINUATION, 0, NEXT_STREAM, Buffer.alloc(1))],
  ['unknown frames', () => frame(0x42)],
])('a flood of %s ends the connection', async (_, bytes) => {
  await send(FLOOD_FRAMES, bytes);
  expect(connection.error).toBe('ENHANCE_YOUR_CALM');
});

test('the first PUSH_PROMISE ends the connection', async () => {
  await send(1, () => frame(PUSH_PROMISE, END_HEADERS, 1, Buffer.alloc(4)));
  expect(connection.error).toBe('PROTOCOL_ERROR');
});

test.each([1, 32, 2_730])('SETTINGS that change all windows %i times in each frame', async (entries) => {
  const changes = Array.from({ length: entries }, (_, index) => [INITIAL_WINDOW_SIZE, index] as const);
  await send(Math.ceil(200 / entries), () => settings(...changes));
  expect(connection.error).toBe('ENHANCE_YOUR_CALM');
  expect(count(SETTINGS) * entries * STREAMS).toBeLessThan(MAX_WINDOW_CHANGES);
});

test('a client may enlarge all windows as often as Go’s does', async () => {
  await send(20, (index) => settings([INITIAL_WINDOW_SIZE, 2 ** 16 * (index + 1)]));
  expect([connection.error, count(SETTINGS)]).toEqual([undefined, 20]);
});

test('a response that is fetched byte by byte earns no further frames', async () => {
  connection.send(request(NEXT_STREAM, RANGE, message(Buffer.from('\x0a\x05large'))));
  await connection.until(() => count(HEADERS) > 0);
  await send(FLOOD_FRAMES, () => frame(WINDOW_UPDATE, 0, NEXT_STREAM, ONE));
  expect(connection.error).toBe('ENHANCE_YOUR_CALM');
});

/** Sends requests that are rejected at once, and whose headers refer to a field of 4,000 bytes in the dynamic table. */
async function sendReferences(requests: number, references: number): Promise<void> {
  const rejected = block(fields({ ':path': '/unknown.Service/Method' }));
  const entry = block([['x-a', 'a'.repeat(4_000)]], 0x40);
  await send(requests, (index) => {
    const large = index === 0 ? entry : Buffer.alloc(references, 0x80 | 62);
    return frame(HEADERS, END_HEADERS | END_STREAM, newStream(index), Buffer.concat([rejected, large]));
  });
}

test('HEADERS that repeat a large field of the dynamic table', async () => {
  await sendReferences(1_000, 15);
  expect(connection.error).toBe('ENHANCE_YOUR_CALM');
  expect(count(HEADERS)).toBeLessThan(500);
});

test('each request may refer to a large field once, as to a token', async () => {
  await sendReferences(FLOOD_FRAMES, 1);
  expect([connection.error, count(HEADERS)]).toEqual([undefined, FLOOD_FRAMES]);
});
