import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

const run = promisify(execFile);
const ROOT = new URL('../../', import.meta.url).pathname;
const MAX_OUTPUT_BYTES = 64 * 1024 * 1024;

export async function compile(): Promise<void> {
  await run(process.execPath, ['test/sim/build.mjs'], { cwd: ROOT });
}

/**
 * Runs the simulator like `npm run sim`. The output contains the lines of failing seeds. It gets one thread and the lowest
 * priority, or it would take the processor from tests of real clusters, which run at the same time.
 */
export async function simulate(...args: readonly string[]): Promise<{ output: string; failed: boolean }> {
  try {
    const { stdout } = await run(
      'nice',
      ['-n', '19', process.execPath, 'dist/.sim/main.js', '--workers', '1', ...args],
      {
        cwd: ROOT,
        maxBuffer: MAX_OUTPUT_BYTES,
      },
    );
    return { output: stdout, failed: false };
  } catch (error) {
    const { stdout = '', stderr = '' } = error as { stdout?: string; stderr?: string };
    return { output: stdout + stderr, failed: true };
  }
}
