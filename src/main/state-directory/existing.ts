// Reads the default directories that exist, without locking or changing them.

import { lstatSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { attempt, LAST_RUN_FILE } from '../../lib/index.ts';
import { parseLastRun, type RunPlace, type StateReader } from '../../render/index.ts';
import { entriesOf } from './place.ts';

/** Number of files that are read in one turn of the event loop. */
const SLICE = 64;
let reads = 0;

export interface ExistingDirectory {
  readonly path: string;
  /** Each run creates a file in its directory, and so changes the modification time. */
  readonly usedAtMs: number;
}

/** This account's default directories, the most recently used first. */
export async function listDirectories(home: string): Promise<readonly ExistingDirectory[]> {
  const found: ExistingDirectory[] = [];
  for (const { name } of entriesOf(home).filter((entry) => /-[\da-f]{16}$/.test(entry.name))) {
    const path = join(home, name);
    const stats = await paced(() => attempt(() => lstatSync(path)));
    if (stats?.isDirectory() && stats.uid === process.geteuid?.())
      found.push({ path, usedAtMs: stats.mtimeMs });
  }
  return found.sort((a, b) => b.usedAtMs - a.usedAtMs);
}

export function readerOf(path: string): StateReader {
  return {
    list: (extension) => paced(() => readdirSync(path).filter((name) => name.endsWith(extension))),
    readText: (name) => paced(() => readFileSync(join(path, name), 'utf8')),
  };
}

export async function lastRunOf(path: string): Promise<RunPlace | undefined> {
  return parseLastRun(
    await readerOf(path)
      .readText(LAST_RUN_FILE)
      .catch(() => undefined),
  );
}

/** Small files are read ten times as fast synchronously. */
async function paced<T>(read: () => T): Promise<T> {
  if (++reads % SLICE === 0) await setImmediate();
  return read();
}
