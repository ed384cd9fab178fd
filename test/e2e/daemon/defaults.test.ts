import { existsSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { run } from '../../support/child.ts';
import { runConfetctl, scratch, spawnConfetd } from '../../support/daemon.ts';
import { CAN_ISOLATE } from '../../support/isolated-host.ts';
import { CONFETD } from '../../support/programs.ts';

/** Returns whether the port is free. */
async function isFree(port: number): Promise<boolean> {
  const server = createServer();
  const listening = new Promise<boolean>((resolve) => {
    server.once('listening', () => resolve(true)).once('error', () => resolve(false));
  });
  server.listen(port, '127.0.0.1');
  const couldListen = await listening;
  await new Promise<void>((resolve) => server.close(() => resolve()));
  return couldListen;
}

test("without flags, uses etcd's default ports, IDs and data directory", async (context) => {
  if (!((await isFree(2379)) && (await isFree(2380)))) {
    process.stderr.write('skipped: port 2379 or 2380 is in use\n');
    context.skip();
  }
  const directory = scratch();
  const daemon = spawnConfetd(['--no-render'], { cwd: directory });
  await daemon.printed('serving clients');
  const { stdout } = await runConfetctl(['put', 'a', 'b', '-w', 'json']);
  expect(stdout).toBe(
    '{"header":{"cluster_id":14841639068965178418,"member_id":10276657743932975437,"revision":2,"raft_term":2}}\n',
  );
  expect((await runConfetctl(['member', 'list'])).stdout).toBe(
    '8e9e05c52164694d, started, default, http://localhost:2380, http://localhost:2379, false\n',
  );
  const log = 'default.etcd/member/wal/0000000000000000-0000000000000000.wal';
  expect(existsSync(join(directory, log))).toBe(true);
  expect((await daemon.end('SIGTERM')).code).toBe(0);
});

test.skipIf(!CAN_ISOLATE)(
  'ETCD_CONFIG_FILE counts also on a host whose confd.toml selects a backend',
  async () => {
    // The invalid log level shows which file was read.
    const script = `mount -t tmpfs none /etc; mkdir /etc/confd
    printf 'backend = "env"\\nlog-level = "confd"\\n' >/etc/confd/confd.toml
    echo 'log-level: etcd' >/etc/etcd.yaml
    ETCD_CONFIG_FILE=/etc/etcd.yaml "$@" || ETCD_CONFIG_FILE=/etc/etcd.yaml "$@" env`;
    const { stderr } = await run('unshare', ['--mount', 'sh', '-ec', script, 'sh', ...CONFETD]);
    expect(stderr.match(/(?<=not a valid level: ")\w+/g)).toEqual(['etcd', 'confd']);
  },
);
