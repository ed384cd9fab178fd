import type { Reader } from './reader.ts';

export const ENTRYPOINT_GUIDE = 'containers: Configure a program from its environment';

/** The file in an output block of that guide, without the line that confetd prints before it on standard error. */
export function shownFile(reader: Reader, label: 'output' | 'json output'): string {
  return reader.block(label).replace(/^.*\n/, '');
}
