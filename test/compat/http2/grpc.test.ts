import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ConfetdError } from '../../../src/lib/errors.ts';
import { KVService, PutRequest, RangeRequest } from '../../../src/proto/generated/etcd_rpc.ts';
import { Harness } from '../../unit/server/harness.ts';
import { DATA, frame, RST_STREAM } from '../../unit/server/http2-wire.ts';
import { KINDS } from '../etcd/servers.ts';
import { type ConformanceCase, describeCases, OK } from './conformance.ts';
import { Connection, END_HEADERS, END_STREAM } from './connection.ts';
import { fields, headers, message, RANGE, RANGE_K, request } from './request.ts';

const RANGE_OF_K = RANGE_K.subarray(5);
const WATCH = fields({ ':path': '/etcdserverpb.Watch/Watch' });
const KEEP_ALIVE = fields({ ':path': '/etcdserverpb.Lease/LeaseKeepAlive' });
const MALFORMED = 'HTTP 400 | grpc-status 13';

/** A case that sends the standard request with changed header fields. */
const withFields = (
  expected: string,
  changes: Readonly<Record<string, string | undefined>>,
): ConformanceCase => ({
  title: Object.entries(changes)
    .map(([name, value]) => (value === undefined ? `no ${name}` : `${name}: ${value}`))
    .join(', '),
  sent: request(1, fields(changes)),
  expected,
});
const withBody = (title: string, expected: string, body: Buffer, encoding?: string): ConformanceCase => ({
  title,
  sent: request(1, encoding === undefined ? RANGE : fields({ 'grpc-encoding': encoding }), body),
  expected,
});
const announced = (bytes: number): ConformanceCase => {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(bytes, 1);
  return {
    title: `a message of ${bytes} bytes`,
    sent: [headers(1), frame(DATA, 0, 1, prefix)],
    expected: 'grpc-status 8',
  };
};

/** These cases also pass against a real etcd. */
const CALLS: readonly ConformanceCase[] = [
  withFields(OK, { 'content-type': 'application/grpc+proto' }),
  withFields(OK, { 'content-type': 'application/grpc; charset=utf-8' }),
  withFields('HTTP 415', { 'content-type': 'application/grpcfoo' }),
  withFields('HTTP 415', { 'content-type': 'text/plain' }),
  withFields('HTTP 415', { 'content-type': undefined }),
  withFields(OK, { te: undefined }),
  { title: 'GET', sent: request(1, fields({ ':method': 'GET' })), expected: 'HTTP 405' },
  ...['/etcdserverpb.KV/Nothing', '/no.Such/Thing', '/', '/a', '/a/b/c'].map((path) =>
    withFields('grpc-status 12', { ':path': path }),
  ),
  withBody('no message', 'grpc-status 2 | grpc-status 12 | grpc-status 13', Buffer.alloc(0)),
  withBody('half a prefix', 'grpc-status 2 | grpc-status 12 | grpc-status 13', Buffer.alloc(3)),
  withBody('half a message', 'grpc-status 2 | grpc-status 12 | grpc-status 13', RANGE_K.subarray(0, -1)),
  withBody('an empty message', 'grpc-status 3', message(Buffer.alloc(0))),
  withBody('two messages', `${OK} | grpc-status 12 | grpc-status 13`, Buffer.concat([RANGE_K, RANGE_K])),
  withBody("a message that isn't valid protobuf", 'grpc-status 13', message(Buffer.alloc(2, 0xff))),
  announced(2 ** 21 + 1),
  announced(2 ** 32 - 1),
  withBody('an invalid compressed flag', 'grpc-status 13', message(RANGE_OF_K, 7)),
  withBody('a compressed message', OK, message(gzipSync(RANGE_OF_K), 1), 'gzip'),
  withBody('a plain message on a compressed stream', OK, RANGE_K, 'gzip'),
  withBody('a compressed message without grpc-encoding', 'grpc-status 13', message(RANGE_OF_K, 1)),
  withBody("a message that isn't gzip", 'grpc-status 13', message(RANGE_OF_K, 1), 'gzip'),
  withBody(
    'a compressed message that is too large',
    'grpc-status 8',
    message(gzipSync(Buffer.alloc(2 ** 22)), 1),
    'gzip',
  ),
  withBody('an unknown grpc-encoding', 'grpc-status 12', RANGE_K, 'zstd'),
  withFields(OK, { 'grpc-timeout': '99999999H' }),
  withFields('grpc-status 4', { 'grpc-timeout': '0S' }),
  withFields(MALFORMED, { 'grpc-timeout': 'soon' }),
  withFields(MALFORMED, { 'grpc-timeout': '123456789S' }),
  withFields(MALFORMED, { 'grpc-timeout': '-1S' }),
  {
    title: 'a stream whose deadline expires',
    sent: headers(1, [...WATCH, ['grpc-timeout', '50m']]),
    expected: 'grpc-status 4 | RST_STREAM CANCEL',
  },
  withFields(OK, { 'x-bin': 'AAE', 'y-bin': 'AAE=' }),
  withFields(`${OK} | ${MALFORMED}`, { 'x-bin': '!' }),
  {
    title: 'a header of 7,000 bytes',
    sent: request(1, fields({ 'x-large': 'a'.repeat(7_000) })),
    expected: OK,
  },
  { title: 'a stream without messages', sent: request(1, KEEP_ALIVE, Buffer.alloc(0)), expected: OK },
];
for (const kind of KINDS) describeCases(`calls to ${kind}`, CALLS, kind);

