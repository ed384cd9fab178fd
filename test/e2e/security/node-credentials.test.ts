import { expect, test } from 'vitest';
import { claimPort, runConfetd, scratch, writeFiles } from '../../support/daemon.ts';

test.each([
  ['consul', 'http', []],
  ['etcd', 'http', []],
  ['etcdv3', 'http', []],
  ['redis', 'redis', []],
  ['vault', 'http', ['--auth-type', 'token', '--auth-token', 'token']],
])('a password in --node of the %s backend appears in no message', async (backend, scheme, flags) => {
  const directory = scratch();
  writeFiles(directory, {
    'templates/a.tmpl': '{{getv "/a"}}',
    'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${directory}/a"\nkeys = ["/a"]\n`,
  });
  const address = `127.0.0.1:${await claimPort()}`;
  const source = ['--backend', backend, '--node', `${scheme}://user:hunter@two@${address}`, ...flags];
  const { code, stdout, stderr } = await runConfetd(
    ['--onetime', '--timeout', '1s', '--confdir', directory, ...source],
    { cwd: directory },
  );
  expect(code).not.toBe(0);
  expect(stderr).toContain(address);
  expect(stdout + stderr).not.toMatch(/hunter|two/);
});
