// A reader that closes the output early, as `head` does, changes neither what a command does nor its exit code.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { run } from '../../support/child.ts';
import { Daemon, scratch, writeFiles } from '../../support/daemon.ts';
import { CONFETCTL, CONFETD, inShell } from '../../support/programs.ts';

const directory = scratch();
let daemon: Daemon;
beforeAll(async () => {
  writeFiles(directory, {
    'conf.d/a.toml': '[template]\nsrc = "a.hbs"\ndest = "a.txt"\ncheck_cmd = "! grep bad {{.src}}"\n',
    'templates/a.hbs': '{{getv "/a" "none"}}\n',
    'broken/conf.d/b.toml': '[template]\nsrc = "b.hbs"\ndest = "b.txt"\n',
    'broken/templates/b.hbs': '{{#if}\n',
  });
  daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
});
afterAll(async () => {
  await daemon?.stop();
});

/** The exit code of a command. Its descriptor 3 is a pipe whose reader has gone. */
async function exitCode(command: string): Promise<number | null> {
  const script = [
    `confetctl() { ${inShell(CONFETCTL)} --endpoints ${daemon.endpoint} "$@"; }`,
    `confetd() { ${inShell(CONFETD)} "$@"; }`,
    'exec 3> >(true); wait $!',
    command,
  ];
  return (await run('bash', ['-c', script.join('\n')], { cwd: directory, timeoutMs: 30_000 })).code;
}

test.each([
  ["echo '/a: bad' | confetctl apply - --wait --check=false >&3", 1],
  ['confetctl status >&3', 1],
  ["echo '/a: good' | confetctl apply - --wait >&3 2>&3 && grep good a.txt", 0],
  ['confetctl get /a >&3', 0],
  ['confetctl watch /a --rev 1 >&3', 0],
  ['confetd validate --confdir broken --output json >&3', 1],
])('%s exits with %i', async (command, code) => {
  expect(await exitCode(command)).toBe(code);
});
