// States and diffs have colors on a terminal, unless NO_COLOR is set.
import { chmodSync } from 'node:fs';
import { stripVTControlCharacters } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Daemon, scratch, writeFiles } from '../../support/daemon.ts';
import { CONFETCTL, CONFETD, inShell } from '../../support/programs.ts';
import { hasTerminals, onTerminal } from '../../support/terminal.ts';

const red = (text: string): string => `\x1b[31m${text}\x1b[39m`;
const green = (text: string): string => `\x1b[32m${text}\x1b[39m`;
/** The sequences that set a color or a weight. A status line has others. */
const STYLE = new RegExp(`${'\x1b'}\\[\\d+m`);

function confdir(): string {
  const directory = scratch();
  chmodSync(directory, 0o755);
  const resource = (name: string) =>
    `[[template]]\nsrc = "${name}.tmpl"\ndest = "${name}.conf"\nmode = "0644"\nkeys = ["/${name}"]\n`;
  writeFiles(directory, {
    'conf.d/all.toml': resource('a') + resource('b'),
    'templates/a.tmpl': 'a={{getv "/a" "old"}}\n',
    'templates/b.tmpl': '{{getv "/b"}}\n',
    'a.conf': 'a=old\n',
    'escape.json': JSON.stringify({ a: '\x1b[35mx' }),
    'keys.json': '{"a": "new"}',
  });
  return directory;
}

describe.skipIf(!hasTerminals)('confetctl', () => {
  const cwd = confdir();
  let daemon: Daemon;
  beforeAll(async () => {
    daemon = await Daemon.start({ cwd, args: ['--confdir', '.'] });
    await daemon.confetctl('put', '--wait', '/a', 'one');
  });
  afterAll(() => daemon?.stop());

  async function shown(command: string, env = {}): Promise<string> {
    const line = `${inShell(CONFETCTL)} --endpoints ${daemon.endpoint} ${command}`;
    const terminal = onTerminal(line, { cwd, env: { LC_ALL: 'C.UTF-8', ...env } });
    await terminal.exited;
    return terminal.stdout;
  }

  test.each([
    ['status', [green('✓ up to date'), red('✗ failed')]],
    ['status -w table', [green('up to date'), red('failed')]],
    ['apply --dry-run --prefix / keys.json', [red('-a=one'), green('+a=new')]],
    [`why --reveal ${cwd}/a.conf`, [red('-a=old'), green('+a=one')]],
  ])('%s has colors only on a terminal, and without NO_COLOR', async (command, parts) => {
    const [colored, plain] = [await shown(command), await shown(command, { NO_COLOR: '1' })];
    const piped = await shown(`${command} | cat`);
    for (const part of parts) {
      expect(colored).toContain(part);
      expect(plain).toContain(stripVTControlCharacters(part));
    }
    expect(plain + piped).not.toMatch(STYLE);
  });

  test("a value can't add colors of its own to a diff", async () => {
    const output = await shown('apply --dry-run --prefix / escape.json');
    expect(output).toContain(green('+a=\ufffd[35mx'));
    expect(output).not.toContain('\x1b[35m');
  });
});

describe.skipIf(!hasTerminals).each([
  ['a daemon', '--confdir . --backend file --file keys.json'],
  ['a one-shot run', '--onetime --confdir . --backend file --file keys.json'],
  ['render --diff', 'render --diff --confdir . --mock keys.json'],
])('the diff of %s', (_name, args) => {
  test.each(['', '1'])('with NO_COLOR=%j', async (NO_COLOR) => {
    const terminal = onTerminal(`exec ${inShell(CONFETD)} ${args}`, { cwd: confdir(), env: { NO_COLOR } });
    await terminal.printed(NO_COLOR ? '+a=new' : green('+a=new'), 30_000);
    await terminal.end('SIGTERM');
    expect(STYLE.test(terminal.stdout)).toBe(NO_COLOR === '');
  });
});
