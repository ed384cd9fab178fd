import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { makeDirectory, removeDirectory } from '../cleanup.ts';
import { ProcessGroup } from '../reloads/process-group.ts';
import { writeConfdir } from '../scenarios/render/confdir.ts';
import type { Server } from '../servers.ts';
import type { Samples } from './samples.ts';
import {
  type Programs,
  putSites,
  type Renderer,
  renderCommand,
  renderersOf,
  site,
  verifySite,
  waitForSites,
} from './setup.ts';

const PORT = 80;

/** Measures the first start of a renderer with many resources, until all their files exist. */
export async function manyResources(
  samples: Samples,
  programs: Programs,
  store: Server,
  { resources, rounds }: { readonly resources: number; readonly rounds: number },
): Promise<void> {
  const names = Array.from({ length: resources }, (_, at) => `site-${String(at).padStart(4, '0')}`);
  const directory = await makeDirectory('start');

  const start = async (renderer: Renderer): Promise<number> => {
    await rm(join(directory, 'out'), { recursive: true, force: true });
    await mkdir(join(directory, 'out'));
    const [command, ...args] = renderCommand(renderer.program, '--watch', store, directory);
    const began = performance.now();
    const running = new ProcessGroup(command, args, directory);
    try {
      await waitForSites(directory, names, running);
      const ms = performance.now() - began;
      for (const name of names) verifySite(directory, name, PORT);
      return ms;
    } finally {
      await running.stop();
    }
  };

  try {
    await writeConfdir(directory, names.map(site));
    await putSites(store, names, PORT);
    const renderers = [...renderersOf(programs)];
    for (let round = 0; round < rounds; round++)
      for (const renderer of renderers.reverse())
        samples.add('start', renderer.subject, await start(renderer));
  } finally {
    await removeDirectory(directory);
  }
}
