import { createContext, Script } from 'node:vm';

/** An ordinary search in 10 MB takes 0.1 to 0.3 s. */
const MAX_SEARCH_MS = 500;
const LINE_END = '[\\n\\r\\u2028\\u2029]';
const BLANK_LINES = new RegExp(`${LINE_END}\\s*${LINE_END}`, 'g');

/** Only code in a context of its own can have a time limit. */
const context: { search?: () => readonly RegExpExecArray[] } = {};
createContext(context);
const script = new Script('search()');

/**
 * Finds a regular expression of a recipe in a file or log. With some contents, the time for that grows with the square
 * of their size. A search that takes too much time or memory finds nothing.
 */
export function matchesIn(file: Buffer | string | undefined, pattern: string): readonly RegExpExecArray[] {
  if (file === undefined) return [];
  context.search = () => {
    // At each of many blank lines, `^\s*` would read all of the following ones.
    const text = file.toString().replace(BLANK_LINES, '\n');
    return [...text.matchAll(new RegExp(pattern, 'gm'))];
  };
  try {
    return script.runInContext(context, { timeout: MAX_SEARCH_MS }) as readonly RegExpExecArray[];
  } catch {
    return [];
  } finally {
    delete context.search;
  }
}
