import { constants, open } from 'node:fs/promises';
import { completeFiles } from '../../../lib/fs/index.js';
import { type Glob, KEYS_EXTENSION, messageOf, systemCode } from '../../../lib/index.js';
import { listFiles, listKeyFiles } from './directory.js';
import { MAX_STRICT_BYTES, parseKeysFile, TOO_LARGE } from './keys-file.js';
import { type KeysAndLists, mergeKeysFiles } from './lists.js';

/** Based on measured parsing time: one second parses 5 MB of YAML or 500 MB of JSON. */
const MAX_YAML_BYTES = 64 << 20;
const MAX_JSON_BYTES = 256 << 20;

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
  names?: Glob,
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
      const { files } = await (strict ? listKeyFiles(path) : listFiles(path, names));
      for (const file of files) {
        current = file;
        const options = { name: file, isJson: /\.json$/i.test(file), strict, wholeLists: strict };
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

async function readText(path: string, strict: boolean): Promise<string> {
  // Without O_NONBLOCK, opening a named pipe would block until it has a writer.
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const stats = await file.stat();
    if (!stats.isFile()) throw new Error('not a regular file');
    if (strict && stats.size > MAX_STRICT_BYTES) throw new Error(TOO_LARGE);
    const isJson = /\.json$/i.test(path);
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
  if (KEYS_EXTENSION.test(file)) return '';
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
