import type { ChildProcess } from 'node:child_process';
import { rmSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Processes and directories that a benchmark must not leave behind, however it ends. */
const children = new Map<ChildProcess, () => void>();
const directories = new Set<string>();

process.on('exit', () => {
  for (const kill of children.values()) kill();
  for (const directory of directories) rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
});
process.once('SIGINT', () => process.exit(130));
process.once('SIGTERM', () => process.exit(143));

export function trackChild(child: ChildProcess, kill: () => void = () => child.kill('SIGKILL')): void {
  children.set(child, kill);
  child.once('exit', () => children.delete(child));
}

export async function makeDirectory(name: string): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), `confetd-bench-${name}-`));
  directories.add(directory);
  return directory;
}

export async function removeDirectory(directory: string): Promise<void> {
  await rm(directory, { recursive: true, force: true, maxRetries: 3 });
  directories.delete(directory);
}
