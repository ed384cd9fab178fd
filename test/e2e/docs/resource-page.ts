/** Parses the code blocks of a Markdown page. */

export interface Fence {
  /** The first word after the opening backticks. `info` is the rest of that line. */
  readonly language: string;
  readonly info: string;
  /** Ends with a line break, unless it is empty. */
  readonly text: string;
  /** The 1-based line number in the page. */
  readonly line: number;
}

export function fencesOf(markdown: string): readonly Fence[] {
  const fences: Fence[] = [];
  const lines = markdown.split('\n');
  let open: { readonly at: number; readonly ticks: string } | undefined;
  for (const [at, line] of lines.entries()) {
    const ticks = /^`{3,}/.exec(line)?.[0];
    if (open === undefined) {
      if (ticks !== undefined) open = { at, ticks };
      continue;
    }
    if (line !== open.ticks) continue;
    const words = (lines[open.at] ?? '').slice(open.ticks.length);
    const [, language = '', info = ''] = /^(\S*) ?(.*)$/.exec(words) ?? [];
    const text = lines.slice(open.at + 1, at).map((content) => `${content}\n`);
    fences.push({ language, info, text: text.join(''), line: open.at + 1 });
    open = undefined;
  }
  if (open !== undefined) throw new Error(`the block of line ${open.at + 1} has no end`);
  return fences;
}
