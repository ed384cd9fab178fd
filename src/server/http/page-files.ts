import { createHash } from 'node:crypto';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { listPackageFiles, readPackageFile } from '../../lib/index.ts';
import type { PageFile, PageFiles } from './web-page.ts';

const DIRECTORY = 'dist/ui';

let files: Promise<PageFiles> | undefined;

/** Reads the static files of the web UI when they are first requested. */
export function readPage(): Promise<PageFiles> {
  files ??= readAll();
  return files;
}

async function readAll(): Promise<PageFiles> {
  const names = listPackageFiles(DIRECTORY);
  return new Map(await Promise.all(names.map(async (name) => [name, await read(name)] as const)));
}

async function read(name: string): Promise<PageFile> {
  const content = readPackageFile(`${DIRECTORY}/${name}`);
  const etag = `"${createHash('sha256').update(content).digest('base64url')}"`;
  return { content, gzipped: await promisify(gzip)(content), etag };
}
