import { join } from 'node:path';
import { run } from './child.ts';
import { scratch } from './daemon.ts';

/** With an empty cache, Go has to download and compile etcd's client. */
export const GO_BUILD_TIMEOUT_MS = 360_000;

/** Builds the program in a directory of `peers/`, and returns its path. */
export async function buildGoProgram(name: string): Promise<string> {
  const program = join(scratch(), name);
  const { code, stderr } = await run('go', ['build', '-trimpath', '-o', program, `./${name}`], {
    cwd: join(import.meta.dirname, 'peers'),
    env: { GOTOOLCHAIN: 'auto' },
    timeoutMs: GO_BUILD_TIMEOUT_MS,
  });
  if (code !== 0) throw new Error(`go build ./${name}: ${stderr}`);
  return program;
}
