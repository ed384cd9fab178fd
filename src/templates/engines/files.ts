import { messageOf, systemCode } from '../../lib/index.ts';
import { readFile } from '../../lib/io/index.ts';
import { byteText, withoutByteOrderMark } from '../../lib/text/index.ts';
import type { TemplateDisk } from '../types.ts';

/** Maximum number of files per template, counting all included files. */
export const MAX_FILES = 256;
const MAX_FILE_BYTES = 4 * 1024 * 1024;

/** UTF-16 has a zero byte between the braces of each tag, so such a template would be copied without being rendered. */
export const ZERO_BYTE = "a template can't contain a zero byte: if it is UTF-16, save it as UTF-8";

/**
 * Reads a template file of at most 4 MiB, without its byte order mark. Other bytes are kept, even if they aren't UTF-8:
 * see {@link byteText}. `createError` builds the error to throw from a reason that continues a sentence after the file's
 * path, such as "is larger than 4194304 bytes".
 */
export async function readTemplateFile(
  disk: TemplateDisk,
  path: string,
  createError: (reason: string, cause?: unknown) => Error,
): Promise<string> {
  const bytes = await readFile(disk, path).catch((error: unknown) => {
    const reason = systemCode(error) === 'ENOENT' ? 'there is no such file' : messageOf(error);
    throw createError(`can't be read: ${reason}`, error);
  });
  if (bytes.length > MAX_FILE_BYTES) throw createError(`is larger than ${MAX_FILE_BYTES} bytes`);
  return withoutByteOrderMark(byteText(bytes));
}

/** Whether {@link readTemplateFile} has failed because there is no such file. */
export function isMissingFile(error: unknown): boolean {
  return error instanceof Error && systemCode(error.cause) === 'ENOENT';
}

/** Returns undefined if the path isn't a directory. */
export async function listDirectory(
  disk: TemplateDisk,
  path: string,
): Promise<readonly string[] | undefined> {
  try {
    return await disk.list(path);
  } catch (error) {
    if (systemCode(error) === 'ENOTDIR' || systemCode(error) === 'ENOENT') return undefined;
    throw new Error(`${path} can't be read: ${messageOf(error)}`, { cause: error });
  }
}
