import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { confetctl } from '../../../../support/confetctl.ts';

/** The completions at the end of a command line. */
async function completions(...words: string[]): Promise<string[]> {
  const { stdout } = await confetctl(['__complete', ...words]);
  return stdout
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => line.split('\t')[0] ?? '');
}

test.each([
  [['us'], ['user']],
  [['user', 'gr'], ['grant-role']],
  [['-w', 'json', 'user', 'gr'], ['grant-role']],
  [
    ['get', '--sort-by', ''],
    ['CREATE', 'KEY', 'MODIFY', 'VALUE', 'VERSION'],
  ],
  [['get', '--so'], ['--sort-by']],
  [['get', '-w', 'j'], ['json']],
  [['get', '--write-out=j'], ['--write-out=json']],
  [['get', '--write-out', '=', 'j'], ['--write-out=json']],
  [['get', '--prefix', ''], []],
  [['get', 'k'], []],
  [['lock', 'l', '--', '--'], []],
  [['nonsense', ''], []],
])('%j', async (words, expected) => {
  expect(await completions(...words)).toEqual(expected);
});

test('the first word completes to each command or group once, with its description', async () => {
  const { stdout } = await confetctl(['__complete', '']);
  expect(stdout).toContain('put\tstores a key\n');
  expect(stdout.match(/^user\t/gm)).toHaveLength(1);
});

test('the script works in bash', async () => {
  const { stdout: script } = await confetctl(['completion', 'bash']);
  const { stdout: output } = await confetctl(['__complete', 'get', '--write-out', '=', 'j']);
  const session = `
    confetctl() { printf %s "$COMPLETIONS"; }
    ${script}
    COMP_WORDS=(confetctl get --write-out = j); COMP_CWORD=4
    _confetctl confetctl; echo "\${COMPREPLY[@]}"`;
  const env = { PATH: process.env.PATH, COMPLETIONS: output };
  expect(execFileSync('bash', ['--norc', '-c', session], { encoding: 'utf8', env })).toBe('json\n');
});
