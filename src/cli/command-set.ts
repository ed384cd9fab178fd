import type { FlagSet } from '../lib/flags/index.js';
import {
  type FlagValues,
  findFlag,
  flagLines,
  type GivenFlags,
  parseFlags,
  resolveSettings,
} from '../lib/flags/index.js';

/** The commands of a program, by name (one or two words), and the flags that they share. */
export interface CommandSet<Entry extends { readonly summary: string } = { readonly summary: string }> {
  readonly flags: FlagSet;
  readonly commands: Readonly<Record<string, Entry>>;
}

/** What the help of one command shows. */
type Help = Pick<Command<never>, 'synopsis' | 'description' | 'flags'>;

/** A command that can be run. Its body gets an `Invocation`. */
export interface Command<Invocation> {
  /** Arguments shown after the name in the usage line. */
  readonly synopsis: string;
  readonly description?: string;
  readonly flags: FlagSet;
  start(invocation: Invocation, given: GivenFlags): Promise<void>;
}

/** Returns a function that defines a command whose body receives its flags typed by their declaration. */
export function commandsFor<Invocation>() {
  return <Flags extends FlagSet>({
    run,
    flags,
    ...help
  }: Partial<Pick<Command<Invocation>, 'synopsis' | 'description'>> & {
    readonly flags?: Flags;
    readonly run: (invocation: Invocation, flags: FlagValues<Flags>) => Promise<void>;
  }): Command<Invocation> => ({
    synopsis: '',
    flags: flags ?? {},
    ...help,
    start: (invocation, given) => run(invocation, resolveSettings(flags ?? ({} as Flags), given).values),
  });
}

/** A command that can be listed without loading its module. */
export interface Entry<Invocation> {
  readonly summary: string;
  load(): Promise<Command<Invocation>>;
}

/** The command that a module exports under this name. */
export function from<Name extends string, Invocation>(
  load: () => Promise<Readonly<Record<Name, Command<Invocation>>>>,
  name: Name,
  summary: string,
): Entry<Invocation> {
  return { summary, load: async () => (await load())[name] };
}

/** Parses the flags of a command. Prints its usage if that is wanted, and then returns undefined, or after an error. */
export async function parseCommand(
  set: CommandSet,
  name: string,
  command: Help,
  argv: readonly string[],
  ports: { stdout(text: string): Promise<void>; stderr(text: string): Promise<void> },
): Promise<GivenFlags | undefined> {
  let given: GivenFlags;
  try {
    given = parseFlags({ ...set.flags, ...command.flags }, argv, { interspersed: true });
  } catch (error) {
    await ports.stderr(commandUsage(set, name, command));
    throw error;
  }
  if (!given.help) return given;
  await ports.stdout(commandUsage(set, name, command));
  return undefined;
}

/** The first words of a command line that are neither flags nor values of global flags, and their positions. */
export function leadingWords(
  argv: readonly string[],
  flags: FlagSet,
): readonly { readonly text: string; readonly at: number }[] {
  const words: { readonly text: string; readonly at: number }[] = [];
  for (let at = 0; at < argv.length && words.length < 2; at++) {
    const word = argv[at] ?? '';
    if (word === '--') break;
    if (!word.startsWith('-') || word === '-') words.push({ text: word, at });
    else if (takesNextWord(word, flags)) at++;
  }
  return words;
}

function takesNextWord(word: string, flags: FlagSet): boolean {
  const spec = findFlag(flags, word);
  return spec !== undefined && spec.kind !== 'boolean';
}

/**
 * Finds the command's name, of one or two words, between the global flags, and returns it with the remaining arguments.
 */
export function findCommand({ flags, commands }: CommandSet, argv: readonly string[]) {
  const words = leadingWords(argv, flags);
  for (const count of [2, 1]) {
    const some = words.slice(0, count);
    const name = some.map(({ text }) => text).join(' ');
    if (some.length === count && Object.hasOwn(commands, name)) {
      return { name, words: [], rest: argv.filter((_, at) => some.every((word) => word.at !== at)) };
    }
  }
  return { name: undefined, words: words.map(({ text }) => text), rest: argv };
}

/** Whether a command, or a group of them, has this name. */
export function hasName({ commands }: CommandSet, name: string): boolean {
  return Object.keys(commands).some((each) => each === name || each.startsWith(`${name} `));
}

/** The commands with their summaries, one per line, optionally only those of one group. */
export function summaryLines({ commands }: CommandSet, group?: string): string {
  const names = Object.entries(commands).filter(
    ([name]) => group === undefined || name.startsWith(`${group} `),
  );
  const width = Math.max(...names.map(([name]) => name.length));
  return names.map(([name, { summary }]) => `  ${name.padEnd(width)}  ${summary}\n`).join('');
}

export function commandUsage(set: CommandSet, name: string, { synopsis, description, flags }: Help): string {
  const summary = set.commands[name]?.summary ?? '';
  return [
    `confetctl ${name}: ${summary}\n\nUsage: confetctl ${name} ${synopsis}\n`,
    description === undefined ? '' : `\n${description}\n`,
    Object.keys(flags).length === 0 ? '' : `\nFlags:\n${flagLines(flags)}`,
    `\nGlobal flags:\n${flagLines(set.flags)}`,
  ].join('');
}
