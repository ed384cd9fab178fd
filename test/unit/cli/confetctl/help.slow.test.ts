import { expect, test } from 'vitest';
import { commandUsage, findCommand } from '../../../../src/cli/command-set.ts';
import { API_2 } from '../../../../src/cli/confetctl/etcdctl-v2/registry.ts';
import { GLOBAL_FLAGS } from '../../../../src/cli/confetctl/invocation/globals.ts';
import { API_3, COMMANDS, isConfetctlCommand } from '../../../../src/cli/confetctl/registry.ts';
import { findFlag, parseFlags } from '../../../../src/lib/flags/parse.ts';
import { confetctl } from '../../../support/confetctl.ts';
import { expectOneScreen, expectWrapped, flagsIn, termsUnder } from '../../../support/help-text.ts';

async function output(...argv: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await confetctl(argv);
  expect([exitCode, stderr]).toEqual([0, '']);
  return Buffer.from(stdout, 'latin1').toString();
}

test('--help fits on a screen, and its commands and flags exist', async () => {
  const text = await output('--help');
  expectOneScreen(text);
  const commands = ['Keys', 'Rendered files', 'Cluster'].flatMap((heading) => termsUnder(heading, text));
  expect(commands.flatMap((term) => term.split(', ')).filter((name) => !isConfetctlCommand(name))).toEqual(
    [],
  );
  const flags = flagsIn(text.replace(/\nExamples:\n(.+\n)+/, ''));
  expect(flags.filter((flag) => findFlag(GLOBAL_FLAGS, flag) === undefined)).toEqual([]);
  for (const example of termsUnder('Examples', text)) {
    const { name = '', rest } = findCommand(API_3, example.split(' ').slice(1));
    const command = await COMMANDS[name]?.load();
    expect(command, example).toBeDefined();
    parseFlags({ ...GLOBAL_FLAGS, ...command?.flags }, rest, { interspersed: true });
  }
});

test('--help-all is wrapped, and has each command and global flag', async () => {
  const text = await output('--help-all');
  expectWrapped(text);
  for (const name of [...Object.keys(COMMANDS), 'updatedir']) expect(text).toContain(`\n  ${name}  `);
  for (const name of Object.keys(GLOBAL_FLAGS)) expect(text).toContain(` --${name}`);
  expect(termsUnder('Other', text)).toEqual(['completion', 'version']);
});

test('the help of each command fits on a screen, and --help-all adds the global flags', async () => {
  for (const name of Object.keys(COMMANDS)) expectOneScreen(await output(...name.split(' '), '--help'));
  expect(await output('get', '--help-all')).toMatch(/--print-value-only.*\nGlobal flags:\n.*--cacert/s);
});

test('the examples in the help of a command use that command, and flags that it has', async () => {
  expect(termsUnder('Examples', await output('del', '--help'))).toContain('confetctl del /web/a --drain');
  for (const [name, entry] of Object.entries(COMMANDS)) {
    const { examples = [], flags } = await entry.load();
    for (const [example] of examples) {
      const found = findCommand(API_3, example.split(' ').slice(1));
      expect(found.name, example).toBe(name);
      parseFlags({ ...GLOBAL_FLAGS, ...flags }, found.rest, { interspersed: true });
    }
  }
});

test('the help of each command of API 2 is wrapped', async () => {
  for (const [name, entry] of Object.entries(API_2.commands))
    if (!entry.summary.startsWith('not supported'))
      expectWrapped(commandUsage(API_2, name, await entry.load(), []));
});

test('--version is the same as version', async () => {
  expect(await output('--version')).toBe(await output('version'));
});

test.each([
  [['--verison'], 'unknown flag: --verison: did you mean --version?\nTry confetctl --help.'],
  [
    ['--endpont', 'a:1', 'get', 'k'],
    'unknown flag: --endpont: did you mean --endpoints?\nUsage: confetctl get [flags] <key> [range_end]\nTry confetctl get --help.',
  ],
  [['render', '--diff'], 'unknown command "render" for "confetctl": did you mean confetd render?'],
  [['render', 'status'], 'unknown command "render status" for "confetctl": did you mean confetctl status?'],
  [['fleet', 'wait'], 'unknown command "fleet wait" for "confetctl": did you mean confetctl wait?'],
  [['passwd', 'a'], 'unknown command "passwd a" for "confetctl": did you mean one of user passwd?'],
])('%j', async (argv, message) => {
  expect(await confetctl(argv)).toEqual({ exitCode: 1, stdout: '', stderr: `Error: ${message}\n` });
});
