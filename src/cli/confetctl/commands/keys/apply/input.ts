import {
  cleanKey,
  type FileContents,
  findConflict,
  hasNoValues,
  type KeysAndLists,
  mergeKeysFiles,
  parseKeysFile,
  skippedBackup,
} from '../../../../../backends/index.ts';
import { MAX_DOCUMENT_BYTES, TOO_LARGE } from '../../../../../lib/documents/index.ts';
import { isReservedKey, messageOf, systemCode, TEMPLATES_DIRECTORY } from '../../../../../lib/index.ts';
import { decodeText, goQuote, printableLine } from '../../../../../lib/text/index.ts';
import { failure } from '../../../../exit-error.ts';
import type { CliDeps } from '../../../invocation/deps.ts';
import { isUnder } from '../../../keys/bulk.ts';

type InputDeps = Pick<CliDeps, 'stdin' | 'stderr' | 'streamFile' | 'listKeyFiles'>;

/** Reads and merges the files that `apply` is given; the path `-` is standard input. All keys must be under the prefix. */
export async function readInput(
  deps: InputDeps,
  paths: readonly string[],
  prefix: string,
): Promise<KeysAndLists> {
  const contents: FileContents[] = [];
  for (const path of paths) {
    const { files, backups } =
      path === '-' ? { files: [path], backups: [] } : await deps.listKeyFiles(path).catch(unreadable(path));
    for (const backup of backups) await deps.stderr(`${printableLine(skippedBackup(backup))}\n`);
    if (files.length === 0) throw failure(`${path} has no files: if you mean no keys, write {} into one`);
    const start = contents.length;
    for (const file of files) {
      const name = file === '-' ? 'standard input' : file;
      const text = await readText(file === '-' ? deps.stdin : deps.streamFile(file), name);
      contents.push(await parseKeys(text, prefix, { name, mayRemove: true }));
    }
    const conflict = findConflict(contents.slice(start));
    if (conflict !== undefined) throw failure(conflict);
  }
  const { keys, lists, removing } = mergeKeysFiles(contents);
  // A file of nulls that removes nothing, or everything, is more likely the output of a failed generator.
  for (const file of contents) {
    const hasOnlyNulls = file.nulls.size > 0 && file.keys.size + file.lists.size === 0;
    if (hasOnlyNulls && (!removing.has(file) || keys.size + lists.size === 0))
      throw failure(hasNoValues(file.name));
  }
  return { keys, lists };
}

/** Parses a keys file, all of whose keys and lists must be under the prefix. */
export async function parseKeys(
  text: string,
  prefix: string,
  options: Parameters<typeof parseKeysFile>[1],
): Promise<FileContents> {
  const { name } = options;
  const { keys, lists, nulls, error } = await parseKeysFile(text, { ...options, strict: true, isList: true });
  if (error !== undefined) throw failure(error);
  for (const key of [...keys.keys(), ...(options.mayRemove ? lists.keys() : [])]) {
    if (isReservedKey(key))
      throw failure(`${name}: the key ${goQuote(key)} is reserved for confetd: remove it`);
    if (`${cleanKey(key)}/`.startsWith(TEMPLATES_DIRECTORY))
      throw failure(
        `${name}: the key ${goQuote(key)} is reserved for stored templates: remove it, and store those with --template-set`,
      );
    if (!isUnder(prefix, key))
      throw failure(
        `${name}: the key ${goQuote(key)} is not under --prefix ${prefix}: a keys file has whole keys, including the prefix`,
      );
  }
  return { name, keys, lists, nulls };
}

async function readText(stream: AsyncIterable<Buffer | string>, name: string): Promise<string> {
  const chunks: Buffer[] = [];
  let size = 0;
  try {
    for await (const chunk of stream) {
      chunks.push(Buffer.from(chunk));
      size += Buffer.byteLength(chunk);
      if (size > MAX_DOCUMENT_BYTES) break;
    }
  } catch (error) {
    unreadable(name)(error);
  }
  if (size > MAX_DOCUMENT_BYTES) throw failure(`${name}: ${TOO_LARGE}`);
  try {
    return decodeText(Buffer.concat(chunks), name);
  } catch (error) {
    throw failure(messageOf(error));
  }
}

function unreadable(name: string): (error: unknown) => never {
  return (error) => {
    throw failure(`${name}: ${systemCode(error) === 'ENOENT' ? 'no such file' : messageOf(error)}`);
  };
}
