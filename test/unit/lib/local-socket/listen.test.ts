import { chmodSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { findLocalSockets, listenLocally } from '../../../../src/lib/local-socket/index.ts';

function setUp() {
  // The temporary directory of macOS leaves too little room for the name of a socket.
  const root = mkdtempSync('/tmp/sockets-');
  onTestFinished(() => rmSync(root, { recursive: true }));
  const env = { CONFETD_RUNTIME_DIR: root };
  const listen = (label: string) => {
    const server = createServer();
    onTestFinished(() => void server.close());
    return listenLocally(server, label, env);
  };
  return { root, env, listen };
}

test('daemons that start at once with the same long label get private sockets of their own', async () => {
  const { env, listen } = setUp();
  const paths = await Promise.all([1, 2, 3].map(() => listen('../ä b/'.repeat(100))));
  expect((await findLocalSockets(env)).map(({ path }) => path).sort()).toEqual(paths.sort());
  expect(paths.map((path) => statSync(path).mode & 0o077)).toEqual([0, 0, 0]);
});

test('neither side trusts a place in which others can replace entries', async () => {
  const { root, env, listen } = setUp();
  await listen('a');
  chmodSync(root, 0o777);
  expect(await findLocalSockets(env)).toMatchObject([{ isTrusted: false }]);
  await expect(listen('b')).rejects.toThrow('any user could replace the socket');
});
