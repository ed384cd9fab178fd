import { spawn } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, readdirSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { claimPort, eventually, runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { CAN_ISOLATE } from '../../support/isolated-host.ts';
import { peer } from '../../support/peers.ts';

/** A directory that all may write to, with the directory `marks`, in which commands leave the name of their account. */
function openDirectory(): string {
  const cwd = scratch();
  mkdirSync(`${cwd}/marks`);
  for (const path of [cwd, `${cwd}/marks`]) chmodSync(path, 0o777);
  return cwd;
}

describe.skipIf(!CAN_ISOLATE)('confetd', () => {
  test.skipIf(peer('lighttpd') === undefined)(
    'parses no file as root that is checked as another account',
    async () => {
      const cwd = openDirectory();
      const config = `server.document-root = "${cwd}"
server.bind = "127.0.0.1"
server.port = ${await claimPort()}
server.username = "www-data"
server.groupname = "www-data"
server.pid-file = "${cwd}/lighttpd.pid"
server.errorlog = "${cwd}/error.log"
`;
      writeFiles(cwd, {
        'lighttpd.conf': config,
        'templates/main': `${config}include_shell "touch ${cwd}/marks/$(id -un)"\n`,
        'conf.d/a.toml': `[template]\nsrc = "main"\ndest = "${cwd}/lighttpd.conf"\nservice = { name = "lighttpd", pid_file = "${cwd}/lighttpd.pid", log_file = "${cwd}/error.log" }\n`,
      });
      const server = spawn(peer('lighttpd') ?? '', ['-D', '-f', `${cwd}/lighttpd.conf`], { stdio: 'ignore' });
      onTestFinished(() => void server.kill('SIGKILL'));
      await eventually(() => expect(existsSync(`${cwd}/error.log`)).toBe(true));
      const { code, stderr } = await runConfetd(['env', '--onetime', '--confdir', cwd], { cwd });
      expect([code, stderr]).toEqual([0, expect.not.stringContaining('unverified')]);
      expect(readdirSync(`${cwd}/marks`)).toEqual(['www-data']);
    },
  );

  test('leaves a proposed file unchecked if the account of its check is missing', async () => {
    const cwd = openDirectory();
    writeFiles(cwd, {
      'keys.json': '{}',
      'templates/a': 'a',
      'services/app.toml': `programs = ["app"]\nproof = { exit = true }\ncheck_user = "no-such-user"\ncheck_cmd = "id -un; false {{src}}"\n`,
      'conf.d/a.toml': '[template]\nsrc = "a"\ndest = "a.out"\nservice = "app"\n',
    });
    const { stdout, stderr } = await runConfetd(['validate', '--confdir', cwd, '--mock', 'keys.json'], {
      cwd,
    });
    expect(stdout + stderr).toMatch(/a\.out is unchecked: .*no-such-user, who doesn't exist/);
  });
});
