import { closestMatch } from '../../../lib/text/index.js';

/**
 * Returns the known key that was probably meant. Besides misspellings, it finds a key whose words are abbreviated
 * differently or that has more words: `reload_cmd` for `reload_command` or `reload`, and `src` for `source`.
 */
export function closestKey(key: string, known: ReadonlySet<string>): string | undefined {
  const words = key.split(/[_-]|(?<=[a-z])(?=[A-Z])/).map((word) => word.toLowerCase());
  const [shortest] = [...known]
    .filter((candidate) => {
      const others = candidate.split('_');
      return words.every((word, index) => isSameWord(word, others[index] ?? ''));
    })
    .sort((a, b) => a.length - b.length);
  return closestMatch(key, known) ?? shortest;
}

function isSameWord(a: string, b: string): boolean {
  return a === b || abbreviates(a, b) || abbreviates(b, a);
}

/** Whether `short` has three or more of the letters of `long` in their order, beginning with the first. */
function abbreviates(short: string, long: string): boolean {
  if (short.length < 3 || short[0] !== long[0]) return false;
  let matched = 0;
  for (const letter of long) if (letter === short[matched]) matched++;
  return matched === short.length;
}
