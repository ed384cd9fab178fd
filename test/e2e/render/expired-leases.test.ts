import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Daemon, eventually, scratch, spawnConfetd, waitForFile, writeFiles } from '../../support/daemon.ts';
import { exportedProblems } from '../../support/metrics.ts';

const WARNING = 'all leased keys under /s';

function loadBalancer(): { readonly directory: string; readonly dest: string } {
  const directory = scratch();
  const dest = join(directory, 's.conf');
  writeFiles(directory, {
    'templates/s.tmpl': '{{getv "/port" "80"}}:{{range gets "/s/*"}} {{.Value}}{{end}}',
    'conf.d/s.toml': `[template]\nsrc = "s.tmpl"\ndest = "${dest}"\nkeys = ["/s", "/port"]\nkeep_expired = ["/s"]\n`,
    'conf.d/plain.toml': `[template]\nsrc = "s.tmpl"\ndest = "${dest}.plain"\n`,
    'conf.d/hook.toml': `[[hook]]\nkeys = ["/s"]\ncommand = 'echo "$CONFETD_CHANGE" >> ${directory}/changes'\n`,
  });
  return { directory, dest };
}

/** Puts a key with a lease of its own, which nobody renews. Returns the lease. */
async function register(daemon: Daemon, name: string, ttl: number): Promise<string> {
  const [, lease = ''] = (await daemon.confetctl('lease', 'grant', String(ttl))).stdout.split(' ');
  expect((await daemon.confetctl('put', '--lease', lease, `/s/${name}`, name)).code).toBe(0);
  return lease;
}

test('a load balancer keeps its servers when all of their leases expire, but not when they are revoked', async () => {
  const { directory, dest } = loadBalancer();
  const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
  const leases = [await register(daemon, 'a', 60), await register(daemon, 'b', 60)];
  await waitForFile(dest, (text) => text === '80: a b');
  for (const lease of leases) await daemon.confetctl('lease', 'revoke', lease);
  await waitForFile(dest, (text) => text === '80:');

  await Promise.all([register(daemon, 'a', 3), register(daemon, 'b', 3)]);
  await eventually(() => expect(daemon.process.output).toContain(WARNING));
  const put = await daemon.confetctl('put', '--wait', '/port', '81');
  expect(put).toMatchObject({ code: 0, stderr: expect.stringContaining(WARNING) });
  expect(readFileSync(dest, 'utf8')).toBe('81: a b');
  // Neither a resource without keep_expired nor a hook is protected.
  expect(readFileSync(`${dest}.plain`, 'utf8')).toBe('81:');
  await waitForFile(join(directory, 'changes'), (text) => text.endsWith('expired\nexpired\n'));
  expect((await daemon.confetctl('status', '--local')).stdout).toContain(WARNING);
  expect(await exportedProblems(daemon.endpoint)).toContain(`critical KeysRetained ${dest}`);

  expect((await daemon.confetctl('accept', dest)).code).toBe(0);
  await waitForFile(dest, (text) => text === '81:');
  await daemon.stop();
});

test('with the backend etcdv3, it keeps the last server until one returns', async () => {
  const { directory, dest } = loadBalancer();
  const store = await Daemon.start({ cwd: scratch() });
  // One lease arrives in the snapshot, the other through the watch.
  const first = await register(store, 'a', 60);
  const host = spawnConfetd(['--backend', 'etcdv3', '--node', store.url, '--confdir', directory]);
  await waitForFile(dest, (text) => text === '80: a');
  const second = await register(store, 'b', 60);
  await waitForFile(dest, (text) => text === '80: a b');
  // To this backend, a revoked lease looks like an expired one.
  for (const lease of [first, second]) await store.confetctl('lease', 'revoke', lease);
  await eventually(() => expect(host.output).toContain(WARNING));
  await store.confetctl('put', '/port', '81');
  await waitForFile(dest, (text) => text === '81: b');
  await waitForFile(`${dest}.plain`, (text) => text === '81:');
  await register(store, 'a', 60);
  await waitForFile(dest, (text) => text === '81: a');
  await host.end('SIGTERM');
  await store.stop();
});
