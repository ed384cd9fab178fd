import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Daemon, runConfetctl, runConfetd, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { reasonText } from '../../support/reasons.ts';

/** The PATH of an ordinary user of Debian, which lacks /usr/sbin. */
const env = { PATH: `${dirname(process.execPath)}:/usr/local/bin:/usr/bin:/bin` };

const RESOURCE = `[template]
src = "nginx.tmpl"
dest = "nginx.conf"
service = { name = "nginx", config = "nginx.conf", pid_file = "nginx.pid", options = "-p . -e error.log", unit = "" }
`;
const TEMPLATE = 'pid nginx.pid;\nerror_log error.log;\nevents {}\n{{getv "/line" "#"}}\n';

describe.skipIf(peer('nginx') === undefined)('with nginx outside of PATH', () => {
  function confdir(): string {
    const directory = scratch();
    writeFiles(directory, { 'conf.d/nginx.toml': RESOURCE, 'templates/nginx.tmpl': TEMPLATE });
    return directory;
  }

  test('a file is checked, and nginx is started after a crash', async () => {
    const cwd = confdir();
    // No process has this ID: it is above the kernel's maximum.
    writeFiles(cwd, { 'nginx.pid': '5000000\n' });
    const daemon = await Daemon.start({ cwd, env, args: ['--demo', '--confdir', '.'] });
    const pid = await waitForFile(
      join(cwd, 'nginx.pid'),
      (text) => /^\d+\n$/.test(text) && text !== '5000000\n',
    );
    onTestFinished(() => void process.kill(Number(pid)));
    const { code, stderr } = await daemon.confetctl('put', '--wait', '--check=false', '/line', 'bogus;');
    expect([code, stderr]).toEqual([1, expect.stringContaining('unknown directive "bogus"')]);
    expect(readFileSync(join(cwd, 'nginx.conf'), 'utf8')).not.toContain('bogus');
    await daemon.stop();
  });

  test('validate runs the check', async () => {
    const cwd = confdir();
    writeFiles(cwd, { 'keys.json': '{"line": "bogus;"}' });
    const args = ['validate', '--confdir', '.', '--mock', 'keys.json'];
    const { code, stdout, stderr } = await runConfetd(args, { cwd, env });
    expect([code, stdout + stderr]).toEqual([1, expect.stringContaining('unknown directive "bogus"')]);
  });

  test('service try finds the program', async () => {
    expect((await runConfetctl(['service', 'try', 'nginx'], { env })).stdout).toMatch(
      /^ok +installed +nginx version/,
    );
  });
});

test.each([
  ['--demo', 'note', reasonText({ code: 'CheckSkipped', program: 'no-such-program' })],
  ['--sync-only', 'warning', 'check skipped: --sync-only runs no commands'],
])(
  'with %s, put --wait and the status show a skipped check, also after a restart',
  async (flag, label, warning) => {
    const cwd = scratch();
    writeFiles(cwd, {
      'conf.d/a.toml': '[template]\nsrc = "a.tmpl"\ndest = "a.out"\ncheck_cmd = "no-such-program {{.src}}"\n',
      'templates/a.tmpl': '{{getv "/a" ""}}\n',
    });
    const daemon = await Daemon.start({ cwd, args: [flag, '--confdir', '.'] });
    const { code, stderr } = await daemon.confetctl('put', '--wait', '/a', '1');
    expect([code, stderr]).toEqual([0, `${label}: ${cwd}/a.out: ${warning}\n`]);
    await daemon.stop();
    await daemon.restart();
    await daemon.confetctl('wait', '--local');
    expect((await daemon.confetctl('status', '--local')).stdout).toContain(`${label}: ${warning}`);
    await daemon.stop();
  },
);
