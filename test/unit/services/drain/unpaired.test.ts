import { expect, test } from 'vitest';
import { countUnpaired } from '../../../../src/services/drain/unpaired.ts';
import type { Traffic } from '../../../../src/services/os/operating-system.ts';

const [REPLACED, NOW] = [50_000, 60_000];

function connection(isInbound: boolean) {
  return (receivedMs: number, sentMs: number, more: Partial<Traffic> = {}): Traffic => ({
    isInbound,
    unsentBytes: 0,
    unreadBytes: 0,
    last: { receivedMs, sentMs },
    ...more,
  });
}
const [client, server] = [connection(true), connection(false)];

function count(first: readonly Traffic[], replacedAtMs: number | undefined, second = first): number {
  const reading = (list: readonly Traffic[]) => ({ connections: new Map(list.entries()), atMs: NOW });
  return countUnpaired([reading(first), reading(second)], replacedAtMs);
}

const WEBSOCKET = [client(1_000, 1_010), server(1_008, 1_002)];
/** A client that has two long requests, and has answered the GOAWAY. */
const HTTP2 = [client(REPLACED + 120, REPLACED + 100), server(2_000, 2_000), server(3_000, 3_000)];
const SILENT = client(40_000, 40_000);
const UPLOAD = client(NOW - 50, NOW - 50);

test.each<[string, number, readonly Traffic[]]>([
  ['a silent client', 1, [SILENT]],
  ['an idle WebSocket', 0, WEBSOCKET],
  ['an idle WebSocket whose server was slow to connect', 0, [client(1_000, 3_000), server(2_999, 2_000)]],
  ['a busy WebSocket', 0, [client(NOW - 10, NOW - 500), server(NOW - 501, NOW - 9)]],
  ['a WebSocket, a silent client and an upload', 2, [...WEBSOCKET, SILENT, UPLOAD]],
  ['an upload at the time of a busy WebSocket', 1, [UPLOAD, UPLOAD, server(0, NOW - 50)]],
  ['long streams of HTTP/2', 0, HTTP2],
  ['those, and a silent client', 1, [...HTTP2, SILENT]],
  ['those, and a client that has only completed its TLS handshake', 1, [...HTTP2, client(40_000, 40_004)]],
  ['an upload in the connection of a long stream', 1, [UPLOAD, server(2_000, 2_000)]],
  ['a download from the buffer', 0, [client(1_000, 2_000, { unsentBytes: 1e6 })]],
  [
    'a download that waits for its client, and a silent client',
    1,
    [client(0, 0, { unsentBytes: 1e6 }), server(40_000, 40_000, { unreadBytes: 1e6 }), SILENT],
  ],
  ['connections without times', 1, [...WEBSOCKET, SILENT].map((one) => ({ ...one, last: undefined }))],
])('%s: %i', (_what, expected, connections) => {
  expect(count(connections, REPLACED)).toBe(expected);
});

test("without the time of the reload, a client of HTTP/2 still isn't taken for a waiting one", () => {
  expect(count(HTTP2, undefined)).toBe(0);
  expect(count([...HTTP2, UPLOAD], undefined)).toBe(1);
  expect(count([...WEBSOCKET, SILENT], undefined)).toBe(1);
});

test("a WebSocket that has data in the middle of a reading doesn't count, but a client that one reading skips does", () => {
  const [now, before] = [client(NOW, NOW), server(1_008, 1_002)];
  expect(count([now, before], REPLACED, [now, server(NOW, NOW)])).toBe(0);
  expect([count([], REPLACED, [SILENT]), count([SILENT], REPLACED, [])]).toEqual([1, 1]);
});
