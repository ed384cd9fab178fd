import { createContext, Script } from 'node:vm';

/** Timeout of a search. An ordinary one takes 0.1 to 0.3 s for 10 MB. */
const MAX_SEARCH_MS = 500;
const LINE_END = '[\\n\\r\\u2028\\u2029]';
const BLANK_LINES = new RegExp(`${LINE_END}\\s*${LINE_END}`, 'g');
const ESCAPES_AND_CLASSES = /\\.|\[(?:\\.|[^\]\\])*\]/gs;

type Text = Buffer | string | undefined;

/** Only code that runs in a `vm` context can be given a timeout. Created on first use, which takes a millisecond. */
let sandbox: { readonly context: { search?: () => void }; readonly script: Script } | undefined;

/**
 * Finds all matches of a regular expression from a service's definition in a file or log. Some inputs take quadratic
 * time, so a search that runs out of time or memory is treated as having no matches.
 */
export function findMatches(file: Text, pattern: string): readonly RegExpExecArray[] {
  return tryFindMatches(file, pattern) ?? [];
}

/** Like {@link findMatches}, but returns undefined if the search runs out of time or memory. */
export function tryFindMatches(file: Text, pattern: string): readonly RegExpExecArray[] | undefined {
  return search([file], pattern)[0];
}

/** Like {@link findMatches} for many files, which share a timeout where possible: each one starts a thread. */
export function findMatchesInEach(
  files: readonly Text[],
  pattern: string,
): readonly (readonly RegExpExecArray[])[] {
  return search(files, pattern).map((matches) => matches ?? []);
}

function search(files: readonly Text[], pattern: string): readonly (RegExpExecArray[] | undefined)[] {
  // The thread of a timeout takes longer to start than most searches do, and nearly every change searches for a role.
  const prefix = literalPrefix(pattern);
  if (files.every((file) => file?.includes(prefix) !== true)) return files.map(() => []);
  const results: (RegExpExecArray[] | undefined)[] = [];
  sandbox ??= { context: createContext({}), script: new Script('search()') };
  const { context, script } = sandbox;
  context.search = () => {
    const expression = new RegExp(pattern, 'gm');
    for (const file of files.slice(results.length)) {
      // Blank lines are collapsed, because `^\s*` would scan all following ones from each of them.
      const text = file?.toString().replace(BLANK_LINES, '\n');
      results.push(text === undefined ? [] : [...text.matchAll(expression)]);
    }
  };
  while (results.length < files.length) {
    const first = results.length;
    try {
      script.runInContext(context, { timeout: MAX_SEARCH_MS });
    } catch {
      // A file is skipped only if it had the whole time to itself.
      if (results.length === first) results.push(undefined);
    }
  }
  delete context.search;
  return results;
}

/** The text with which every match begins, such as `groups:` for `^groups:\s`. Empty if the pattern doesn't show one. */
function literalPrefix(pattern: string): string {
  let depth = 0;
  for (const character of pattern.replace(ESCAPES_AND_CLASSES, '')) {
    if (character === '|' && depth === 0) return '';
    if (character === '(') depth++;
    if (character === ')') depth--;
  }
  return /^\^?([\w :-]+)(?![?*{])/.exec(pattern)?.[1] ?? '';
}
