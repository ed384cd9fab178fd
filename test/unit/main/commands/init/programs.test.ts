import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  executableCommand,
  ownCommand,
  serviceCommand,
} from '../../../../../src/main/commands/init/programs.ts';
import { scratch, writeFiles } from '../../../../support/daemon.ts';

test('the programs are named so that they run in the new directory', () => {
  const at = join.bind(undefined, scratch());
  writeFiles(at(), {
    'my clone/bin/confetctl.cjs': '',
    'my clone/package.json': '',
    'my clone/demo/.keep': '',
    'my clone/nested/package.json': '',
    'other/confetctl': '',
  });
  const program = at('my clone/bin/confetctl.cjs');
  for (const directory of ['bin', 'app/node_modules/.bin']) {
    mkdirSync(at(directory), { recursive: true });
    symlinkSync(program, at(directory, 'confetctl'));
  }
  const command = (directory: string, ...path: string[]): string =>
    ownCommand('confetctl', at('my clone'), at(directory), path.map((one) => at(one)).join(':'));
  expect(command('other', 'bin')).toBe('confetctl');
  expect(command('my clone/demo')).toBe('npx confetctl');
  expect(command('app', 'app/node_modules/.bin')).toBe('npx confetctl');
  const byPath = `node '${program}'`;
  expect(command('other')).toBe(byPath);
  expect(command('my clone/nested')).toBe(byPath);
  // Another version comes first in PATH.
  expect(command('other', 'other', 'bin')).toBe(byPath);
  // Only npm has added this directory to PATH.
  expect(command('other', 'app/node_modules/.bin')).toBe(byPath);
});

test('the executable is named as PATH finds it, and is confetctl even without a link', () => {
  const at = join.bind(undefined, scratch());
  writeFiles(at(), { 'my files/confetd': '', 'other/confetd': '', 'links/.keep': '' });
  const file = at('my files/confetd');
  symlinkSync(file, at('links/confetctl'));
  const commands = (...path: string[]): string[] =>
    (['confetd', 'confetctl'] as const).map((name) =>
      executableCommand(name, file, path.map((one) => at(one)).join(':')),
    );
  expect(commands('my files', 'links')).toEqual(['confetd', 'confetctl']);
  expect(commands('my files')).toEqual(['confetd', 'confetd ctl']);
  expect(commands('other', 'my files')).toEqual([`'${file}'`, `'${file}' ctl`]);
});

test('a service outside of PATH is named by its path', () => {
  expect(serviceCommand('nologin', '/usr/sbin')).toBe('nologin');
  expect(serviceCommand('nologin', scratch())).toBe('/usr/sbin/nologin');
  expect(serviceCommand('no-such-service', '/usr/sbin')).toBeUndefined();
});
