import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Result } from '../../support/child.ts';
import { eventually, runConfetd, scratch, spawnConfetd, writeFiles } from '../../support/daemon.ts';
import { ADD_SLASH, DUPLICATE_IN_LINE, OUTSIDE_KEYS, UNKNOWN_TEMPLATE } from '../../support/messages.ts';
import { checkFailed } from '../../support/reasons.ts';
import { confdir } from './confdir.ts';

describe('confetd validate', () => {
  const validate = (directory: string, ...args: readonly string[]): Promise<Result> =>
    runConfetd(['validate', '--confdir', directory, ...args], { cwd: directory });
  const resource = (src: string, more = ''): string =>
    `[template]\nsrc = "${src}"\ndest = "${src}.out"\n${more}`;

  test('a valid directory: prints what was checked, and exits 0', async () => {
    const { code, stdout, stderr } = await validate(confdir());
    expect([code, stdout, stderr]).toEqual([
      0,
      expect.stringMatching(/^(\S+: syntax \w+, because .*\n){2}2 files from 2 templates: no problems\n$/),
      '',
    ]);
  });

  test('notes the tags that a password with punctuation would break, without failing --strict', async () => {
    const directory = confdir({
      'conf.d/a.toml': resource('a.ini.hbs'),
      'conf.d/b.toml': resource('b.json.hbs'),
      'templates/a.ini.hbs': 'name = {{escape app.name}}\n',
      'templates/b.json.hbs': '{"password": "{{db.password}}"}\n',
    });
    const { code, stdout } = await validate(directory, '--strict');
    expect(code).toBe(0);
    expect(stdout).toContain('a.ini.hbs:1:8: note: escape refuses most punctuation');
    expect(stdout).toContain('b.json.hbs:1:15: note: this tag prints a secret');
    expect(stdout).toContain('a.ini.hbs.out: syntax lines, because no other is known');
  });

  test('--resource reads a file of any name, in place of the resource with the same dest', async () => {
    const directory = confdir({ 'conf.d/a.toml': resource('app.hbs'), 'templates/bad.hbs': '{{upcase 1}}' });
    const check = async (name: string, text: string, from = directory) => {
      writeFiles(directory, { [name]: text });
      const { code, stdout } = await validate(from, '--strict', '--resource', join(directory, name));
      return `${stdout.replaceAll(`${directory}/`, '')}exit ${code}`;
    };
    for (const name of ['tmp/source', 'tmp/.source.toml', 'conf.d/a.toml.new']) {
      expect(await check(name, '[templat')).toMatch(new RegExp(`^${name}:1:\\d+: error: .*exit 1$`, 's'));
      expect(await check(name, resource('app.hbs'))).toMatch(
        /^\S+: syntax .*\n1 file from 1 template: no problems\nexit 0$/,
      );
    }
    expect(await check('source', resource('bad.hbs'))).toMatch(/unknown function upcase.*exit 1$/s);
    expect(
      await check('source', resource('app.hbs').replace('[template]', '[[template]]').repeat(2)),
    ).toMatch(/error.*exit 1$/s);
    expect(await check('source', '# nothing')).toMatch(/error: there is no resource or hook.*exit 1$/s);
    expect((await validate(directory, '--resource', 'source')).code).toBe(1);
    const hook = '[[hook]]\nkeys = ["/a"]\ncommand = "true"\n';
    expect(await check('source', hook)).toMatch(/exit 0$/);
    // The first file of a host that has no conf.d yet.
    expect(await check('source', hook, scratch())).toMatch(/exit 0$/);
    // A file that is installed replaces nothing.
    expect(await check('conf.d/b.toml', resource('app.hbs'))).toMatch(/error.*exit 1$/s);
  });

  test('--check-backend renders with the keys of the backend, and runs the checks', async () => {
    const directory = scratch();
    writeFiles(directory, {
      'conf.d/a.toml': resource('a.hbs', 'keys = ["/web"]\ncheck_cmd = "grep -q 80 {{.src}}"'),
      'templates/a.hbs': '{{#each (validGets "/web/*" "port")}}{{value}}{{/each}}',
      'keys.yaml': 'web:\n  a: 80\n',
    });
    const check = async (env: Record<string, string>, ...flags: readonly string[]) => {
      const args = ['validate', 'env', '--confdir', '.', '--check-backend', ...flags];
      const { code, stdout } = await runConfetd(args, { cwd: directory, env });
      return `${stdout}exit ${code}`;
    };
    expect(await check({ WEB_A: '80' }, '--strict')).toMatch(
      /^\S+: syntax .*\n1 file from 1 template: no problems\nexit 0$/,
    );
    for (const flags of [[], ['--mock', 'keys.yaml']])
      expect(await check({ WEB_A: '81' }, ...flags)).toMatch(
        /error: .*\n1 file from 1 template: 1 error.*exit 1$/s,
      );
    expect(await check({ WEB_A: '81' }, '--sync-only')).toMatch(/exit 0$/);
    // Somebody else's invalid value doesn't stop a new template.
    expect(await check({ WEB_A: '80', WEB_B: 'x' })).toMatch(/0 errors, 1 warning\nexit 0$/);
    expect(existsSync(join(directory, 'a.hbs.out'))).toBe(false);
  });

  test('suggests a service in place of systemctl reload', async () => {
    const directory = confdir({
      'conf.d/a.toml': resource('a.hbs', 'reload_cmd = "systemctl reload app"'),
      'conf.d/b.toml': resource('b.hbs', 'reload_cmd = "/bin/systemctl reload nginx.service"'),
      'templates/a.hbs': 'a',
      'templates/b.hbs': 'b',
    });
    expect(await validate(directory)).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/warning: .*service = "app.service"\n.*service = "nginx"\n/),
    });
  });

  test('--mock rejects a duplicate, as confetctl apply does', async () => {
    const directory = confdir({ 'twice.yaml': 'a: 1\na: 2\n' });
    const { code, stderr } = await validate(directory, '--mock', 'twice.yaml');
    expect([code, stderr]).toEqual([
      1,
      expect.stringContaining(`twice.yaml:2:1: "a" ${DUPLICATE_IN_LINE} 1`),
    ]);
  });

  test('finds undefined functions, partials, includes and {{template}}s, even in unreachable code', async () => {
    const directory = confdir({
      'conf.d/a.toml': resource('a.hbs'),
      'conf.d/b.toml': resource('b.tmpl'),
      'conf.d/c.toml': resource('c.tmpl'),
      'conf.d/d.toml': resource('d.tmpl'),
      'templates/a.hbs': 'text\n{{> parts/none}}\n',
      'templates/b.tmpl': '{{if false}}{{template "none"}}{{include "opt.tmpl"}}{{end}}\n',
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
      expect.stringMatching(String.raw`^b\.tmpl:1:23: error: ${UNKNOWN_TEMPLATE} "none"`),
      expect.stringMatching(
        /^opt\.tmpl.*warning: does not exist, so a render that reaches its include fails/,
      ),
      expect.stringMatching(/^6 files from 9 templates: 5 errors, 1 warning$/),
    ]);
  });

  test('reads each template with the delimiters of its resource', async () => {
    const delimiters = 'delimiters = ["[[", "]]"]\nkeys = ["/app"]\n';
    const directory = confdir({
      'conf.d/a.toml': resource('a.tmpl', delimiters),
      'conf.d/b.toml': '[template]\nsrc = "a.tmpl"\ndest = "/tmp/confetd-braces"\n',
      'conf.d/c.toml': resource('c.tmpl', delimiters),
      'conf.d/d.toml': resource('d.hbs', delimiters),
      'templates/a.tmpl': '{{ $value }}\n',
      'templates/c.tmpl': '{{ $value }}[[ include "part.tmpl" ]]\n',
      'templates/d.hbs': 'x\n',
      'templates/part.tmpl': '{{ $value }}[[ getv "/other" ]]\n',
      'templates/unused.tmpl': '{{ $value }}[[ 1 ]]\n',
    });
    const { stdout } = await validate(directory);
    expect(stdout.replaceAll(`${directory}/`, '').trimEnd().split('\n')).toEqual([
      expect.stringMatching(/^conf\.d\/d\.toml:.* delimiters are only for Go templates/),
      expect.stringMatching(/^templates\/a\.tmpl:1:0: error: .*undefined variable "\$value"$/),
      expect.stringMatching(/^templates\/part\.tmpl:1:15: warning: getv "\/other": the path lies outside/),
      expect.stringMatching(/2 errors, 1 warning$/),
    ]);
  });

  test("literal keys outside the resource's keys are warnings, and errors with --strict", async () => {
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
    const outside = `the path ${OUTSIDE_KEYS} a (/p/app, /p/sites): add it to keys, or correct it`;
    expect(stdout.trimEnd().split('\n')).toEqual([
      `${at}:1:23: warning: getv "/other/x": ${outside}`,
      `${at}:2:40: warning: gets "/nowhere/*": ${outside}`,
      `${at}:3:45: warning: lsdir "/site": ${outside}`,
      `${at}:3:80: warning: getv "app/port": the path can't match any key: ${ADD_SLASH}`,
      '1 file from 1 template: 0 errors, 4 warnings',
    ]);
    expect((await validate(directory, '--resource', 'a.toml', '--strict')).code).toBe(1);
  });

  test('--mock does not also warn of a call that has failed', async () => {
    const directory = confdir({
      'conf.d/a.toml': resource('a.hbs', 'keys = ["/a"]\n'),
      'templates/a.hbs': '{{a}}{{getv "/b" "1"}}{{getv "/c" "1"}}',
      'keys.yaml': 'a: 1',
    });
    const { stdout } = await validate(directory, '--resource', 'a.toml', '--mock', 'keys.yaml');
    expect(stdout.match(/1:\d+: \w+/g)).toEqual(['1:25: warning', '1:8: error']);
  });

  test.each([
    ['{{getv "/b" "1"}}', OUTSIDE_KEYS, []],
    ['{{getv "/b" "1"}}', OUTSIDE_KEYS, ['--strict']],
    ['é{{getv "/b"}}', OUTSIDE_KEYS, []],
    ['{{include "part.tmpl"}}', OUTSIDE_KEYS, []],
    ['{{.Port}}', 'no field but .Env', []],
  ])(
    '--mock reports the mistake in %s once, and one that the render does not reach',
    async (text, message, flags) => {
      const directory = confdir({
        'conf.d/a.toml': resource('a.tmpl', 'keys = ["/a"]\n'),
        'templates/a.tmpl': `{{getv "/a"}}${text}{{if false}}{{getv "/c"}}{{end}}`,
        'templates/part.tmpl': '{{"/b" | exists}}',
        'keys.yaml': 'a: 1',
      });
      const { stdout } = await validate(directory, '--resource', 'a.toml', '--mock', 'keys.yaml', ...flags);
      expect(stdout.split('\n').slice(0, -2)).toEqual([
        expect.stringContaining('getv "/c"'),
        expect.stringContaining(message),
      ]);
    },
  );

  test('--mock renders, runs check commands, and neither writes nor reloads', async () => {
    const own = scratch();
    const commands = [
      `check_cmd = "grep -q 80 {{.src}} || ! echo {{.dest}}"`,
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
          check: {
            ok: false,
            outcome: expect.stringMatching(`^${checkFailed('exit 1')}\\W+${directory}/other/app.hbs.out$`),
          },
          errors: [{ file: `${directory}/conf.d/other.toml`, line: 1 }],
        },
        { resource: 'sites[/one]', status: 'rendered' },
        { resource: 'sites[/two]', status: 'rendered' },
      ],
      errors: [{ line: 2 }, { line: 1 }],
    });
    expect([existsSync(join(directory, 'app.hbs.out')), existsSync(join(directory, 'other'))]).toEqual([
      false,
      false,
    ]);
    expect(readdirSync(own)).toEqual([]);
  });

  test('a check whose program is missing is an error, or on request a warning', async () => {
    const directory = confdir({
      'conf.d/app.toml': resource('app.hbs', 'prefix = "/app"\ncheck_cmd = "no-such-program {{.src}}"\n'),
    });
    const failed = await validate(directory, '--mock', 'keys.yaml');
    expect([failed.code, failed.stdout]).toEqual([1, expect.stringContaining('add --skip-missing-programs')]);
    const skipped = await validate(directory, '--mock', 'keys.yaml', '--skip-missing-programs');
    expect([skipped.code, skipped.stdout]).toEqual([
      0,
      expect.stringContaining('app.hbs.out is unchecked: no-such-program is not installed'),
    ]);
  });

  test('a directory without resources is an error, also for render --exit-code', async () => {
    const directory = scratch();
    for (const command of [['validate'], ['render', '--diff', '--exit-code']]) {
      const { code, stdout, stderr } = await runConfetd([...command, '--confdir', directory]);
      expect([code, stdout + stderr]).toEqual([1, expect.stringContaining('there is no resource to check')]);
    }
  });

  test('SIGTERM during a hanging check ends the check, and leaves no temporary directory', async () => {
    const temporary = scratch();
    const sleep = `sleep 60.${process.pid}`;
    const isRunning = () => spawnSync('pgrep', ['-xf', sleep]).status === 0;
    const directory = confdir({
      'conf.d/app.toml': resource('app.hbs', `prefix = "/app"\ncheck_cmd = ": {{.src}}; exec ${sleep}"\n`),
    });
    const child = spawnConfetd(['validate', '--confdir', directory, '--mock', 'keys.yaml'], {
      cwd: directory,
      env: { TMPDIR: temporary },
    });
    await eventually(async () => expect(isRunning()).toBe(true));
    expect((await child.end('SIGTERM')).code).toBe(1);
    await eventually(async () => expect(isRunning()).toBe(false));
    expect(readdirSync(temporary).filter((name) => name.startsWith('confetd-check-'))).toEqual([]);
  });
});
