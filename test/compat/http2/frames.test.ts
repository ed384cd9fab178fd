import {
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
import { describeCases, OK } from './conformance.js';
import {
  type Connection,
  ENABLE_PUSH,
  END_HEADERS,
  END_STREAM,
  INITIAL_WINDOW_SIZE,
  MAX_FRAME_SIZE,
  PADDED,
  WITH_PRIORITY,
} from './connection.js';
import { block, headers, message, RANGE, RANGE_K, request } from './request.js';

const BLOCK = block(RANGE);
const HALF = BLOCK.length >> 1;
const [START, END] = [BLOCK.subarray(0, HALF), BLOCK.subarray(HALF)];
const UNKNOWN_TYPE = 0x42;
const CODE_CANCEL = Buffer.from([0, 0, 0, 8]);
const PRIORITY_OF_0 = Buffer.from([0, 0, 0, 0, 15]);
const INCREMENT_1 = Buffer.from([0, 0, 0, 1]);
const body = (stream: number, flags = END_STREAM) => frame(DATA, flags, stream, RANGE_K);
const blockStart = (stream = 1) => frame(HEADERS, 0, stream, START);
const blockEnd = (stream = 1, flags = END_HEADERS) => frame(CONTINUATION, flags, stream, END);
const tooLarge = (connection: Connection) =>
  Buffer.alloc(connection.setting(MAX_FRAME_SIZE, 2 ** 14) + 1, 'x');
/** With these settings the response can't be sent, so the stream stays half-closed (remote). */
const NO_WINDOW = [[INITIAL_WINDOW_SIZE, 0]] as const;

const PROTOCOL = 'GOAWAY PROTOCOL_ERROR';
const SIZE = 'GOAWAY FRAME_SIZE_ERROR';

describeCases('frames (RFC 9113, section 4)', [
  { title: 'a request', sent: request(1), expected: OK },
  {
    title: 'a frame of an unknown type',
    sent: [frame(UNKNOWN_TYPE, 0xff, 1, Buffer.alloc(8)), request(1)],
    expected: OK,
  },
  {
    title: 'undefined flags',
    sent: [frame(PING, 0x16, 0, Buffer.alloc(8)), headers(1, RANGE, 0xd2 | END_HEADERS), body(1, 0xf6 | 1)],
    expected: OK,
  },
  {
    title: 'the reserved bit of a stream identifier',
    sent: [frame(HEADERS, END_HEADERS, 0x8000_0001, BLOCK), body(0x8000_0001)],
    expected: OK,
  },
  {
    title: 'DATA of 16,384 bytes',
    // The gRPC prefix takes 5 bytes, and the key's tag and length take 3.
    sent: [
      headers(1),
      frame(
        DATA,
        END_STREAM,
        1,
        message(Buffer.concat([Buffer.from([0x0a, 0xf8, 0x7f]), Buffer.alloc(2 ** 14 - 8, 'k')])),
      ),
    ],
    expected: OK,
  },
  {
    title: 'DATA that is longer than SETTINGS_MAX_FRAME_SIZE',
    sent: (connection) => [headers(1), frame(DATA, 0, 1, tooLarge(connection))],
    expected: `${SIZE} | RST_STREAM FRAME_SIZE_ERROR`,
  },
  ...([HEADERS, SETTINGS, PING, CONTINUATION, UNKNOWN_TYPE] as const).map((type) => ({
    title: `frame type ${type}, longer than SETTINGS_MAX_FRAME_SIZE`,
    sent: (connection: Connection) => [
      ...(type === CONTINUATION ? [blockStart()] : []),
      frame(type, 0, type === HEADERS || type === CONTINUATION ? 1 : 0, tooLarge(connection)),
    ],
    expected: SIZE,
  })),
]);

describeCases('field blocks (RFC 9113, sections 4.3, 6.2 and 6.10)', [
  { title: 'HEADERS with padding', sent: [padded(HEADERS, 1, BLOCK, 20), body(1)], expected: OK },
  {
    title: 'HEADERS with padding of all its length',
    sent: frame(HEADERS, PADDED | END_HEADERS, 1, Buffer.concat([Buffer.from([BLOCK.length + 1]), BLOCK])),
    expected: PROTOCOL,
  },
  {
    title: 'HEADERS without the length of its padding',
    sent: frame(HEADERS, PADDED | END_HEADERS, 1),
    expected: `${SIZE} | ${PROTOCOL}`,
  },
  {
    title: 'HEADERS with a priority',
    sent: [frame(HEADERS, WITH_PRIORITY | END_HEADERS, 1, Buffer.concat([PRIORITY_OF_0, BLOCK])), body(1)],
    expected: OK,
  },
  {
    title: 'HEADERS with half a priority',
    sent: frame(HEADERS, WITH_PRIORITY | END_HEADERS, 1, Buffer.alloc(3)),
    expected: `${SIZE} | ${PROTOCOL}`,
  },
  {
    title: 'HEADERS with a priority and more padding than remains',
    sent: frame(HEADERS, PADDED | WITH_PRIORITY | END_HEADERS, 1, Buffer.from([3, 0, 0, 0, 0, 15, 0, 0])),
    expected: PROTOCOL,
  },
  { title: 'HEADERS on stream 0', sent: frame(HEADERS, END_HEADERS, 0, BLOCK), expected: PROTOCOL },
  { title: 'CONTINUATION', sent: [blockStart(), blockEnd(), body(1)], expected: OK },
  {
    title: 'several and empty CONTINUATIONs',
    sent: [
      frame(HEADERS, 0, 1),
      frame(CONTINUATION, 0, 1, START),
      frame(CONTINUATION, 0, 1),
      frame(CONTINUATION, 0, 1, END),
      frame(CONTINUATION, END_HEADERS, 1),
      body(1),
    ],
    expected: OK,
  },
  { title: 'CONTINUATION on stream 0', sent: [blockStart(), blockEnd(0)], expected: PROTOCOL },
  { title: 'CONTINUATION on another stream', sent: [blockStart(), blockEnd(3)], expected: PROTOCOL },
  { title: 'CONTINUATION after END_HEADERS', sent: [headers(1), blockEnd()], expected: PROTOCOL },
  {
    title: 'CONTINUATION after a CONTINUATION with END_HEADERS',
    sent: [blockStart(), blockEnd(), blockEnd()],
    expected: PROTOCOL,
  },
  { title: 'CONTINUATION after DATA', sent: [headers(1), body(1, 0), blockEnd()], expected: PROTOCOL },
  { title: 'CONTINUATION on an idle stream', sent: blockEnd(), expected: PROTOCOL },
  ...(
    [
      ['HEADERS on another stream', headers(3)],
      ['HEADERS on the same stream', headers(1)],
      ['DATA', body(1)],
      ['PRIORITY', frame(PRIORITY, 0, 1, PRIORITY_OF_0)],
      ['RST_STREAM', frame(RST_STREAM, 0, 1, CODE_CANCEL)],
      ['SETTINGS', settings()],
      ['PING', frame(PING, 0, 0, Buffer.alloc(8))],
      ['GOAWAY', frame(GOAWAY, 0, 0, Buffer.alloc(8))],
      ['WINDOW_UPDATE', frame(WINDOW_UPDATE, 0, 0, INCREMENT_1)],
      ['an unknown frame', frame(UNKNOWN_TYPE, 0, 1)],
    ] as const
  ).map(([title, interruption]) => ({
    title: `${title} before END_HEADERS`,
    sent: [blockStart(), interruption, blockEnd()],
    expected: PROTOCOL,
  })),
]);

describeCases('streams (RFC 9113, section 5.1)', [
  { title: 'an even stream identifier', sent: request(2), stream: 2, expected: PROTOCOL },
  {
    title: 'a lower stream identifier than before',
    sent: [request(5), request(3)],
    stream: 3,
    expected: `${PROTOCOL} | GOAWAY STREAM_CLOSED`,
  },
  {
    title: 'idle: DATA',
    sent: body(1),
    expected: `${PROTOCOL} | GOAWAY STREAM_CLOSED | RST_STREAM STREAM_CLOSED`,
  },
  { title: 'idle: RST_STREAM', sent: frame(RST_STREAM, 0, 1, CODE_CANCEL), expected: PROTOCOL },
  { title: 'idle: WINDOW_UPDATE', sent: frame(WINDOW_UPDATE, 0, 1, INCREMENT_1), expected: PROTOCOL },
  {
    title: 'idle: PRIORITY',
    sent: [frame(PRIORITY, 0, 3, PRIORITY_OF_0), request(1)],
    expected: OK,
  },
  {
    title: 'half-closed (remote): DATA',
    sent: [request(1), body(1)],
    settings: NO_WINDOW,
    expected: 'RST_STREAM STREAM_CLOSED | GOAWAY STREAM_CLOSED',
  },
  {
    title: 'half-closed (remote): HEADERS',
    sent: [request(1), headers(1, RANGE, END_HEADERS | END_STREAM)],
    settings: NO_WINDOW,
    expected: 'RST_STREAM STREAM_CLOSED | GOAWAY STREAM_CLOSED',
  },
  {
    title: 'half-closed (remote): WINDOW_UPDATE and PRIORITY',
    sent: [
      request(1),
      frame(PRIORITY, 0, 1, PRIORITY_OF_0),
      frame(WINDOW_UPDATE, 0, 1, Buffer.from([0, 1, 0, 0])),
    ],
    settings: NO_WINDOW,
    expected: OK,
  },
  {
    title: 'half-closed (remote): RST_STREAM',
    sent: [request(1), frame(RST_STREAM, 0, 1, CODE_CANCEL)],
    settings: NO_WINDOW,
    expected: 'ignored',
  },
  {
    title: 'reset: DATA',
    sent: [headers(1), frame(RST_STREAM, 0, 1, CODE_CANCEL), body(1)],
    expected: 'ignored | RST_STREAM STREAM_CLOSED | GOAWAY STREAM_CLOSED',
  },
  {
    title: 'reset: HEADERS',
    sent: [headers(1), frame(RST_STREAM, 0, 1, CODE_CANCEL), headers(1)],
    expected: `RST_STREAM STREAM_CLOSED | GOAWAY STREAM_CLOSED | ${PROTOCOL}`,
  },
  {
    title: 'reset: RST_STREAM, WINDOW_UPDATE and PRIORITY',
    sent: [
      headers(1),
      frame(RST_STREAM, 0, 1, CODE_CANCEL),
      frame(RST_STREAM, 0, 1, CODE_CANCEL),
      frame(WINDOW_UPDATE, 0, 1, INCREMENT_1),
      frame(PRIORITY, 0, 1, PRIORITY_OF_0),
    ],
    expected: 'ignored',
  },
  {
    title: 'more streams than SETTINGS_MAX_CONCURRENT_STREAMS',
    sent: Array.from({ length: 101 }, (_, at) => headers(1 + 2 * at)),
    stream: 201,
    expected: 'RST_STREAM REFUSED_STREAM | RST_STREAM PROTOCOL_ERROR',
  },
  {
    title: 'a stream that depends on itself',
    sent: [frame(PRIORITY, 0, 1, Buffer.from([0, 0, 0, 1, 15])), request(1)],
    expected: `${OK} | RST_STREAM PROTOCOL_ERROR | ${PROTOCOL}`,
  },
]);

describeCases('frame types (RFC 9113, sections 6.1 to 6.8)', [
  { title: 'DATA with padding', sent: [headers(1), padded(DATA, 1, RANGE_K, 255)], expected: OK },
  {
    title: 'DATA with padding of all its length',
    sent: [headers(1), frame(DATA, PADDED, 1, Buffer.from([4, 0, 0, 0]))],
    expected: PROTOCOL,
  },
  {
    title: 'DATA without the length of its padding',
    sent: [headers(1), frame(DATA, PADDED, 1)],
    expected: `${SIZE} | ${PROTOCOL} | RST_STREAM FRAME_SIZE_ERROR`,
  },
  { title: 'DATA on stream 0', sent: frame(DATA, 0, 0, RANGE_K), expected: PROTOCOL },
  { title: 'PRIORITY on stream 0', sent: frame(PRIORITY, 0, 0, PRIORITY_OF_0), expected: PROTOCOL },
  {
    title: 'PRIORITY of 4 bytes',
    sent: [headers(1), frame(PRIORITY, 0, 1, Buffer.alloc(4))],
    expected: `RST_STREAM FRAME_SIZE_ERROR | ${SIZE}`,
  },
  { title: 'RST_STREAM on stream 0', sent: frame(RST_STREAM, 0, 0, CODE_CANCEL), expected: PROTOCOL },
  {
    title: 'RST_STREAM of 3 bytes',
    sent: [headers(1), frame(RST_STREAM, 0, 1, Buffer.alloc(3))],
    expected: SIZE,
  },
  {
    title: 'RST_STREAM with an unknown error code',
    sent: [headers(1), frame(RST_STREAM, 0, 1, Buffer.alloc(4, 0xff))],
    expected: 'ignored',
  },
  { title: 'PUSH_PROMISE', sent: [headers(1), frame(PUSH_PROMISE, 4, 1, INCREMENT_1)], expected: PROTOCOL },
  { title: 'SETTINGS on stream 1', sent: frame(SETTINGS, 0, 1), expected: PROTOCOL },
  { title: 'SETTINGS of 3 bytes', sent: frame(SETTINGS, 0, 0, Buffer.alloc(3)), expected: SIZE },
  {
    title: 'an acknowledgement of SETTINGS with a payload',
    sent: frame(SETTINGS, 1, 0, Buffer.alloc(6)),
    expected: SIZE,
  },
  { title: 'SETTINGS_ENABLE_PUSH = 2', sent: settings([ENABLE_PUSH, 2]), expected: PROTOCOL },
  {
    title: 'SETTINGS_INITIAL_WINDOW_SIZE = 2^31',
    sent: settings([INITIAL_WINDOW_SIZE, 2 ** 31]),
    expected: 'GOAWAY FLOW_CONTROL_ERROR',
  },
  { title: 'SETTINGS_MAX_FRAME_SIZE = 16,383', sent: settings([MAX_FRAME_SIZE, 16_383]), expected: PROTOCOL },
  { title: 'SETTINGS_MAX_FRAME_SIZE = 2^24', sent: settings([MAX_FRAME_SIZE, 2 ** 24]), expected: PROTOCOL },
  { title: 'an unknown setting', sent: [settings([0xff, 1]), request(1)], expected: OK },
  {
    title: 'an acknowledgement of a PING that was never sent',
    sent: [frame(PING, 1, 0, Buffer.alloc(8)), request(1)],
    expected: OK,
  },
  { title: 'PING on stream 1', sent: frame(PING, 0, 1, Buffer.alloc(8)), expected: PROTOCOL },
  { title: 'PING of 6 bytes', sent: frame(PING, 0, 0, Buffer.alloc(6)), expected: SIZE },
  { title: 'GOAWAY on stream 1', sent: frame(GOAWAY, 0, 1, Buffer.alloc(8)), expected: PROTOCOL },
  { title: 'GOAWAY of 7 bytes', sent: frame(GOAWAY, 0, 0, Buffer.alloc(7)), expected: SIZE },
  {
    title: 'GOAWAY while a request is open',
    sent: [headers(1), frame(GOAWAY, 0, 0, Buffer.alloc(8)), body(1)],
    expected: OK,
  },
  { title: 'WINDOW_UPDATE of 3 bytes', sent: frame(WINDOW_UPDATE, 0, 0, Buffer.alloc(3)), expected: SIZE },
  {
    title: 'WINDOW_UPDATE of 0 for the connection',
    sent: frame(WINDOW_UPDATE, 0, 0, Buffer.alloc(4)),
    expected: PROTOCOL,
  },
  {
    title: 'WINDOW_UPDATE of 0 for a stream',
    sent: [headers(1), frame(WINDOW_UPDATE, 0, 1, Buffer.alloc(4))],
    expected: `RST_STREAM PROTOCOL_ERROR | ${PROTOCOL}`,
  },
  {
    title: 'a window of the connection above 2^31 - 1',
    sent: frame(WINDOW_UPDATE, 0, 0, Buffer.from([0x7f, 0xff, 0xff, 0xff])),
    expected: 'GOAWAY FLOW_CONTROL_ERROR',
  },
  {
    title: 'a window of a stream above 2^31 - 1',
    sent: [headers(1), frame(WINDOW_UPDATE, 0, 1, Buffer.from([0x7f, 0xff, 0xff, 0xff]))],
    expected: 'RST_STREAM FLOW_CONTROL_ERROR | GOAWAY FLOW_CONTROL_ERROR',
  },
  {
    title: 'a window of a stream above 2^31 - 1 by SETTINGS',
    sent: [headers(1), frame(WINDOW_UPDATE, 0, 1, INCREMENT_1), settings([INITIAL_WINDOW_SIZE, 2 ** 31 - 1])],
    expected: 'GOAWAY FLOW_CONTROL_ERROR',
  },
]);

function padded(type: number, stream: number, payload: Buffer, padding: number): Buffer {
  const flags = PADDED | (type === HEADERS ? END_HEADERS : END_STREAM);
  return frame(type, flags, stream, Buffer.concat([Buffer.from([padding]), payload, Buffer.alloc(padding)]));
}
