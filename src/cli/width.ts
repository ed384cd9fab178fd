import { loadPackage } from '../lib/index.js';

/** The number of columns that a line takes on a terminal: two for a Chinese character, and none for a combining mark. */
export function displayWidth(text: string): number {
  if (!/[^ -~]/.test(text)) return text.length;
  const loaded = loadPackage('string-width');
  return (typeof loaded === 'function' ? loaded : loaded.default)(text);
}
