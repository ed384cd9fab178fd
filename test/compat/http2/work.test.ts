import { afterEach, beforeEach, expect, test } from 'vitest';
import { DEFAULT_HTTP2_LIMITS } from '../../../src/server/http2/limits.ts';
import { Harness } from '../../unit/server/harness.ts';
import { frame, GOAWAY, PING, RST_STREAM, SETTINGS, settings } from '../../unit/server/http2-wire.ts';
import { Canary } from './canary.ts';
import { Connection, INITIAL_WINDOW_SIZE } from './connection.ts';
import { fields, headers } from './request.ts';

/** All but one of the streams that a connection may have by default. */
const STREAMS = DEFAULT_HTTP2_LIMITS.maxConcurrentStreams - 1;
const WATCH = fields({ ':path': '/etcdserverpb.Watch/Watch' });
/** The payload of the ping whose acknowledgement shows that the server has read everything. */
const MARK = Buffer.from('the mark');

let harness: Harness;
let canary: Canary;
let connection: Connection;

beforeEach(async () => {
  harness = await Harness.start();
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

test('SETTINGS that change all windows too often end the connection', async () => {
  await send(200, (index) => settings([INITIAL_WINDOW_SIZE, index]));
  expect(connection.error).toBe('ENHANCE_YOUR_CALM');
});

test("a client may enlarge all windows as often as Go's does", async () => {
  await send(20, (index) => settings([INITIAL_WINDOW_SIZE, 2 ** 16 * (index + 1)]));
  expect([connection.error, count(SETTINGS)]).toEqual([undefined, 20]);
});
