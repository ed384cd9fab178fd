// The one rule for long lists of files in text for people. JSON always lists every file.

import { groupsOf } from '../group-by.ts';

/** A list of up to this many files fits on a screen as it is. */
const MAX_UNGROUPED = 10;

/** Groups the files that have the same `textOf`, in the order of their first. In a short list, each file stays alone. */
export function groupEqualFiles<File>(
  files: readonly File[],
  textOf: (file: File) => unknown,
): (readonly [File, ...File[]])[] {
  return groupsOf(files, (file) => (files.length > MAX_UNGROUPED ? JSON.stringify(textOf(file)) : file));
}

/** The two lines of a unified diff that name the file. */
const DIFF_HEADER = /^--- .*\n\+\+\+ (.*)\n/;

export function withoutDiffHeader(diff: string): string {
  return diff.replace(DIFF_HEADER, '');
}

/**
 * What makes two diffs equal: the lines that they add and remove. The file's own name, such as `shop` for `shop.conf`,
 * doesn't count in them, since the files of a `for_each` repeat it in paths and identifiers.
 */
export function changedLines(diff: string): string {
  const lines = withoutDiffHeader(diff).replace(/(?<=^|\n)(?: |@@ )[^\n]*\n?/g, '');
  const path = DIFF_HEADER.exec(diff)?.[1] ?? '';
  const name = path.slice(path.lastIndexOf('/') + 1).replace(/\.[^.]*$/, '');
  if (name === '') return lines;
  return lines.replaceAll(name, (_, at: number) =>
    /[a-z\d]/i.test(lines.charAt(at - 1) + lines.charAt(at + name.length)) ? name : '\0',
  );
}
