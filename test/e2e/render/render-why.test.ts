import { appendFileSync, chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import {
  claimPort,
  Daemon,
  runConfetctl,
  scratch,
  spawnConfetd,
  waitForFile,
  writeFiles,
} from '../../support/daemon.ts';
import { NO_RENDERER } from '../../support/messages.ts';
import { checkFailed } from '../../support/reasons.ts';

function createConfdir(): string {
  const directory = scratch();
  writeFiles(directory, {
    'templates/web.conf.hbs':
      '{{getv "/web/port"}} {{getv "/web/name" "none"}} {{getenv "WHY_TEST"}}\n{{> parts/servers}}\n',
    'templates/parts/servers.hbs':
      '{{#gets "/web/servers/*"}}{{value}};{{/gets}}{{#each (lsdir "/")}}{{this}}{{/each}}',
    'conf.d/web.toml': `[template]\nsrc = "web.conf.hbs"\ndest = "${directory}/web.conf"\nprefix = "/prod"\ncheck_cmd = "grep -q 80 {{.src}}"\nverify_cmd = "true"\nreload_cmd = "true"\n`,
  });
  return directory;
}

describe('confetctl why', () => {
  test("shows a file's inputs, and which change caused its last render", async () => {
    const directory = createConfdir();
    const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
    const dest = join(directory, 'web.conf');
    await daemon.confetctl('put', '/prod/web/port', '80');
    await daemon.confetctl('put', '/prod/web/servers/a', 'h1');
    await daemon.confetctl('put', '--wait', '/prod/web/servers/b', 'h2');
    await daemon.confetctl('del', '/prod/web/servers/a');
    await waitForFile(dest, (text) => text.includes('\nh2;'));
    // min_reload_interval may delay the reload.
    expect(await daemon.confetctl('wait', '--local')).toMatchObject({ code: 0 });
    const { stdout } = await daemon.confetctl('why', '--local', dest);
    expect(stdout).toContain(`${dest}: up to date at revision 5\n`);
    expect(stdout).toContain(`  resource    web (${directory}/conf.d/web.toml:1)\n`);
    expect(stdout).toContain(`  template    ${directory}/templates/web.conf.hbs\n`);
    expect(stdout).toContain(`              ${directory}/templates/parts/servers.hbs\n`);
    expect(stdout).toContain('  syntax      lines, because no other is known for this file\n');
    expect(stdout).toMatch(
      /^last change: revision 5, \d{4}-\d\d-\d\dT[\d:]+Z \(\d+s ago\)\n {2}delete {6}\/prod\/web\/servers\/a {2}revision 5, by \S+ at \S+\n {2}then {8}written at revision 5, .*\n {2}lines {7}1 added, 1 removed\n/m,
    );
    for (const [name, command] of [
      ['check', `grep -q 80 ${dest}`],
      ['verify', 'true'],
      ['reload', 'true'],
    ])
      expect(stdout).toMatch(new RegExp(`^  ${name} +${command}: exit 0, \\d+s ago, took [\\d.]+ ms$`, 'm'));
    expect(stdout).toContain("keys: 2\n  /prod/web/port  revision 2\n  /prod/web/name  doesn't exist\n");
    expect(stdout).toContain('key patterns: 1\n  /prod/web/servers/*  1 key, the newest of revision 4\n');
    expect(stdout).toContain('directories: 1\n  /prod/  1 name\n');
    expect(stdout).toContain('besides keys: 1\n  variable WHY_TEST  not set\n');

    const json = JSON.parse(
      (await daemon.confetctl('why', '--local', '-w', 'json', '--limit', '1', 'web')).stdout,
    );
    expect(json).toMatchObject({
      dest,
      resource: 'web',
      state: 'up_to_date',
      keys: { count: 2, list: [{ key: '/prod/web/port', exists: true, revision: 2 }] },
      cause: { revision: 5, count: 1, keys: [{ key: '/prod/web/servers/a', revision: 5, type: 'delete' }] },
      caused: { trigger: 'change', state: 'up_to_date', written: true, revision: 5 },
      newest: { key: '/prod/web/servers/b', revision: 4 },
    });

    // A failed file shows the reason and the change that caused it.
    await daemon.confetctl('put', '--wait', '--check=false', '/prod/web/port', '99');
    const failed = (await daemon.confetctl('why', '--local', dest)).stdout;
    expect(failed).toContain(
      `${dest}: failed; it has revision 5, the keys are at 6\n  because     ${checkFailed('exit 1')}`,
    );
    expect(failed).toMatch(
      /^ {2}put {9}\/prod\/web\/port {2}revision 6, by \S+ .*\n {2}then {8}failed at revision 6, .*\n {2}lines {7}1 added, 1 removed\n {2}check {7}grep .* exit 1, .*\nbefore that, at revision 5:\n {2}verify /m,
    );
    await daemon.stop();
  });

  test("lists the existing files if none matches, and reports a server that doesn't render", async () => {
    const directory = createConfdir();
    const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
    expect(await daemon.confetctl('why', '--local', 'other')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`there are: ${join(directory, 'web.conf')}`),
    });
    await daemon.stop();
    const store = await Daemon.start({ args: ['--no-render'] });
    expect(await store.confetctl('why', '--local', 'other')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(NO_RENDERER),
    });
    await store.stop();
  });

  test('shows the lines of an edit by hand, unless the file is sensitive, and the layer of each value', async () => {
    const directory = scratch();
    const dest = join(directory, 'web.conf');
    writeFiles(directory, {
      'keys.yaml': 'web:\n  name: shop\n  port: "80"\n  max_conns: "1"\n',
      'templates/web.tmpl': '{{getv "/web/name"}}\n{{getv "/web/port"}}\n{{getv "/web/max_conns"}}\n',
      'conf.d/web.toml': `[template]\nsrc = "web.tmpl"\ndest = "${dest}"\n`,
    });
    const keys = join(directory, 'keys.yaml');
    const daemon = await Daemon.start({
      cwd: directory,
      args: [
        '--confdir',
        directory,
        ...['file', 'embedded', 'env'].flatMap((name) => ['--backend', name]),
        '--file',
        keys,
      ],
      env: { WEB_MAX_CONNS: '9' },
    });
    await daemon.confetctl('put', '--wait', '/web/port', '81');
    const why = async (...flags: string[]) =>
      (await daemon.confetctl('why', '--local', dest, ...flags)).stdout;
    const before = await why();
    expect(before).not.toContain('by hand');
    expect(before).toMatch(/\/web\/name .* from file:\S*keys.yaml\n/);
    expect(before).toMatch(/\/web\/port .* from store\n/);
    expect(before).toMatch(/\/web\/max_conns .* from env\n/);

    appendFileSync(dest, 'typed at night\n');
    expect(await why()).toMatch(/\nedit by hand .*\n 9\n\+typed at night\n$/s);
    chmodSync(dest, 0o600);
    expect(await why()).toMatch(/the edit by hand is shown only .* with --reveal\n$/);
    expect(await why('-w', 'json')).not.toContain('typed at night');
    expect(await why('--reveal')).toContain('+typed at night');
    await daemon.stop();
  });

  test('works with a daemon without a member', async () => {
    const directory = scratch();
    const keys = join(directory, 'keys.yaml');
    writeFileSync(keys, 'web:\n  port: "80"\n');
    writeFiles(directory, {
      'templates/web.tmpl': '{{getv "/web/port"}}\n',
      'conf.d/web.toml': `[template]\nsrc = "web.tmpl"\ndest = "${directory}/web.conf"\n`,
    });
    const port = await claimPort();
    const listen = ['--listen-client-urls', `http://127.0.0.1:${port}`];
    const args = ['--confdir', directory, '--backend', 'file', '--file', keys, '--watch', ...listen];
    const daemon = spawnConfetd([...args, '--advertise-client-urls', `http://127.0.0.1:${port}`], {
      cwd: directory,
    });
    await waitForFile(join(directory, 'web.conf'), (text) => text === '80\n', { what: () => daemon.output });
    const { stdout } = await runConfetctl(['why', '--local', 'web', '--endpoints', `127.0.0.1:${port}`]);
    expect(stdout).toContain('keys: 1\n  /web/port  revision 1\n');
    await daemon.end('SIGTERM');
  });
});
