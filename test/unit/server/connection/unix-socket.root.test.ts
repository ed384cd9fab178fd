import { once } from 'node:events';
import { chmodSync, existsSync, linkSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { clientAddress } from '../../../../src/server/connection/unix-socket.ts';
import { Listener } from '../../../../src/server/listener/listener.ts';

describe('a listener on a Unix socket', () => {
  let directory: string;
  let path: string;
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'confetd-unix-'));
    path = join(directory, 'socket');
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  async function listen(at: string): Promise<Listener> {
    const listener = new Listener({
      grpc: { accept: (socket) => socket.destroy(), drain: () => Promise.resolve() },
      http: ({ socket }, response) => response.end(clientAddress(socket)),
      clock: new NodeClock(),
      log: silentLog,
    });
    onTestFinished(() => listener.close());
    await listener.listen(`unix://${at}`, '');
    return listener;
  }

  async function request(socketPath: string): Promise<string> {
    const [response] = (await once(get({ socketPath, agent: false }), 'response')) as [IncomingMessage];
    return await text(response);
  }

  test('removes its file when it closes, and replaces one that nothing listens on', async () => {
    const first = await listen(path);
    const stale = join(directory, 'stale');
    linkSync(path, stale);
    await first.close();
    expect([existsSync(path), existsSync(stale)]).toEqual([false, true]);
    await listen(stale);
    expect(await request(stale)).toBe('unix');
  });

  test('leaves the socket of a running process alone', async () => {
    await listen(path);
    await expect(listen(path)).rejects.toMatchObject({ code: 'port_in_use' });
    expect(await request(path)).toBe('unix');
  });

  test('leaves other files alone', async () => {
    writeFileSync(path, 'data');
    await expect(listen(path)).rejects.toThrow("isn't a socket");
    expect(readFileSync(path, 'utf8')).toBe('data');
  });

  test('rejects a path that is too long, one in a missing directory, and an abstract socket', async () => {
    await expect(listen(path + 'x'.repeat(100))).rejects.toThrow('use a shorter one');
    await expect(listen(join(path, 'socket'))).rejects.toThrow('its directory must exist');
    await expect(listen('@name')).rejects.toThrow('is not a URL to listen on');
  });

  test.runIf(process.geteuid?.() === 0)(
    'as root, rejects a directory that other accounts can change',
    async () => {
      chmodSync(directory, 0o777);
      await expect(listen(path)).rejects.toThrow(`can write to ${directory}`);
    },
  );
});
