/** Parses the code blocks and key entries of docs/reference/conf.d.md and docs/reference/compatibility/confd.md. */

export interface Fence {
  /** The first word after the opening backticks. `info` is the rest of that line. */
  readonly language: string;
  readonly info: string;
  /** Ends with a line break, unless it is empty. */
  readonly text: string;
  /** The 1-based line number in the page. */
  readonly line: number;
}

/** The documentation of one key of one table. */
export interface Entry {
  readonly key: string;
  /** `root` for top-level keys. */
  readonly table: string;
  readonly type: string;
  readonly defaultValue: string;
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

/** Parses the entries: a heading with the key in backticks, followed by a line `TABLES · TYPE · DEFAULT`. */
export function parseEntries(markdown: string): readonly Entry[] {
  const lines = markdown.split('\n');
  return lines.flatMap((line, at) => {
    const key = /^#{3,4} `(\w+)`/.exec(line)?.[1];
    if (key === undefined) return [];
    const [tables, type, defaultValue] = (lines[at + 1] ?? '').split(' · ');
    if (tables === undefined || type === undefined || defaultValue === undefined)
      throw new Error(`line ${at + 2}: expected TABLES · TYPE · DEFAULT`);
    return tables.split(', ').map((table) => ({
      key,
      table: table === 'at the top' ? 'root' : table.replace(/^`\[*|\]*`$/g, ''),
      type,
      defaultValue,
      line: at + 1,
    }));
  });
}
