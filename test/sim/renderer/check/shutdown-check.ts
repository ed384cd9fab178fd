import { dirname } from 'node:path';
import type { Process } from '../process.ts';
import type { World } from '../world.ts';

/** Checks that a renderer has left nothing behind. */
export function checkShutdown(world: World, process: Process): void {
  const { destinations, disk } = world;
  const dests = destinations.map(({ dest }) => dest);
  const directories = dests.map((dest) => dirname(dest));
  const staged = [...process.created].filter(
    (path) => directories.includes(dirname(path)) && !dests.includes(path) && disk.inode(path) !== undefined,
  );
  const calls = [...process.calls].map(({ name }) => name);
  const queries = calls.filter((name) => /^(stat|resolve|read) /.test(name));
  const left = [
    ...calls.map((name) => `the call ${name}`),
    ...[...process.timers.values()].map((delayMs) => `a timer of ${Math.round(delayMs)} ms`),
    ...staged,
  ];
  world.check('a shutdown leaves nothing', left.length === 0, left.join(', '), {
    "a query of the disk can't be cancelled": queries.length > 0 && queries.length === left.length,
  });
}
