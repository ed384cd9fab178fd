/** docs/tutorials.md as data. */

export interface Command {
  readonly text: string;
  /** What the page shows as its output. */
  readonly shown: string;
  /** The commands of the next block are typed while this one is running. */
  readonly goesOn: boolean;
  /** Where the command begins in the page, from 1. */
  readonly line: number;
}

export interface Item {
  readonly number: number;
  readonly title: string;
  readonly commands: readonly Command[];
}

/** Items that are typed on one machine, one after the other. */
export interface Session {
  readonly title: string;
  /** What is typed before the first item. */
  readonly before: readonly Command[];
  readonly items: readonly Item[];
}

const IN_ANOTHER_TERMINAL = /^(In another terminal|And in a third one)\b/;

/** A section whose heading is followed by commands is one session; in other sections, each item is one. */
export function sessionsOf(markdown: string): readonly Session[] {
  const sessions: Session[] = [];
  for (const section of split(markdown.split('\n'), /^## (.*)/)) {
    const [before, ...items] = [...split(section.lines, /^### (.*)/, section)];
    const start = before === undefined ? [] : commandsOf(before);
    const read = items.map((item): Item => {
      const [, number, title = ''] = /^(\d+)\. (.*)$/.exec(item.title) ?? [];
      if (number === undefined) throw new Error(`line ${item.at}: expected ### NUMBER. TITLE`);
      return { number: Number(number), title, commands: commandsOf(item) };
    });
    if (start.length > 0) sessions.push({ title: section.title, before: start, items: read });
    else sessions.push(...read.map((item) => ({ title: section.title, before: [], items: [item] })));
  }
  return sessions;
}

interface Part {
  readonly title: string;
  /** The heading's line, from 1. */
  readonly at: number;
  readonly lines: readonly string[];
}

/** Divides lines at headings. With `outer`, what is above the first heading is a part as well. */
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

function commandsOf({ lines, at }: Part): readonly Command[] {
  const commands: { text: string; shown: string[]; goesOn: boolean; line: number }[] = [];
  let isOpen = false;
  for (const [index, line] of lines.entries()) {
    if (line.startsWith('```')) isOpen = line === '```console';
    else if (isOpen && line.startsWith('$ '))
      commands.push({ text: line.slice(2), shown: [], goesOn: false, line: at + index + 1 });
    else if (isOpen) commands.at(-1)?.shown.push(line);
    else if (IN_ANOTHER_TERMINAL.test(line)) {
      const last = commands.at(-1);
      if (last !== undefined) last.goesOn = true;
    }
  }
  return commands.map(({ shown, ...command }) => ({ ...command, shown: shown.join('\n') }));
}

/** Whether an output is what the page shows: `…` stands for any text, on a line of its own for any lines. */
export function patternOf(shown: string): RegExp {
  const literal = (text: string): string => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
  const lines = shown
    .replace(/\n?\^C$/, '')
    .split('\n')
    .map((line) => (line === '…' ? '[^]*?' : line.split('…').map(literal).join('.*?')));
  return new RegExp(`^${lines.join('\n')}$`);
}
