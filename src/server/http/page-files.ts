import { createHash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import type { PageFile, PageFiles } from './web-page.js';

const DIRECTORY = fileURLToPath(new URL('../ui', import.meta.url));

let files: Promise<PageFiles> | undefined;

/** Reads the static files of the web UI when they are first requested. */
export function readPage(): Promise<PageFiles> {
  files ??= readAll();
  return files;
}

async function readAll(): Promise<PageFiles> {
  const names = await readdir(DIRECTORY);
  return new Map(await Promise.all(names.map(async (name) => [name, await read(name)] as const)));
}

async function read(name: string): Promise<PageFile> {
  const content = await readFile(join(DIRECTORY, name));
  const etag = `"${createHash('sha256').update(content).digest('base64url')}"`;
  return { content, gzipped: await promisify(gzip)(content), etag };
}
