import { expect, test } from 'vitest';
import { readConfig } from '../../../src/config/config.ts';
import { DAEMON_FLAGS } from '../../../src/config/flags.ts';
import { findFlag, parseFlags } from '../../../src/lib/flags/parse.ts';
import { completeConfetd } from '../../../src/main/complete.ts';
import { daemonHelp, referToConfetctl, subcommandHelp } from '../../../src/main/help.ts';
import { SUBCOMMANDS } from '../../../src/main/subcommands.ts';
import { confetctl } from '../../support/confetctl.ts';
import { expectOneScreen, expectWrapped, flagsIn, termsUnder } from '../../support/help-text.ts';

const SHORT_HELP = daemonHelp(['--help']);

test('--help fits on a screen, and offers only render and validate for checking', () => {
  expectOneScreen(SHORT_HELP);
  expect(SHORT_HELP).not.toMatch(/--(noop|check-config|validate|preflight)/);
});

test('each flag in --help exists', () => {
  const flags = flagsIn(SHORT_HELP.replace(/\nExamples:\n(.+\n)+/, ''));
  expect(flags).toContain('--confdir');
  expect(flags.filter((flag) => findFlag(DAEMON_FLAGS, flag) === undefined)).toEqual([]);
});

test.each(termsUnder('Examples', SHORT_HELP))('the example is valid: %s', async (example) => {
  const [, first = '', ...rest] = example.split(' ');
  const subcommand = await SUBCOMMANDS[first]?.load();
  if (subcommand === undefined) expect(readConfig(['--config-file=/none', first, ...rest], {})).toBeDefined();
  else expect(() => parseFlags(subcommand.flags, rest, { interspersed: true })).not.toThrow();
});

test('--help-all is wrapped, and has each flag once, under a heading', () => {
  const text = daemonHelp(['--help-all']);
  expectWrapped(text);
  const listed = [...text.matchAll(/^ {6}--([\w-]+)/gm)].map(([, name = '']) => name);
  const visible = Object.entries(DAEMON_FLAGS).filter(([, { hidden }]) => hidden !== true);
  expect(listed.toSorted()).toEqual(visible.map(([name]) => name).toSorted());
  expect(text).toMatch(/\nOther:\n +--version .*\n$/);
});

test.each(Object.entries(SUBCOMMANDS))(
  '%s --help fits on a screen; --help-all has each flag',
  async (name, entry) => {
    const subcommand = await entry.load();
    const short = subcommandHelp(name, subcommand, ['--help']);
    expectOneScreen(short);
    expect(short).not.toMatch(/--node|--write-out/);
    const all = subcommandHelp(name, subcommand, ['--help-all']);
    expectWrapped(all);
    for (const flag of Object.keys(subcommand.flags)) expect(flagsIn(all)).toContain(`--${flag}`);
  },
);

test.each([
  [['help'], 'did you mean --help?'],
  [['version'], 'did you mean --version?'],
  [['--hlep'], 'did you mean --help?'],
  [['--endpoint=a'], 'did you mean --endpoints?'],
  [['--confdir', '.', 'render'], 'render must come before the flags'],
])('%j: %s', (argv, hint) => {
  expect(() => readConfig(argv, {})).toThrow(hint);
});

test('a command of confetctl refers to confetctl', () => {
  expect(referToConfetctl('put')).toBe('Did you mean confetctl put?\n');
  expect(referToConfetctl('status')).toBe('Did you mean confetctl status?\n');
  for (const words of ['', '--nope', 'render ', 'render a.conf'])
    expect(referToConfetctl(words)).toBeUndefined();
});

test.each(Object.keys(SUBCOMMANDS))('confetctl %s is a command, or refers to confetd', async (name) => {
  const { exitCode, stderr } = await confetctl([name, '--help']);
  if (exitCode !== 0) expect(stderr).toContain(`did you mean confetd ${name}?`);
});

test.each([
  [['v'], ['validate', 'vault']],
  [['--confd'], ['--confdir']],
  [['--endp'], ['--endpoints']],
  [['env', '--onet'], ['--onetime']],
  [['env', ''], []],
  [['--confdir', ''], []],
  [['--confdir', '.', 'ren'], []],
  [
    ['--proxy', 'o'],
    ['off', 'on'],
  ],
  [
    ['--backend', 'c'],
    ['command', 'consul'],
  ],
  [
    ['init', 'h'],
    ['haproxy', 'hook'],
  ],
  [['render', '--at'], ['--at-revision']],
  [['render', '--onet'], []],
  [['validate', '-w', 'j'], ['json']],
  [['completion', 'z'], ['zsh']],
  [['completion', 'zsh', ''], []],
  [['--', '--conf'], []],
])('%j is completed to %j', async (words, expected) => {
  expect((await completeConfetd(words)).match(/^[^\t\n]+/gm) ?? []).toEqual(expected);
});
