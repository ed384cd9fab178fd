import { constants, open, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { compileGlob, type Glob, messageOf, systemCode } from '../../../lib/index.js';
import { flatten } from '../flatten.js';
import { parseText } from './parse.js';

/** Based on measured parsing time: one second parses 5 MB of YAML or 500 MB of JSON. */
const MAX_YAML_BYTES = 64 << 20;
const MAX_JSON_BYTES = 256 << 20;
const MAX_DEPTH = 32;
const MAX_FILES = 10_000;
const ANY_NAME = compileGlob('*');

export type KeysRead =
  | {
      readonly keys: ReadonlyMap<string, string>;
      /** The files that contain a document. A file that was truncated has none. */
      readonly documents: ReadonlySet<string>;
      readonly trouble?: never;
    }
  | { readonly keys?: never; readonly documents?: never; readonly trouble: string };

/**
 * Reads the keys of all files, where later files override earlier ones; in directories only files with matching names
 * count. Returns the first error as `file:line:column: message`.
 */
export async function readKeys(paths: readonly string[], names = ANY_NAME): Promise<KeysRead> {
  const keys = new Map<string, string>();
  const documents = new Set<string>();
  let at = '';
  let named = '';
  // A directory may hold other files, such as a README.
  const hint = (): string =>
    at === named || /\.(?:ya?ml|json)$/.test(at)
      ? ''
      : '; if it holds no keys, leave it out with --filter "*.yaml"';
  try {
    for (const path of paths) {
      at = named = path;
      for (const file of await filesUnder(path, names)) {
        at = file;
        const parsed = await parseText(await contents(file), file.endsWith('.json'));
        if (parsed.fault !== undefined) {
          const { line, column, message } = parsed.fault;
          return { trouble: `${file}${line === 0 ? '' : `:${line}:${column}`}: ${message}${hint()}` };
        }
        flatten(parsed.value, keys);
        if (typeof parsed.value === 'object' && parsed.value !== null) documents.add(file);
      }
    }
    return { keys, documents };
  } catch (error) {
    return { trouble: `${at}: ${inWords(error)}${hint()}` };
  }
}

/**
 * Returns the file itself, or the files of a directory whose names match, sorted by name. Hidden files need a pattern that
 * begins with a dot. Hidden directories and the backups of editors are skipped.
 */
async function filesUnder(path: string, names: Glob): Promise<string[]> {
  if (!(await stat(path)).isDirectory()) return [path];
  const files: string[] = [];
  const walk = async (directory: string, depth: number): Promise<void> => {
    if (depth > MAX_DEPTH) throw new Error(`nested deeper than ${MAX_DEPTH} directories`);
    for (const name of (await readdir(directory)).sort()) {
      const isHidden = name.startsWith('.');
      if ((isHidden && !names.literal.startsWith('.')) || name.endsWith('~')) continue;
      const inside = join(directory, name);
      if ((await stat(inside)).isDirectory()) {
        if (!isHidden) await walk(inside, depth + 1);
      } else if (names.matches(name)) files.push(inside);
      if (files.length > MAX_FILES) throw new Error(`more than ${MAX_FILES} files`);
    }
  };
  await walk(path, 0);
  return files;
}

async function contents(path: string): Promise<string> {
  // Without O_NONBLOCK, opening a named pipe would block until it has a writer.
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const stats = await file.stat();
    if (!stats.isFile()) throw new Error('not a regular file');
    const isJson = path.endsWith('.json');
    const most = isJson ? MAX_JSON_BYTES : MAX_YAML_BYTES;
    if (stats.size > most)
      throw new Error(
        `longer than ${most} bytes${isJson ? '' : ': write it as JSON, which may have 256 MiB'}`,
      );
    return new TextDecoder('utf-8', { fatal: true }).decode(await file.readFile());
  } finally {
    await file.close();
  }
}

function inWords(error: unknown): string {
  if (error instanceof TypeError) return 'not UTF-8 text: save the file in that encoding';
  if (systemCode(error) === 'ENOENT') return 'no such file: check --file, or create it';
  if (systemCode(error) === 'EACCES') return 'no permission to read it: change its mode or its owner';
  return messageOf(error);
}
