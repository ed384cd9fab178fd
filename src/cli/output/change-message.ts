import { printableLine } from '../../lib/text/index.ts';

/** The lines of a change's message, without control characters; none if there is no message. */
export function messageLines(message = ''): string[] {
  const text = message.trim();
  return text === '' ? [] : text.split(/\r?\n/).map(printableLine);
}
