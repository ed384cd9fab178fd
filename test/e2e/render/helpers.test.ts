import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../../support/child.ts';
import { Daemon, eventually, scratch, withArguments, writeFiles } from '../../support/daemon.ts';
import { CONFETD } from '../../support/programs.ts';

const helper = (suffix: string): string =>
  `const { basename } = require('./lib/paths.js');
exports.loud = (text) => {
  while (text === 'loop');
  return basename(text).toUpperCase() + '${suffix}';
};
`;

const FILES = {
  'conf.d/a.toml': '[template]\nsrc = "a.tmpl"\ndest = "a.out"\nmode = "0644"\nrender_timeout = "3s"\n',
  'templates/a.tmpl': '{{loud (getv "/name" "shop")}}',
  'helpers/loud.js': helper('!'),
  'helpers/lib/paths.js': "exports.basename = require('node:path').basename;",
};

test("a daemon follows a helper's file, and stops a helper that loops", async () => {
  const cwd = scratch();
  const read = (): string => readFileSync(join(cwd, 'a.out'), 'utf8');
  writeFiles(cwd, FILES);
  const daemon = await Daemon.start({ cwd, args: ['--confdir', '.'] });
  onTestFinished(async () => {
    await daemon.stop();
  });
  expect((await daemon.confetctl('put', '--wait', '/name', 'a')).code).toBe(0);
  expect(read()).toBe('A!');

  writeFiles(cwd, { 'helpers/loud.js': helper('?') });
  await eventually(() => expect(read()).toBe('A?'));

  const { code, stderr } = await daemon.confetctl('put', '--wait', '--check=false', '/name', 'loop');
  expect([code, stderr, read()]).toEqual([1, expect.stringMatching(/loud.js:2: .*deadline/), 'A?']);
  expect((await daemon.confetctl('put', '--check', '--wait', '/name', 'b')).code).toBe(0);
  expect(read()).toBe('B?');
});

test('one-shots use the helpers, fail for a broken one, and with --strict for a mistake', async () => {
  const cwd = scratch();
  writeFiles(cwd, FILES);
  const confetd = (...args: string[]) =>
    run(...withArguments(CONFETD, [...args, '--confdir', '.', '--backend', 'env']), { cwd });
  expect(await confetd('render', '--template', 'templates/a.tmpl')).toMatchObject({
    code: 0,
    stdout: 'SHOP!',
  });
  expect((await confetd('render', '--template', 'templates/a.tmpl:helpers/a.js')).stderr).toContain(
    'inside the helpers directory',
  );

  writeFiles(cwd, {
    'helpers/debug.js': 'module.exports = (text) => (console.log("got", text), text);',
    'templates/b.hbs': '{{debug "x"}}',
  });
  expect(await confetd('render', '--template', 'templates/b.hbs')).toMatchObject({
    stdout: 'x',
    stderr: expect.stringContaining('got x'),
  });

  writeFiles(cwd, { 'templates/a.tmpl': '{{loud "a"}}{{.Name}}' });
  const mistake = expect.stringContaining('a.tmpl:1: at <.Name>');
  expect(await confetd('--onetime', '--strict')).toMatchObject({ code: 1, stderr: mistake });
  expect((await confetd('--onetime')).code).toBe(0);
  expect(readFileSync(join(cwd, 'a.out'), 'utf8')).toBe('A!<no value>');

  writeFiles(cwd, { 'helpers/unused.js': '\n)' });
  const syntaxError = expect.stringContaining('unused.js:2: SyntaxError');
  expect(await confetd('--onetime')).toMatchObject({ code: 1, stderr: syntaxError });
});
