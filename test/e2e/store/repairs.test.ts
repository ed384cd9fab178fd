// What `apply` says about repairs by hand, and how stored templates are listed, undone and spared.

import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { confetctl } from '../../support/confetctl.ts';
import { Daemon, directoryWith, runConfetctl, scratch, writeFiles } from '../../support/daemon.ts';

let daemon: Daemon;
const dest = join(scratch(), 'a.conf');
const checkout = directoryWith({
  'conf.d/a.toml': `[template]\nsrc = "a.hbs"\ndest = "${dest}"\nkeys = ["/web"]\nreload_cmd = "true"\ncheck_cmd = "! grep bad {{.src}}"\n`,
  'templates/a.hbs': 'first {{web.old}}\n',
  'keys.yaml': '/web/old: "1"',
});
const ctl = (...args: readonly string[]) => confetctl([`--endpoints=${daemon.endpoint}`, ...args]);
const apply = (keys: object, ...flags: readonly string[]) =>
  confetctl([`--endpoints=${daemon.endpoint}`, 'apply', '-', ...flags], JSON.stringify(keys));
const deploy = (...flags: readonly string[]) =>
  runConfetctl([
    ...[`--endpoints=${daemon.endpoint}`, 'apply', join(checkout, 'keys.yaml'), '--prefix=/web/', '--prune'],
    ...['--template-set=prod', `--confdir=${checkout}`, '--wait', ...flags],
  ]);
const namedIn = ({ stderr }: { stderr: string }) => stderr.match(/(?<=by hand of ).*(?=: revision)/g) ?? [];

beforeAll(async () => {
  daemon = await Daemon.start({ args: ['--confdir', checkout, '--template-set', 'prod'] });
  const { code, stderr } = await deploy();
  expect(code, stderr).toBe(0);
}, 60_000);
afterAll(() => daemon?.stop());

test('names a deletion with its author and message, and --strict stores nothing', async () => {
  await apply({ '/d/a': '1', '/d/b': '1' });
  await ctl('del', '/d/b', '--message', 'disk died, do not re-add');
  const next = { '/d/a': '2', '/d/b': '1' };
  const refused = await apply(next, '--strict', '--wait', '--check=false');
  expect(refused.stderr).toMatch(
    /^warning: this undoes a change by hand of \/d\/b: revision \d+, by \S+ at .*\n {4}> disk died, do not re-add\n.*nothing was written.*omit --strict\n$/,
  );
  expect([refused.exitCode, (await ctl('get', '--prefix', '/d/')).stdout]).toEqual([1, '/d/a\n1\n']);
  const plain = await apply(next);
  expect([plain.exitCode, namedIn(plain)]).toEqual([0, ['/d/b']]);
});

test('finds a deletion among many new keys', async () => {
  await apply({ '/many/k100': '1', '/many/stays': '1' });
  await ctl('del', '/many/k100');
  const keys = Object.fromEntries(Array.from({ length: 300 }, (_, index) => [`/many/k${index}`, '1']));
  expect(namedIn(await apply({ ...keys, '/many/stays': '1' }, '--dry-run'))).toEqual(['/many/k100']);
});

/** A step is a file of keys to apply, or a command. The last file's warnings count. */
test.each<[string, readonly string[], ...(Record<string, string> | string)[]]>([
  ['a first apply', [], 'put @a 1', 'put @a 2', 'put @x 1', { a: '1' }],
  ['a repair that the file has adopted', [], { a: '1' }, 'put @a 2', { a: '2', b: '1' }],
  ['a key that the file changes', [], { a: '1' }, 'put @a 2', { a: '3' }],
  ['a revert, or a second pipeline', [], { a: '1' }, { a: '2', b: '1' }, { a: '1' }],
  ['a leased key', [], { a: '1' }, 'put @x 1 --ttl=600', { a: '2' }],
  ['a key that is older than the last apply', [], 'put @x 1', { a: '1', x: '1' }, { a: '1' }],
  ['a changed value', ['a'], { a: '1' }, 'put @a 2', { a: '1' }],
  ['a new key', ['x'], { a: '1' }, 'put @x 1', { a: '2' }],
  ['a key that no apply has written', ['x'], 'put @x 1', { a: '1', x: '1' }, 'del @x', { a: '1', x: '1' }],
  ['a second repair', ['a'], { a: '1' }, 'put @a 2', { a: '2', b: '1' }, 'put @a 3', { a: '2', b: '1' }],
])('%s: names %j', async (name, expected, ...steps) => {
  const prefix = `/${name.replaceAll(/\W/g, '')}/`;
  let run = { exitCode: 0, stderr: '' };
  for (const step of steps) {
    run = await (typeof step === 'string'
      ? ctl(...step.replace('@', prefix).split(' '))
      : apply({ [prefix.slice(0, -1)]: step }, '--prefix', prefix, '--prune'));
    expect(run.exitCode, run.stderr).toBe(0);
  }
  expect(namedIn(run)).toEqual(expected.map((key) => prefix + key));
});

test('the mark of an apply is no part of its message', async () => {
  const longest = 'x'.repeat(1_024);
  await apply({ '/m': '1' });
  await apply({ '/m': '2' }, '--message', longest);
  const { changes } = JSON.parse((await ctl('history', '/m', '-w', 'json')).stdout);
  expect(changes.map(({ message }: { message?: string }) => message)).toEqual([longest, undefined]);
  expect((await ctl('why', '--local', dest, '-w', 'json')).stdout).toMatch(/^[ -~\n]+$/);
});

test('a printed undo restores keys and templates in one revision, and the next apply names it', async () => {
  writeFiles(checkout, { 'templates/a.hbs': 'bad {{web.new}}\n', 'keys.yaml': '/web/new: "1"' });
  const { stderr } = await deploy('--check=false');
  const [command = '', ...others] = stderr.split('To undo the change, and')[1]?.match(/rollback .*/g) ?? [];
  expect([command, others], stderr).toEqual([
    expect.stringMatching(/\d \/web\/ \/_templates\/prod\/a.hbs$/),
    [],
  ]);
  for (const args of [['status'], ['why', '--local', dest]])
    expect((await ctl(...args)).stdout.match(/confetctl rollback .*/g)).toEqual([
      expect.stringMatching(/rollback \/_templates\/prod\/a.hbs .*\/web\/old --revision/),
    ]);
  expect((await ctl('rollback', '/')).stdout).toMatch(/\/_templates\/prod\/a.hbs +template changed\n/);
  expect(await ctl(...command.split(' '), '--wait')).toMatchObject({
    exitCode: 0,
    stdout: expect.stringMatching(/^revision \d+: 2 put, 1 deleted\n/),
  });
  expect(
    namedIn(await deploy('--dry-run'))[0]
      ?.split(', ')
      .sort(),
  ).toEqual(['/_templates/prod/a.hbs', '/web/new', '/web/old']);
});

test('export, --prune and files of keys leave the templates alone', async () => {
  await ctl('put', '_templates/prod/b', 'x');
  for (const prefix of ['', '/', '/_templates', '/_templates/prod/']) {
    expect((await ctl('export', prefix)).stdout).not.toContain('templates');
    const { stdout } = await apply(
      {},
      '--prefix',
      prefix || '/_templates/prod/a.hbs',
      '--prune',
      '--dry-run',
    );
    expect(stdout).not.toContain('- /_templates');
  }
  for (const key of ['/_templates/prod/a', '_templates/prod/a', '//_templates/prod/a', '/./_templates/a'])
    expect(await apply({ [key]: 'x' })).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining('reserved'),
    });
});