// grpc-go never responds to these calls, so they don't run against etcd.
describeCases('calls that end with their headers', [
  {
    title: 'a unary call',
    sent: headers(1, RANGE, END_HEADERS | END_STREAM),
    expected: 'grpc-status 2 | grpc-status 12 | grpc-status 13',
  },
  { title: 'a stream', sent: headers(1, KEEP_ALIVE, END_HEADERS | END_STREAM), expected: OK },
]);

let harness: Harness;
beforeAll(async () => {
  harness = await Harness.start();
});
afterAll(() => harness.stop());

test('large messages in both directions', async () => {
  const key = Buffer.from('large');
  const value = Buffer.alloc(1_500_000, 'value');
  await harness.call(KVService.put, PutRequest.fromPartial({ key, value }));
  const { kvs } = await harness.call(KVService.range, RangeRequest.fromPartial({ key }));
  expect(kvs[0]?.value.equals(value)).toBe(true);
});

test('a status with white space, a percent sign and characters of up to four bytes', async () => {
  const text = '\t\ntest with whitespace\r\nand Unicode BMP ☺ and non-BMP 😈, 100 %41\t\n';
  harness.member.failures.set('range', new ConfetdError('not_found', text));
  const error = await harness.callError(KVService.range, RangeRequest.fromPartial({ key: Buffer.from('k') }));
  expect(error).toEqual({ code: 5, details: text });
});

test('a ping-pong stream in frames of one byte', async () => {
  const connection = await Connection.open(harness.port);
  connection.send(headers(1, KEEP_ALIVE));
  let received = 0;
  for (const lease of [1, 2, 3]) {
    for (const byte of message(Buffer.from([0x08, lease])))
      connection.send(frame(DATA, 0, 1, Buffer.from([byte])));
    expect(await connection.until(() => connection.bytesOn(1) > received)).toBe(true);
    received = connection.bytesOn(1);
  }
  connection.send(frame(DATA, END_STREAM, 1));
  await connection.until(() => connection.ended(1));
  expect((await connection.response(1))?.trailers['grpc-status']).toBe('0');
  connection.close();
});

test('a cancelled stream and a reset connection leak no watchers', async () => {
  const create = message(Buffer.from([0x0a, 3, 0x0a, 1, 0x6b]));
  for (const cancel of [
    (connection: Connection) => connection.send(frame(RST_STREAM, 0, 1, Buffer.from([0, 0, 0, 8]))),
    (connection: Connection) => connection.socket.resetAndDestroy(),
  ]) {
    const connection = await Connection.open(harness.port);
    connection.send(headers(1, WATCH), frame(DATA, 0, 1, create));
    await connection.until(() => connection.bytesOn(1) > 0);
    expect(harness.member.watchers.size).toBe(1);
    cancel(connection);
    await expect.poll(() => harness.member.watchers.size, { timeout: 30_000 }).toBe(0);
    connection.close();
  }
});
