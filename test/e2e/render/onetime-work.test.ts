import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { run } from '../../support/child.ts';
import { Daemon, scratch, withArguments, writeFiles } from '../../support/daemon.ts';
import { NPM_CONFETD } from '../../support/programs.ts';

/** Writes to $WORK how many processes and threads were started, and which timers were pending when the result was known. */
const RECORDER = `
const work = { processes: 0, threads: 0 };
require('node:diagnostics_channel').subscribe('child_process', () => work.processes++);
process.on('worker', () => work.threads++);
const program = require(${JSON.stringify(join(import.meta.dirname, '../../../dist/main/confetd.cjs'))});
const { main } = program;
program.main = async () => {
  await main();
  work.timers = process.getActiveResourcesInfo().filter((name) => name === 'Timeout').length;
};
process.once('exit', () => require('node:fs').writeFileSync(process.env.WORK, JSON.stringify(work)));
`;

/** Replaces a file with a one-shot, and returns what the recorder has seen. */
async function replaceFile(settings: string, source: readonly string[]): Promise<unknown> {
  const directory = scratch();
  const [work, dest] = [join(directory, 'work.json'), join(directory, 'a.out')];
  writeFiles(directory, {
    'templates/a.tmpl': '{{getv "/a" "new"}}',
    'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${dest}"\nkeys = ["/a"]\n${settings}`,
    'a.out': 'old',
    'keys.json': '{"b": "1"}',
    'recorder.ts': RECORDER,
  });
  await run(...withArguments(NPM_CONFETD, ['--onetime', '--confdir', directory, ...source]), {
    cwd: directory,
    env: { WORK: work, NODE_OPTIONS: '--require ./recorder.ts' },
  });
  expect(readFileSync(dest, 'utf8')).toBe('new');
  return JSON.parse(readFileSync(work, 'utf8'));
}

const NOTHING = { processes: 0, threads: 0, timers: 0 };

test.each([
  ['the environment', ['--backend', 'env']],
  ['a JSON file', ['--backend', 'file', '--file', 'keys.json']],
])('a one-shot from %s replaces a file without a helper, and leaves no timer', async (_name, source) => {
  expect(await replaceFile('', source)).toEqual(NOTHING);
});

test('so does a one-shot from etcdv3', async () => {
  const member = await Daemon.start();
  expect(await replaceFile('', ['--backend', 'etcdv3', '--node', member.url])).toEqual(NOTHING);
});

test('a one-shot starts one process for each command, and leaves no timer', async () => {
  const commands = 'check_cmd = "true"\nreload_cmd = "echo reloaded"\n';
  expect(await replaceFile(commands, ['--backend', 'env'])).toEqual({ ...NOTHING, processes: 2 });
});
