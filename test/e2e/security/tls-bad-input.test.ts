import { once } from 'node:events';
import { readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { afterEach, beforeAll, expect, test } from 'vitest';
import type { Child } from '../../support/child.ts';
import { eventually, runConfetctl, scratch, spawnConfetd } from '../../support/daemon.ts';
import { NO_PRIVATE_KEY, NO_TLS, TLS_FILES_KEPT } from '../../support/messages.ts';

/** Sends invalid input to a TLS port, and corrupts its certificate files, while other clients use it. */
let directory: string;
let host: string;
let daemon: Child;
let env: Record<string, string>;
let open: Socket[] = [];

beforeAll(async () => {
  directory = scratch();
  host = `127.${1 + Math.floor(Math.random() * 250)}.${Math.floor(Math.random() * 250)}.9`;
  expect((await runConfetctl(['certs', 'init', `a=${host}`], { cwd: directory })).code).toBe(0);
  const admin = join(directory, 'certs/admin');
  env = {
    ETCDCTL_ENDPOINTS: `https://${host}:2379`,
    ETCDCTL_CACERT: join(admin, 'ca.crt'),
    ETCDCTL_CERT: join(admin, 'client.crt'),
    ETCDCTL_KEY: join(admin, 'client.key'),
  };
  daemon = spawnConfetd(['--no-render', '--config-file', 'certs/a/confetd.yml'], { cwd: directory });
  await eventually(put, { timeoutMs: 60_000, what: () => daemon.output });
}, 90_000);
afterEach(() => {
  for (const socket of open) socket.destroy();
  open = [];
});

async function put(): Promise<void> {
  expect(await runConfetctl(['put', '/a', 'b'], { env })).toMatchObject({ code: 0, stdout: 'OK\n' });
}

/** Opens connections that send only `data`. */
async function connections(count: number, data: Buffer | undefined, port: number): Promise<void> {
  await Promise.all(
    Array.from({ length: count }, async () => {
      const socket = connect({ host, port }).on('error', () => {});
      open.push(socket);
      await new Promise((resolve) => socket.once('connect', resolve));
      if (data !== undefined) socket.write(data);
    }),
  );
}

test("1,000 unfinished handshakes don't block other clients, and time out", async () => {
  // The beginning of a ClientHello.
  const begun = Buffer.from('16030100c8010000c40303', 'hex');
  await connections(500, undefined, 2379);
  await connections(500, begun, 2379);
  await put();
  await eventually(
    () => expect(daemon.output).toContain('rejected a TLS connection: the handshake took too long'),
    {
      timeoutMs: 30_000,
    },
  );
  await eventually(
    () => expect(open.every((socket) => socket.destroyed || socket.readableEnded)).toBe(true),
    {
      timeoutMs: 30_000,
    },
  );
  await put();
}, 90_000);

test.each([2379, 2380])(
  'non-TLS traffic to port %i is explained in the log',
  async (port) => {
    const before = daemon.output.length;
    await connections(50, Buffer.from('GET / HTTP/1.1\r\n\r\n'), port);
    // At most one rejection is logged per second, and an earlier test may have used that up.
    await eventually(async () => {
      await connections(1, Buffer.from('GET / HTTP/1.1\r\n\r\n'), port);
      expect(daemon.output.slice(before)).toContain(`the client ${NO_TLS}`);
    });
    await connections(50, Buffer.alloc(20_000, 0x16), port);
    await put();
    expect(daemon.running).toBe(true);
  },
  60_000,
);

test('a client that has no cipher suite in common with the server is explained in the log', async () => {
  await eventually(async () => {
    // The server's key isn't an RSA key.
    const options = { maxVersion: 'TLSv1.2', ciphers: 'ECDHE-RSA-AES128-GCM-SHA256' } as const;
    await once(connectTls({ host, port: 2379, ...options }), 'error');
    expect(daemon.output).toContain('see --tls-min-version and --cipher-suites');
  });
});

test('a corrupt certificate or key is not used; the log names the file without leaking the key', async () => {
  const [cert, key] = ['server.crt', 'server.key'].map((name) => join(directory, 'certs/a', name));
  if (cert === undefined || key === undefined) throw new Error('no files');
  const [wholeCert, wholeKey] = [readFileSync(cert), readFileSync(key)];
  truncateSync(cert, 300);
  await put();
  await eventually(() =>
    expect(daemon.output).toMatch(
      new RegExp(String.raw`--cert-file \S+server.crt is truncated: .*${TLS_FILES_KEPT}`),
    ),
  );
  writeFileSync(cert, wholeCert);
  truncateSync(key, 100);
  await put();
  await eventually(() =>
    expect(daemon.output).toMatch(
      new RegExp(String.raw`--key-file \S+server.key ${NO_PRIVATE_KEY} .*stay in use`),
    ),
  );
  writeFileSync(key, wholeKey);
  await put();
  for (const line of wholeKey.toString().trim().split('\n').slice(1, -1))
    expect(daemon.output).not.toContain(line.slice(0, 40));
}, 60_000);
