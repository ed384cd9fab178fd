import { constants, open, readdir, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { completeFiles } from '../../../lib/fs/index.js';
import { compileGlob, type Glob, messageOf, systemCode } from '../../../lib/index.js';
import { MAX_STRICT_BYTES, parseKeysFile, TOO_LARGE } from './keys-file.js';
import { type KeysAndLists, mergeKeysFiles } from './lists.js';

/** Based on measured parsing time: one second parses 5 MB of YAML or 500 MB of JSON. */
const MAX_YAML_BYTES = 64 << 20;
const MAX_JSON_BYTES = 256 << 20;
const MAX_DEPTH = 32;
const MAX_FILES = 10_000;
const ANY_NAME = compileGlob('*');
const DOCUMENTATION = /^README|\.md$/;

export type ReadKeysResult =
  | {
      readonly keys: ReadonlyMap<string, string>;
      readonly converted: ReadonlySet<string>;
      /** The files that aren't blank: see `KeysFile`. */
      readonly documents: ReadonlySet<string>;
      readonly hasBlankFile: boolean;
      readonly error?: never;
    }
  | { readonly error: string };

/**
 * Reads the keys of all files, where later files override earlier ones; in directories only files with matching names
 * count. Returns the first error as `file:line:column: message`. With `strict`, the files are selected,
 * parsed and merged as by `confetctl apply`.
 */
export async function readKeys(
  paths: readonly string[],
  names = ANY_NAME,
  strict = false,
): Promise<ReadKeysResult> {
  const contents: KeysAndLists[] = [];
  const converted = new Set<string>();
  const documents = new Set<string>();
  let hasBlankFile = false;
  /** The path that is being read, and the one of `paths` that it belongs to. */
  let current = '';
  let root = '';
  try {
    for (const path of paths) {
      current = root = path;
      for (const file of await (strict ? listKeyFiles(path) : listFiles(path, names))) {
        current = file;
        const options = { name: file, isJson: file.endsWith('.json'), strict, wholeLists: strict };
        const text = await completeFiles.read(file, () => readText(file, strict));
        const parsed = await parseKeysFile(text, options);
        if (parsed.error !== undefined) return { error: `${parsed.error}${formatHint(file, root, strict)}` };
        contents.push(parsed);
        for (const key of parsed.keys.keys()) {
          if (parsed.converted?.has(key)) converted.add(key);
          else converted.delete(key);
        }
        if (parsed.isBlank) hasBlankFile = true;
        else documents.add(file);
      }
    }
    return { keys: mergeKeysFiles(contents).keys, converted, documents, hasBlankFile };
  } catch (error) {
    return { error: `${current}: ${describeError(error)}${formatHint(current, root, strict)}` };
  }
}

/** The files that `confetctl apply` and `--mock` read. Unlike confd's backend, they skip a directory's documentation. */
export async function listKeyFiles(path: string): Promise<string[]> {
  const files = await listFiles(path, ANY_NAME);
  return files.filter((file) => file === path || !DOCUMENTATION.test(basename(file)));
}

/**
 * Returns the file itself, or the files of a directory whose names match, sorted by name. Hidden files need a pattern
 * that begins with a dot. Hidden directories and the backups of editors are skipped.
 */
async function listFiles(path: string, names: Glob): Promise<string[]> {
  if (!(await stat(path)).isDirectory()) return [path];
  const files: string[] = [];
  const walk = async (directory: string, depth: number): Promise<void> => {
    if (depth > MAX_DEPTH) throw new Error(`nested deeper than ${MAX_DEPTH} directories`);
    for (const name of (await readdir(directory)).sort()) {
      const isHidden = name.startsWith('.');
      if ((isHidden && !names.literal.startsWith('.')) || name.endsWith('~')) continue;
      const entry = join(directory, name);
      if ((await stat(entry)).isDirectory()) {
        if (!isHidden) await walk(entry, depth + 1);
      } else if (names.matches(name)) files.push(entry);
      if (files.length > MAX_FILES) throw new Error(`more than ${MAX_FILES} files`);
    }
  };
  await walk(path, 0);
  return files;
}

async function readText(path: string, strict: boolean): Promise<string> {
  // Without O_NONBLOCK, opening a named pipe would block until it has a writer.
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const stats = await file.stat();
    if (!stats.isFile()) throw new Error('not a regular file');
    if (strict && stats.size > MAX_STRICT_BYTES) throw new Error(TOO_LARGE);
    const isJson = path.endsWith('.json');
    const maxBytes = isJson ? MAX_JSON_BYTES : MAX_YAML_BYTES;
    if (stats.size > maxBytes)
      throw new Error(
        `longer than ${maxBytes} bytes${isJson ? '' : ': write it as JSON, which may have 256 MiB'}`,
      );
    return new TextDecoder('utf-8', { fatal: true }).decode(await file.readFile());
  } finally {
    await file.close();
  }
}

/** Advice for a file whose name suggests that it is neither YAML nor JSON. `root` is the path that the user gave. */
function formatHint(file: string, root: string, strict: boolean): string {
  if (/\.(?:ya?ml|json)$/.test(file)) return '';
  // A directory may contain other files, such as a README.
  if (file !== root)
    return `; if it contains no keys, ${strict ? 'move it out of the directory' : 'leave it out with --filter "*.yaml"'}`;
  return file.endsWith('.env')
    ? '; a .env file is not read: export its variables, and use --backend env'
    : '';
}

function describeError(error: unknown): string {
  if (error instanceof TypeError) return 'not UTF-8 text: save the file in that encoding';
  if (systemCode(error) === 'ENOENT') return 'no such file: correct the path, or create it';
  if (systemCode(error) === 'EACCES') return 'no permission to read it: change its mode or its owner';
  return messageOf(error);
}
