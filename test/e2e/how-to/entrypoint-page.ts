import type { Reader } from './reader.js';

/** The file in an output block of entrypoint.md, without the line that confetd prints before it on standard error. */
export function shownFile(reader: Reader, label: 'output' | 'json output'): string {
  return reader.block(label).replace(/^.*\n/, '');
}
