import { closeSync, constants, lstatSync, openSync, readdirSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { defer, HOOKS_FILE, type StateFileName } from '../../lib/index.ts';
import { lockByte } from '../../lib/linux/index.ts';
import { fieldsOf, parseJson } from '../../lib/text/index.ts';
import { recordedFiles } from '../../render/index.ts';
import { lastRunOf, listDirectories, readerOf } from './existing.ts';

const UNUSED_MS = 30 * 24 * 3_600_000;

/** Removes the default directories in `home` that no run can need again. Keeps each one that it can't examine. */
export async function removeUnusedDirectories(home: string, nowMs: number): Promise<void> {
  for (const { path, usedAtMs } of await listDirectories(home))
    if (usedAtMs < nowMs - UNUSED_MS) await removeIfObsolete(path, usedAtMs).catch(() => undefined);
}

async function removeIfObsolete(path: string, usedAtMs: number): Promise<void> {
  if (!(await isObsolete(path))) return;
  const lock = openSync(join(path, 'lock'), constants.O_RDWR | constants.O_NOFOLLOW);
  using _ = defer(() => closeSync(lock));
  if (lockByte(lock, 0n) === undefined && lstatSync(path).mtimeMs === usedAtMs)
    await rm(path, { recursive: true });
}

async function isObsolete(path: string): Promise<boolean> {
  // Without this file, the confdir is unknown, and may well exist.
  const last = await lastRunOf(path);
  if (last === undefined || [last.confdir, ...last.aliases].some(exists)) return false;
  const reader = readerOf(path);
  const has = (name: string): boolean => exists(join(path, name));
  if (has('pauses' satisfies StateFileName) || (await reader.list('.journal')).length > 0) return false;
  if (has('backup') && hasFiles(join(path, 'backup'))) return false;
  if (has(HOOKS_FILE)) {
    const { hooks } = fieldsOf(parseJson((await reader.readText(HOOKS_FILE)) ?? ''));
    if (!Array.isArray(hooks) || hooks.length > 0) return false;
  }
  for await (const { dest } of recordedFiles(reader, '')) if (exists(dest)) return false;
  return true;
}

/** Unlike `existsSync`, fails if it can't tell. */
function exists(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false }) !== undefined;
}

function hasFiles(directory: string): boolean {
  return readdirSync(directory, { recursive: true, withFileTypes: true }).some((one) => !one.isDirectory());
}
