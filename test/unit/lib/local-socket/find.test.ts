import { once } from 'node:events';
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { findLocalSockets } from '../../../../src/lib/local-socket/find.ts';

test('a socket in a working directory such as /tmp/confetd-demo is no daemon', async () => {
  const root = mkdtempSync(join(tmpdir(), 'find-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  chmodSync(root, 0o1777);
  for (const name of ['confetd', 'confetd-demo', 'confetd-1000']) {
    mkdirSync(join(root, name), 0o755);
    const server = createServer((socket) => socket.destroy()).listen(join(root, name, 'a.sock'));
    onTestFinished(() => void server.close());
    await once(server, 'listening');
  }
  const found = await findLocalSockets({ CONFETD_RUNTIME_DIR: root });
  expect(found.map(({ path }) => path)).toEqual([join(root, 'confetd-1000/a.sock')]);
});
