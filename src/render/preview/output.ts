import { writeStdout } from '../../lib/log/index.ts';
import { printableJson } from '../../lib/text/index.ts';
import type { DocumentProblem, FileDocument } from './document.ts';

/** Writes the document of `--output json`, which must be all that goes to standard output. */
export function printDocument(document: {
  readonly ok: boolean;
  readonly files: readonly FileDocument[];
  readonly errors: readonly DocumentProblem[];
  readonly [field: string]: unknown;
}): void {
  writeStdout(`${printableJson(JSON.stringify(document, null, 2))}\n`);
}

/** Converts a message that belongs to no file to an entry of the JSON output's `errors` or `warnings`. */
export function withoutPosition(message: string): DocumentProblem {
  return { file: '', line: 0, column: 0, message };
}
