import { formatKeysFile } from '../../../backends/index.ts';
import { MAX_DOCUMENT_BYTES } from '../../../lib/documents/index.ts';
import type { CliDeps } from '../invocation/deps.ts';

/** Prints the result of `export`, and on standard error what its reader should know. */
export async function printKeysFile(
  deps: Pick<CliDeps, 'stdout' | 'stderr'>,
  keys: ReadonlyMap<string, string>,
  format: 'yaml' | 'json',
): Promise<void> {
  const { chunks, flatBecause } = formatKeysFile(keys, format);
  if (flatBecause !== undefined) await deps.stderr(`written in the flat form, because ${flatBecause}\n`);
  let size = 0;
  for (const chunk of chunks) {
    const bytes = Buffer.from(chunk);
    size += bytes.length;
    await deps.stdout(bytes);
  }
  if (size > MAX_DOCUMENT_BYTES)
    await deps.stderr(
      `warning: apply reads at most ${MAX_DOCUMENT_BYTES >> 20} MiB: export longer prefixes into several files\n`,
    );
}
