/** Parses test/compat/tutorials/README.md into sessions of commands with their expected output. */

export interface Command {
  readonly text: string;
  /** The output that the page shows for the command. */
  readonly shown: string;
  /** Whether the commands of the next block run while this one is still running. */
  readonly keepsRunning: boolean;
  /** Where the command begins in the page, from 1. */
  readonly line: number;
}

export interface Item {
  readonly number: number;
  readonly title: string;
  readonly commands: readonly Command[];
}

/** Items that run on the same machine, in order. */
export interface Session {
  readonly title: string;
  /** Setup commands that precede the first item. */
  readonly before: readonly Command[];
  readonly items: readonly Item[];
}

const IN_ANOTHER_TERMINAL = /^(In another terminal|And in a third one)\b/;

/** A section whose heading is followed by commands is one session; in other sections, each item is one. */
export function parseSessions(markdown: string): readonly Session[] {
  const sessions: Session[] = [];
  for (const section of split(markdown.split('\n'), /^## (.*)/)) {
    const [before, ...items] = [...split(section.lines, /^### (.*)/, section)];
    const start = before === undefined ? [] : parseCommands(before);
    const parsedItems = items.map((item): Item => {
      const [, number, title = ''] = /^(\d+)\. (.*)$/.exec(item.title) ?? [];
      if (number === undefined) throw new Error(`line ${item.at}: expected ### NUMBER. TITLE`);
      return { number: Number(number), title, commands: parseCommands(item) };
    });
    if (start.length > 0) sessions.push({ title: section.title, before: start, items: parsedItems });
    else sessions.push(...parsedItems.map((item) => ({ title: section.title, before: [], items: [item] })));
  }
  return sessions;
}

interface Part {
  readonly title: string;
  /** The heading's line, from 1. */
  readonly at: number;
  readonly lines: readonly string[];
}

/** Splits lines at headings. With `outer`, the lines above the first heading form a part too. */
function* split(lines: readonly string[], heading: RegExp, outer?: Part): Generator<Part> {
  let part: { title: string; at: number; lines: string[] } | undefined =
    outer === undefined ? undefined : { title: outer.title, at: outer.at, lines: [] };
  for (const [index, line] of lines.entries()) {
    const title = heading.exec(line)?.[1];
    if (title === undefined) part?.lines.push(line);
    else {
      if (part !== undefined) yield part;
      part = { title, at: (outer?.at ?? 0) + index + 1, lines: [] };
    }
  }
  if (part !== undefined) yield part;
}

function parseCommands({ lines, at }: Part): readonly Command[] {
  const commands: { text: string; shown: string[]; keepsRunning: boolean; line: number }[] = [];
  let inConsoleBlock = false;
  for (const [index, line] of lines.entries()) {
    if (line.startsWith('```')) inConsoleBlock = line === '```console';
    else if (inConsoleBlock && line.startsWith('$ '))
      commands.push({ text: line.slice(2), shown: [], keepsRunning: false, line: at + index + 1 });
    else if (inConsoleBlock) commands.at(-1)?.shown.push(line);
    else if (IN_ANOTHER_TERMINAL.test(line)) {
      const last = commands.at(-1);
      if (last !== undefined) last.keepsRunning = true;
    }
  }
  return commands.map(({ shown, ...command }) => ({ ...command, shown: shown.join('\n') }));
}

/** Builds a pattern from the output on the page: `…` matches any text, or any lines if it is alone on its line. */
export function outputPattern(shown: string): RegExp {
  const literal = (text: string): string => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
  const lines = shown
    .replace(/\n?\^C$/, '')
    .split('\n')
    .map((line) => (line === '…' ? '[^]*?' : line.split('…').map(literal).join('.*?')));
  return new RegExp(`^${lines.join('\n')}$`);
}
