import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Result } from '../../support/child.js';
import { runConfetd, scratch, spawnConfetd, waitForFile } from '../../support/daemon.js';
import { confdir } from './confdir.js';

describe('confetd validate', () => {
  const validate = (directory: string, ...args: readonly string[]): Promise<Result> =>
    runConfetd(['validate', '--confdir', directory, ...args], { cwd: directory });
  const resource = (src: string, more = ''): string =>
    `[template]\nsrc = "${src}"\ndest = "${src}.out"\n${more}`;

  test('a valid directory: prints what was checked, and exits 0', async () => {
    const { code, stdout, stderr } = await validate(confdir());
    expect([code, stdout, stderr]).toEqual([0, '2 files from 2 templates: no problems\n', '']);
  });

  test('finds undefined functions, partials, includes and {{template}}s, even in unreachable code', async () => {
    const directory = confdir({
      'conf.d/a.toml': resource('a.hbs'),
      'conf.d/b.toml': resource('b.tmpl'),
      'conf.d/c.toml': resource('c.tmpl'),
      'conf.d/d.toml': resource('d.tmpl'),
      'templates/a.hbs': 'text\n{{> parts/none}}\n',
      'templates/b.tmpl': '{{if false}}{{template "none"}}{{end}}\n',
      'templates/c.tmpl': 'x\n{{include "none.tmpl"}}\n',
      'templates/d.tmpl': '{{nosuch}}\n',
      // A partial gets its data from the caller, so only the function is an error.
      'templates/parts/unused.hbs': '{{#each items as |item|}}{{upcase item.name}}{{/each}}\n',
      'templates/parts/fine.hbs': '{{#each items as |item|}}{{item.name}}{{/each}}\n',
    });
    const { code, stdout } = await validate(directory);
    expect(code).toBe(1);
    const lines = stdout.replaceAll(`${directory}/templates/`, '').trimEnd().split('\n');
    expect(lines).toEqual([
      expect.stringMatching(/^a\.hbs:2:5: error: parts\/none\.hbs can't be read: there is no such file$/),
      expect.stringMatching(/^c\.tmpl:2:0: error: .*none\.tmpl can't be read: there is no such file$/),
      expect.stringMatching(/^d\.tmpl:1:0: error: .*function "nosuch" not defined$/),
      expect.stringMatching(/^parts\/unused\.hbs:1:\d+: error: unknown function upcase/),
      expect.stringMatching(/^b\.tmpl:1:24: error: there is no template "none"/),
      expect.stringMatching(/^6 files from 8 templates: 5 errors, 0 warnings$/),
    ]);
  });

  test('literal keys outside the resource’s keys are warnings, and errors with --strict', async () => {
    const directory = confdir({
      'conf.d/a.toml': resource('a.hbs', 'prefix = "/p"\nkeys = ["/app", "/sites"]\n'),
      'templates/a.hbs': [
        '{{getv "/app/port"}}{{getv "/other/x" "none"}}',
        '{{#gets "/app/*"}}{{value}}{{/gets}}{{#gets "/nowhere/*"}}{{value}}{{/gets}}',
        '{{#each (ls "/")}}{{this}}{{/each}}{{#each (lsdir "/site")}}{{this}}{{/each}}{{getv "app/port"}}',
        '',
      ].join('\n'),
    });
    const { code, stdout } = await validate(directory, '--resource', 'a.toml');
    expect(code).toBe(0);
    const at = `${directory}/templates/a.hbs`;
    const outside = 'lies outside the keys that a sees (/p/app, /p/sites)';
    expect(stdout.trimEnd().split('\n')).toEqual([
      `${at}:1:23: warning: getv "/other/x" finds nothing: /p/other/x ${outside}`,
      `${at}:2:40: warning: gets "/nowhere/*" finds nothing: /p/nowhere ${outside}`,
      `${at}:3:45: warning: lsdir "/site" finds nothing: /p/site ${outside}`,
      `${at}:3:80: warning: getv "app/port" matches nothing: keys begin with a slash, so write "/app/port"`,
      '1 file from 1 template: 0 errors, 4 warnings',
    ]);
    expect((await validate(directory, '--resource', 'a.toml', '--strict')).code).toBe(1);
  });

  test('--mock renders, runs check commands on copies in a temporary directory, and never reloads', async () => {
    const own = scratch();
    const commands = [
      `check_cmd = "echo {{.src}} {{.dest}} >> ${own}/checked; grep -q 80 {{.src}}"`,
      `reload_cmd = "touch ${own}/reloaded"`,
      '',
    ].join('\n');
    const directory = confdir({
      'conf.d/good.toml': resource('app.hbs', `prefix = "/app"\n${commands}`),
      'conf.d/other.toml': `[template]\nsrc = "app.hbs"\ndest = "other/app.hbs.out"\nprefix = "/sites"\n${commands}`,
      'conf.d/lacking.toml': resource('lacking.tmpl'),
      'templates/lacking.tmpl': '{{getv "/app/port"}}\n{{getv "/app/none"}}\n',
    });
    const { code, stdout } = await validate(directory, '--mock', 'keys.yaml', '--output', 'json');
    expect(code).toBe(1);
    const document: unknown = JSON.parse(stdout);
    expect(document).toMatchObject({
      ok: false,
      files: [
        { resource: 'app', status: 'rendered', text: 'port=80\n' },
        { dest: `${directory}/app.hbs.out`, resource: 'good', status: 'rendered', check: { ok: true } },
        {
          resource: 'lacking',
          status: 'failed',
          errors: [{ file: `${directory}/templates/lacking.tmpl`, line: 2, column: 2 }],
        },
        {
          resource: 'other',
          status: 'failed',
          check: { ok: false, outcome: 'Config check failed: exit 1' },
          errors: [{ file: `${directory}/conf.d/other.toml`, line: 1 }],
        },
        { resource: 'sites[/one]', status: 'rendered' },
        { resource: 'sites[/two]', status: 'rendered' },
      ],
      errors: [{ line: 2 }, { line: 1 }],
    });
    const checked = readFileSync(join(own, 'checked'), 'utf8').trimEnd().split('\n');
    expect(checked.map((line) => line.split(' ')[1])).toEqual([
      `${directory}/app.hbs.out`,
      `${directory}/other/app.hbs.out`,
    ]);
    // Nothing was staged next to the real destinations, and the copies were removed.
    for (const line of checked) {
      const [staged = ''] = line.split(' ');
      expect(staged).not.toContain(directory);
      expect(existsSync(dirname(staged))).toBe(false);
    }
    expect(readdirSync(own)).toEqual(['checked']);
  });

  test('SIGTERM during a hanging check exits and removes the temporary directory', async () => {
    const own = scratch();
    const directory = confdir({
      'conf.d/app.toml': resource('app.hbs', `check_cmd = "echo {{.src}} > ${own}/started; exec sleep 60"\n`),
    });
    const child = spawnConfetd(['validate', '--confdir', directory, '--mock', 'keys.yaml'], {
      cwd: directory,
    });
    const staged = await waitForFile(join(own, 'started'), (text) => text.endsWith('\n'));
    expect((await child.end('SIGTERM')).code).toBe(1);
    expect(existsSync(dirname(staged.trim()))).toBe(false);
  });
});
