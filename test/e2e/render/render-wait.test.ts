import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  claimPort,
  Daemon,
  eventually,
  runConfetctl,
  scratch,
  spawnConfetd,
  writeFiles,
} from '../../support/daemon.ts';
import { NO_RENDERER, NOTHING_CHANGED, RENDERER_AT_REVISION } from '../../support/messages.ts';
import { checkFailed } from '../../support/reasons.ts';

/** Creates two resources: one for /wait/a, whose check waits for the file `go`, and one for /wait/b. */
function createConfdir(): string {
  const directory = scratch();
  const resource = (name: string, more = ''): string =>
    `[template]\nsrc = "${name}.tmpl"\ndest = "${directory}/${name}.out"\n${more}`;
  writeFiles(directory, {
    'templates/a.tmpl': '{{getv "/wait/a" "none"}}\n',
    'templates/b.tmpl': '{{getv "/wait/b" "none"}}\n',
    'conf.d/a.toml': resource(
      'a',
      `check_cmd = "grep -qv bad {{.src}} && until test -e ${directory}/go; do sleep 0.02; done"\n`,
    ),
    'conf.d/b.toml': resource('b'),
    go: '',
  });
  return directory;
}

test('wait covers the latest and earlier revisions, failures and timeouts', async () => {
  const directory = createConfdir();
  const dest = join(directory, 'a.out');
  const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
  const first = await daemon.confetctl('wait', '--local');
  expect(first.code).toBe(0);
  expect(first.stdout).toMatch(/a\.out +rev 1/);
  expect(readFileSync(dest, 'utf8')).toBe('none\n');
  await daemon.confetctl('put', '/wait/other', '1');
  expect((await daemon.confetctl('wait', '--local')).stdout).toMatch(
    new RegExp(String.raw`^host \S+\n${NOTHING_CHANGED} 2\n$`),
  );

  // The check of /wait/a's file hangs while a newer revision changes the other file.
  rmSync(join(directory, 'go'));
  await daemon.confetctl('put', '/wait/a', '1');
  await daemon.confetctl('put', '--wait', '/wait/b', '1', '--timeout', '100ms');
  const late = await daemon.confetctl('wait', '--local', '--timeout', '100ms');
  expect(late).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/revision 4 was not rendered within 100ms, still pending: \S*a\.out: see/),
  });
  expect(readFileSync(dest, 'utf8')).toBe('none\n');
  const waiting = daemon.confetctl('wait', '--local', '-w', 'json');
  writeFileSync(join(directory, 'go'), '');
  const { stdout, code } = await waiting;
  expect(code).toBe(0);
  expect(JSON.parse(stdout).wait).toMatchObject({ revision: 4, timed_out: false, hosts: [{ errors: [] }] });
  expect(readFileSync(dest, 'utf8')).toBe('1\n');
  // Waiting for a past revision still lists its file.
  expect((await daemon.confetctl('wait', '--local', '3')).stdout).toMatch(/a\.out +rev [34] +[\d.]+ ms\n/);

  await daemon.confetctl('put', '/wait/a', 'bad');
  await daemon.confetctl('put', '--wait', '/wait/b', '2');
  const failed = await daemon.confetctl('wait', '--local');
  expect(failed.code).toBe(1);
  expect(failed.stderr).toContain(`${dest}: ${checkFailed('exit 1')}`);
  expect(failed.stderr).toContain('The previous file is still in place.');
  expect((await daemon.confetctl('wait', '--local', '7', '--timeout', '50ms')).stderr).toContain(
    `${RENDERER_AT_REVISION} 6`,
  );
  await daemon.stop();

  const store = await Daemon.start({ args: ['--no-render'] });
  expect(await store.confetctl('wait', '--local')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(NO_RENDERER),
  });
  await store.stop();
});

test('a proxy completes --wait and wait for revisions that change none of its keys', async () => {
  const directory = scratch();
  const dest = join(directory, 'a.out');
  writeFiles(directory, {
    'templates/a.tmpl': '{{getv "/wait/a" "none"}}',
    'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${dest}"\nkeys = ["/wait"]\n`,
  });
  const member = await Daemon.start({ args: ['--no-render'] });
  const url = `http://127.0.0.1:${await claimPort()}`;
  const proxy = spawnConfetd([
    ...['--proxy', 'on', '--initial-cluster', `a=http://127.0.0.1:${member.peerPort}`],
    ...['--data-dir', scratch(), '--listen-client-urls', url, '--confdir', directory],
  ]);
  await eventually(async () => expect(readFileSync(dest, 'utf8')).toBe('none'), { what: () => proxy.output });
  const run = (line: string) => runConfetctl(['--endpoints', url, ...line.split(' ')]);
  const unchanged = { code: 0, stdout: expect.stringContaining('no file changed') };
  expect((await run('put --wait --local /wait/a 1')).stdout).toContain('a.out');
  expect(await run('put --wait --local --timeout 10s /other 1')).toMatchObject(unchanged);
  await member.confetctl('del', '/other');
  expect(await run('wait --local --timeout 10s')).toMatchObject({ code: 0 });
  await proxy.end('SIGTERM');
  await member.stop();
});
