import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Daemon, runConfetd, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';

const PAYLOADS = [
  '$(touch MARKER)',
  '`touch MARKER`',
  'a;touch MARKER;',
  "a';touch MARKER;'",
  'a\ntouch MARKER\n',
];
const ONETIME = ['--onetime', '--backend', 'env', '--confdir', '.'];

test('neither the name nor the value of a key runs as a command', async () => {
  const cwd = scratch();
  writeFiles(cwd, {
    'templates/site.tmpl': 'site\n',
    'conf.d/sites.toml': `[template]
src = "site.tmpl"
dest = "out/{{name}}.conf"
create_dest_dirs = true
for_each = "/sites/*"
check_cmd = 'test -n "$(cat "{{.src}}")"'
verify_cmd = "sh -c 'echo {{.dest}}'"
reload_cmd = 'echo "$(basename {{.dest}})"'

[[hook]]
keys = ["/sites"]
command = 'echo $CONFETD_KEY "$ETCD_WATCH_VALUE" {{name}} {{.dest}} >> hook.log'
`,
  });
  const daemon = await Daemon.start({ cwd, args: ['--confdir', '.'] });
  for (const payload of PAYLOADS) {
    const { code, stderr } = await daemon.confetctl(
      'put',
      '--wait',
      '--check=false',
      `/sites/${payload}`,
      payload,
    );
    expect([code, stderr]).toEqual([
      1,
      expect.stringMatching(/^\S+ for_each skips the key .*MARKER.*: rename it/),
    ]);
  }
  expect((await daemon.confetctl('put', '--wait', '/sites/good', '$(touch MARKER)')).code).toBe(0);
  expect((await daemon.confetctl('status', '--local')).stdout.match(/^warning: /gm)).toHaveLength(
    PAYLOADS.length,
  );
  await waitForFile(join(cwd, 'hook.log'), (text) => text.includes('/sites/good $(touch MARKER)'));
  await daemon.stop();
  expect(readdirSync(join(cwd, 'out'))).toEqual(['good.conf']);
  expect(existsSync(join(cwd, 'MARKER'))).toBe(false);
});

test("the target of a link at dest doesn't run as a command", async () => {
  const cwd = scratch();
  const resource = (check: string) => `[template]\nsrc = "a.tmpl"\ndest = "a.conf"\ncheck_cmd = '${check}'\n`;
  writeFiles(cwd, {
    'templates/a.tmpl': 'new\n',
    'conf.d/a.toml': resource('test -s {{.src}}'),
    '$(touch MARKER)/a.conf': 'old\n',
  });
  symlinkSync('$(touch MARKER)/a.conf', join(cwd, 'a.conf'));
  const { code, stderr } = await runConfetd(ONETIME, { cwd });
  expect(existsSync(join(cwd, 'MARKER'))).toBe(false);
  expect([code, stderr]).toEqual([1, expect.stringContaining('$CONFETD_SRC')]);
  writeFiles(cwd, { 'conf.d/a.toml': resource('test -s "$CONFETD_SRC"') });
  expect((await runConfetd(ONETIME, { cwd })).code).toBe(0);
  expect(readFileSync(join(cwd, 'a.conf'), 'utf8')).toBe('new\n');
});

test('the longest name that is allowed can be staged and backed up', async () => {
  const cwd = scratch();
  const name = 'x'.repeat(228);
  writeFiles(cwd, {
    'templates/a.tmpl': 'new\n',
    'conf.d/a.toml':
      '[template]\nsrc = "a.tmpl"\ndest = "{{name}}"\nfor_each = "/sites/*"\nstage_dir = "stage"\nbackup = 1\n',
    [name]: 'old\n',
  });
  mkdirSync(join(cwd, 'stage'));
  const env = { [`SITES_${name}`]: '1', [`SITES_${name}x`]: '1' };
  const { code, stderr } = await runConfetd([...ONETIME, '--state-dir', 'state'], { cwd, env });
  expect([code, stderr]).toEqual([0, expect.stringContaining('give it a shorter name')]);
  expect(readFileSync(join(cwd, name), 'utf8')).toBe('new\n');
  expect((await runConfetd([...ONETIME, '--strict'], { cwd, env })).code).toBe(1);
});

test.skipIf(peer('nginx') === undefined)(
  'a recipe works in a directory whose name needs quotes',
  async () => {
    const cwd = join(scratch(), `it's my "$dir"`);
    writeFiles(cwd, {
      'templates/main.tmpl': 'pid nginx.pid;\nerror_log error.log;\nevents {}\n{{getv "/line"}}\n',
      'conf.d/a.toml': '[template]\nsrc = "main.tmpl"\ndest = "nginx.conf"\nservice = "nginx"\n',
    });
    expect(await runConfetd(ONETIME, { cwd, env: { LINE: '# fine' } })).toMatchObject({ code: 0 });
    const { code, stderr } = await runConfetd(ONETIME, { cwd, env: { LINE: 'bogus;' } });
    expect([code, stderr]).toEqual([1, expect.stringContaining('unknown directive')]);
  },
);
