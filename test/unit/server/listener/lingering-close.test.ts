import { connect } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Harness } from '../harness.ts';

test('a client that is still sending receives the rejection of its request', async () => {
  const harness = await Harness.start({ limits: { maxRequestBytes: 100_000 } });
  for (let round = 0; round < 10; round++) {
    const socket = connect(harness.port, '127.0.0.1');
    const failures: Error[] = [];
    socket.on('error', (error) => failures.push(error));
    let received = '';
    socket.on('data', (chunk: Buffer) => (received += chunk.toString()));
    socket.write('POST /health HTTP/1.1\r\nHost: a\r\nContent-Length: 900000000\r\n\r\n');
    while (received === '' && !socket.destroyed) {
      socket.write(Buffer.alloc(1 << 16));
      await setImmediate();
    }
    expect(received).toMatch(/^HTTP\/1.1 413 /);
    expect(failures).toEqual([]);
    socket.destroy();
  }
  await harness.stop();
});
