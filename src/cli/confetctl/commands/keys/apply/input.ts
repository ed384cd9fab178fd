import { isUtf8 } from 'node:buffer';
import { messageOf, RESERVED_DIRECTORY, systemCode } from '../../../../../lib/index.js';
import { goQuote, invalidUtf8Position, printableLine } from '../../../../../lib/text/index.js';
import {
  type KeysAndLists,
  MAX_STRICT_BYTES,
  mergeKeysFiles,
  parseKeysFile,
  skippedBackup,
  TOO_LARGE,
} from '../../../../../render/backends/index.js';
import { failure } from '../../../../exit-error.js';
import type { CliDeps } from '../../../invocation/deps.js';
import { isUnder } from '../../../keys/bulk.js';

type InputDeps = Pick<CliDeps, 'stdin' | 'stderr' | 'streamFile' | 'listKeyFiles'>;

/** Reads and merges the files that `apply` is given; the path `-` is standard input. All keys must be under the prefix. */
export async function readInput(
  deps: InputDeps,
  paths: readonly string[],
  prefix: string,
): Promise<KeysAndLists> {
  const contents: KeysAndLists[] = [];
  for (const path of paths) {
    const { files, backups } =
      path === '-' ? { files: [path], backups: [] } : await deps.listKeyFiles(path).catch(unreadable(path));
    for (const backup of backups) await deps.stderr(`${printableLine(skippedBackup(backup))}\n`);
    if (files.length === 0) throw failure(`${path} has no files: if you mean no keys, write {} into one`);
    for (const file of files) contents.push(await readFile(deps, file, prefix));
  }
  return mergeKeysFiles(contents);
}

async function readFile(deps: InputDeps, path: string, prefix: string): Promise<KeysAndLists> {
  const name = path === '-' ? 'standard input' : path;
  const text = await readText(path === '-' ? deps.stdin : deps.streamFile(path), name);
  return await parseKeys(text, prefix, { name, isJson: /\.json$/i.test(path), wholeLists: true });
}

/** Parses a keys file, all of whose keys and lists must be under the prefix. */
export async function parseKeys(
  text: string,
  prefix: string,
  options: Parameters<typeof parseKeysFile>[1],
): Promise<KeysAndLists> {
  const { name } = options;
  const { keys, lists, error } = await parseKeysFile(text, { ...options, strict: true, isList: true });
  if (error !== undefined) throw failure(error);
  for (const key of [...keys.keys(), ...lists.keys()]) {
    if (key.startsWith(RESERVED_DIRECTORY))
      throw failure(`${name}: the key ${goQuote(key)} is reserved for confetd: remove it`);
    if (!isUnder(prefix, key))
      throw failure(
        `${name}: the key ${goQuote(key)} is not under --prefix ${prefix}: a keys file has whole keys, including the prefix`,
      );
  }
  return { keys, lists };
}

async function readText(stream: AsyncIterable<Buffer | string>, name: string): Promise<string> {
  const chunks: Buffer[] = [];
  let size = 0;
  try {
    for await (const chunk of stream) {
      chunks.push(Buffer.from(chunk));
      size += Buffer.byteLength(chunk);
      if (size > MAX_STRICT_BYTES) break;
    }
  } catch (error) {
    unreadable(name)(error);
  }
  if (size > MAX_STRICT_BYTES) throw failure(`${name}: ${TOO_LARGE}`);
  const bytes = Buffer.concat(chunks);
  if (isUtf8(bytes)) return new TextDecoder().decode(bytes);
  const { line, column } = invalidUtf8Position(bytes);
  throw failure(`${name}:${line}:${column}: not UTF-8 text: save the file in that encoding`);
}

function unreadable(name: string): (error: unknown) => never {
  return (error) => {
    throw failure(`${name}: ${systemCode(error) === 'ENOENT' ? 'no such file' : messageOf(error)}`);
  };
}
