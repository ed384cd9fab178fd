import { MAX_DOCUMENT_BYTES } from '../../../lib/documents/index.js';
import { formatKeysFile } from '../../../render/backends/index.js';
import type { CliDeps } from '../invocation/deps.js';

/** Prints the result of `export`, and on standard error what its reader should know. */
export async function printKeysFile(
  deps: Pick<CliDeps, 'stdout' | 'stderr'>,
  keys: ReadonlyMap<string, string>,
  format: 'yaml' | 'json',
): Promise<void> {
  const { text, flatBecause } = await formatKeysFile(keys, format);
  const bytes = Buffer.from(text);
  if (flatBecause !== undefined) await deps.stderr(`written in the flat form, because ${flatBecause}\n`);
  if (bytes.length > MAX_DOCUMENT_BYTES)
    await deps.stderr(
      `warning: apply reads at most ${MAX_DOCUMENT_BYTES >> 20} MiB: export longer prefixes into several files\n`,
    );
  await deps.stdout(bytes);
}
