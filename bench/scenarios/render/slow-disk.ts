import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { FaultyDisk } from '../../../test/support/faulty-disk.ts';
import { makeDirectory, removeDirectory } from '../../cleanup.ts';
import { numbers } from '../../reloads/latency/scenario.ts';
import type { Bench } from '../../runner.ts';
import { destination, writeConfdir } from './confdir.ts';
import { installedConfd, renderers, runToExit } from './process.ts';

const FIGURE = {
  name: 'one-shot of 100 files with one `reload_cmd`, syncs of 8 ms',
  unit: 's',
  better: 'lower',
} as const;
const SITES = numbers(100).map((at) => `site-${at}`);

/** Runs one-shots that write many files to a disk with slow syncs. */
export async function slowDisk(bench: Bench): Promise<void> {
  if (!bench.kinds.includes('confetd')) return;
  const programs = renderers(installedConfd(bench));
  const start = async () => {
    const parent = await makeDirectory('slow-disk');
    const disk = new FaultyDisk(parent);
    disk.begin('slow-sync');
    return { disk, remove: () => removeDirectory(parent) };
  };
  await bench.paired([...programs.keys()], start, [
    {
      figure: FIGURE,
      run: async ({ disk }, program) =>
        bench.report.add(FIGURE, program, await render(disk, programs.get(program)?.path)),
    },
  ]);
}

/** Returns the duration in seconds, after checking all files. */
async function render(disk: FaultyDisk, confdPath: string | undefined): Promise<number> {
  const directory = join(disk.directory, 'run');
  try {
    await writeConfdir(
      directory,
      SITES.map((name) => ({
        name,
        keys: ['/port'],
        template: `${name}:{{getv "/port"}}\n`,
        engine: 'tmpl',
        settings: ['reload_cmd = "true"'],
      })),
    );
    const flags = ['--onetime', '--backend=env', `--confdir=${directory}`];
    const command = confdPath === undefined ? undefined : ([confdPath] as const);
    const seconds = await runToExit(directory, flags, command, { ...disk.env, PORT: '8080' });
    for (const name of SITES) {
      const text = await readFile(destination(directory, name), 'utf8');
      if (text !== `${name}:8080\n`) throw new Error(`${name} contains ${text}`);
    }
    // confd syncs nothing.
    if (confdPath === undefined && !disk.wasMet('slow-sync')) throw new Error('no sync was slowed down');
    return seconds;
  } finally {
    await removeDirectory(directory);
  }
}
