import { createContext, Script } from 'node:vm';

/** Timeout of a search. An ordinary one takes 0.1 to 0.3 s for 10 MB. */
const MAX_SEARCH_MS = 500;
const LINE_END = '[\\n\\r\\u2028\\u2029]';
const BLANK_LINES = new RegExp(`${LINE_END}\\s*${LINE_END}`, 'g');

/** Only code that runs in a `vm` context can be given a timeout. */
const context: { search?: () => readonly RegExpExecArray[] } = {};
createContext(context);
const script = new Script('search()');

/**
 * Finds all matches of a regular expression from a service's definition in a file or log. Some inputs take quadratic
 * time, so a search that runs out of time or memory is treated as having no matches.
 */
export function findMatches(file: Buffer | string | undefined, pattern: string): readonly RegExpExecArray[] {
  if (file === undefined) return [];
  context.search = () => {
    // Blank lines are collapsed, because `^\s*` would scan all following ones from each of them.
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
