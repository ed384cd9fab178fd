import { loadPackage } from '../lib/index.ts';

/** The number of columns that a line takes on a terminal: two for a Chinese character, and none for a combining mark. */
export function displayWidth(text: string): number {
  if (!/[^ -~]/.test(text)) return text.length;
  const loaded = loadPackage('string-width');
  return (typeof loaded === 'function' ? loaded : loaded.default)(text);
}

/** The columns that the widest of these lines takes; 0 if there are none. */
export function maxDisplayWidth(lines: readonly string[]): number {
  return lines.reduce((widest, line) => Math.max(widest, displayWidth(line)), 0);
}

/** Appends spaces to a line until it takes this many columns. */
export function padToWidth(text: string, columns: number): string {
  return text + ' '.repeat(Math.max(0, columns - displayWidth(text)));
}
