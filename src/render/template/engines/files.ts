import { messageOf, systemCode } from '../../../lib/index.js';
import { readFile } from '../../../lib/io/index.js';
import type { TemplateDisk } from '../types.js';

/** Maximum number of files per template, including all inclusions. */
export const MAX_FILES = 256;
/** Maximum size of a file in bytes. */
const MAX_SIZE = 4 * 1024 * 1024;

/** Reads a file of a template. `refused` makes the error from words that follow the file's name. */
export async function readTemplateFile(
  disk: TemplateDisk,
  path: string,
  refused: (why: string, cause?: unknown) => Error,
): Promise<Buffer> {
  const bytes = await readFile(disk, path).catch((error: unknown) => {
    const why = systemCode(error) === 'ENOENT' ? 'there is no such file' : messageOf(error);
    throw refused(`can't be read: ${why}`, error);
  });
  if (bytes.length > MAX_SIZE) throw refused(`is larger than ${MAX_SIZE} bytes`);
  return bytes;
}
