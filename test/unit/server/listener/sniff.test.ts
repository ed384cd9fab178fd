import { once } from 'node:events';
import net, { type AddressInfo, type Socket } from 'node:net';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { detectProtocol, type Protocol, sniff } from '../../../../src/server/listener/sniff.ts';
import { ManualClock } from '../../../support/clocks.ts';
import { PREFACE, settings } from '../http2-wire.ts';

const head = (text: string) => Buffer.from(text, 'latin1');

describe('the first bytes of a connection', () => {
  test('identify HTTP/2 only by its complete preface', () => {
    for (let length = 0; length < PREFACE.length; length++) {
      expect(detectProtocol(PREFACE.subarray(0, length))).toBeUndefined();
    }
    expect(detectProtocol(PREFACE)).toBe('http2');
    expect(detectProtocol(Buffer.concat([PREFACE, head('\0\0\0')]))).toBe('http2');
  });

  test('identify everything else as HTTP/1', async () => {
    for (const text of [
      'GET /',
      'PUT /',
      'POST',
      'PATCH',
      'PROPFIND',
      'PRIX',
      'PRI * HTTP/1.1\r\n',
      '\x16\x03\x01',
    ]) {
      expect(detectProtocol(head(text))).toBe('http1');
    }
    await fc.assert(
      fc.property(fc.uint8Array({ minLength: 24, maxLength: 64 }), (bytes) => {
        const begins = PREFACE.compare(bytes, 0, 24) === 0;
        return detectProtocol(Buffer.from(bytes)) === (begins ? 'http2' : 'http1');
      }),
    );
  });
});

const TIMEOUT_MS = 10_000;

describe('a new connection', () => {
  const clock = new ManualClock();
  let server: net.Server;
  let client: Socket;
  let accepted: Socket;
  let detected: Promise<Protocol>;
  let isDetected = false;
  beforeEach(async () => {
    isDetected = false;
    server = net.createServer();
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    client = net.connect((server.address() as AddressInfo).port, '127.0.0.1');
    [accepted] = (await once(server, 'connection')) as [Socket];
    detected = new Promise((resolve) => {
      sniff(accepted, clock, TIMEOUT_MS, (protocol) => {
        isDetected = true;
        resolve(protocol);
      });
    });
  });
  afterEach(() => {
    client.destroy();
    accepted.destroy();
    server.close();
  });

  const byteByByte = async (bytes: Buffer) => {
    for (const byte of bytes)
      await new Promise<void>((resolve) => void client.write(Buffer.from([byte]), () => resolve()));
  };

  test.each<[Protocol, Buffer]>([
    ['http2', Buffer.concat([PREFACE, settings([4, 1_000_000])])],
    ['http1', head('GET / HTTP/1.1\r\n')],
  ])('is detected as %s and keeps all its bytes, even if they arrive one by one', async (protocol, bytes) => {
    await byteByByte(bytes);
    expect(await detected).toBe(protocol);
    let received = Buffer.alloc(0);
    while (received.length < bytes.length) {
      const [chunk] = (await once(accepted, 'data')) as [Buffer];
      received = Buffer.concat([received, chunk]);
    }
    expect(received).toEqual(bytes);
    expect(clock.timers).toBe(0);
  });

  test.each<[string, Buffer]>([
    ['nothing', Buffer.alloc(0)],
    ['half a preface', PREFACE.subarray(0, 12)],
    ['a preface', PREFACE],
    ['half its settings', Buffer.concat([PREFACE, settings([4, 1]).subarray(0, 12)])],
  ])('is closed at the timeout after sending %s', async (_what, bytes) => {
    await byteByByte(bytes);
    while (accepted.bytesRead < bytes.length) await new Promise(setImmediate);
    client.resume();
    clock.advance(TIMEOUT_MS - 1);
    expect(accepted.destroyed).toBe(false);
    clock.advance(1);
    await once(client, 'close');
    expect([isDetected, clock.timers]).toEqual([false, 0]);
  });

  test('that its client closes leaves no timer behind', async () => {
    await byteByByte(PREFACE.subarray(0, 5));
    client.end();
    if (!accepted.closed) await once(accepted, 'close');
    expect([isDetected, clock.timers]).toEqual([false, 0]);
  });
});
