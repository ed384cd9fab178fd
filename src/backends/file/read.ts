import { constants, open } from 'node:fs/promises';
import { MAX_DOCUMENT_BYTES, TOO_LARGE } from '../../lib/documents/index.ts';
import { completeFiles } from '../../lib/fs/index.ts';
import { type Glob, KEYS_EXTENSION, messageOf, systemCode } from '../../lib/index.ts';
import { decodeText, NotUtf8Error } from '../../lib/text/index.ts';
import { listFiles, listKeyFiles } from './directory.ts';
import { type ParsedKeysFile, parseKeysFile } from './keys-file.ts';
import { findConflict, mergeKeysFiles } from './lists.ts';

export type ReadKeysResult =
  | {
      readonly keys: ReadonlyMap<string, string>;
      readonly converted: ReadonlySet<string>;
      /** The files that aren't blank: see `KeysFile`. */
      readonly documents: ReadonlySet<string>;
      readonly hasBlankFile: boolean;
      readonly emptyDirectories: readonly string[];
      /** See `ParsedKeysFile`. */
      readonly ignored: string | undefined;
      readonly error?: never;
    }
  | { readonly error: string };

/**
 * Reads the keys of all files, where later files override earlier ones; in directories only files with matching names
 * count. Returns the first error as `file:line:column: message`. With `strict`, the files are selected,
 * parsed and merged as by `confetctl apply`. For `above`, see `FileSpec`.
 */
export async function readKeys(
  paths: readonly string[],
  names?: Glob,
  strict = false,
  above: readonly string[] = [],
): Promise<ReadKeysResult> {
  /** The files of each path. */
  const groups: ParsedKeysFile[][] = [];
  /** The path that is being read, and the one of `paths` that it belongs to. */
  let current = '';
  let root = '';
  try {
    for (const path of [...paths, ...above]) {
      current = root = path;
      const group: ParsedKeysFile[] = [];
      const { files } = await (strict ? listKeyFiles(path) : listFiles(path, names));
      for (const file of files) {
        current = file;
        const text = await completeFiles.read(file, () => readText(file));
        const parsed = await parseKeysFile(text, { name: file, strict });
        if (parsed.error !== undefined) return { error: `${parsed.error}${formatHint(file, root, strict)}` };
        group.push(parsed);
      }
      const conflict = strict ? findConflict(group) : undefined;
      if (conflict !== undefined) return { error: conflict };
      groups.push(group);
    }
    return combine(groups.slice(0, paths.length).flat(), groups.slice(paths.length).flat());
  } catch (error) {
    const message = error instanceof NotUtf8Error ? error.message : `${current}: ${describeError(error)}`;
    return { error: `${message}${formatHint(current, root, strict)}` };
  }
}

function combine(files: readonly ParsedKeysFile[], above: readonly ParsedKeysFile[]): ReadKeysResult {
  const { keys, removing } = mergeKeysFiles(files, above);
  const converted = new Set<string>();
  for (const file of files) {
    for (const key of converted.size === 0 ? [] : file.keys.keys()) converted.delete(key);
    for (const key of file.converted) converted.add(key);
  }
  const documents = files.filter((file) => !file.isBlank || removing.has(file));
  return {
    keys,
    converted,
    documents: new Set(documents.map(({ name }) => name)),
    hasBlankFile: documents.length < files.length,
    emptyDirectories: files.flatMap(({ emptyDirectories }) => emptyDirectories),
    ignored: files.find(({ ignored }) => ignored !== undefined)?.ignored,
  };
}

async function readText(path: string): Promise<string> {
  // Without O_NONBLOCK, opening a named pipe would block until it has a writer.
  await using file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  const stats = await file.stat();
  if (!stats.isFile()) throw new Error('not a regular file');
  if (stats.size > MAX_DOCUMENT_BYTES) throw new Error(TOO_LARGE);
  return decodeText(await file.readFile(), path);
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
  if (systemCode(error) === 'ENOENT') return 'no such file: correct the path, or create it';
  if (systemCode(error) === 'EACCES') return 'no permission to read it: change its mode or its owner';
  return messageOf(error);
}
