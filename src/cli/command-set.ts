import {
  asksForAllHelp,
  type FlagSet,
  type FlagValues,
  findFlag,
  flagRows,
  formatRows,
  formatSections,
  type GivenFlags,
  parseFlags,
  resolveSettings,
  type Settings,
  type UsageRow,
  wrapLines,
} from '../lib/flags/index.ts';
import { ConfetdError, messageOf } from '../lib/index.ts';

/** The commands of a program, by name (one or two words), and the flags that they share. */
export interface CommandSet<
  CommandEntry extends { readonly summary: string } = { readonly summary: string },
> {
  readonly flags: FlagSet;
  readonly commands: Readonly<Record<string, CommandEntry>>;
}

/** The parts of a command that its help shows. */
type Help = Pick<Command<never>, 'synopsis' | 'description' | 'examples' | 'flags'>;

/** A command that can be run. Its body gets an `Invocation`. */
export interface Command<Invocation> {
  /** Arguments shown after the name in the usage line. */
  readonly synopsis: string;
  readonly description?: string;
  /** Whole command lines, each with what it does. */
  readonly examples?: readonly UsageRow[];
  readonly flags: FlagSet;
  /** The values of its argument, for shell completion. */
  readonly suggestions?: readonly string[];
  start(invocation: Invocation, given: GivenFlags): Promise<void>;
}

/** Returns a function that defines a command whose body receives its flags typed by their declaration. */
export function commandsFor<Invocation>() {
  return <Flags extends FlagSet>({
    run,
    flags,
    ...help
  }: Partial<Pick<Command<Invocation>, 'synopsis' | 'description' | 'examples' | 'suggestions'>> & {
    readonly flags?: Flags;
    readonly run: (
      invocation: Invocation,
      flags: FlagValues<Flags>,
      origins: Settings<Flags>['origins'],
      given: GivenFlags,
    ) => Promise<void>;
  }): Command<Invocation> => ({
    synopsis: '',
    flags: flags ?? {},
    ...help,
    start: (invocation, given) => {
      const { values, origins } = resolveSettings(flags ?? ({} as Flags), given);
      return run(invocation, values, origins, given);
    },
  });
}

/** A command that can be listed without loading its module. */
export interface CommandEntry<Invocation> {
  readonly summary: string;
  load(): Promise<Command<Invocation>>;
}

/** Creates the entry for the command that a module exports as `name`. */
export function lazyCommand<Name extends string, Invocation>(
  load: () => Promise<Readonly<Record<Name, Command<Invocation>>>>,
  name: Name,
  summary: string,
): CommandEntry<Invocation> {
  return { summary, load: async () => (await load())[name] };
}

/**
 * Parses the flags of a command. For --help, prints the usage and returns undefined.
 * @throws `usage` for an invalid flag.
 */
export async function parseCommand(
  set: CommandSet,
  name: string,
  command: Help,
  argv: readonly string[],
  deps: { stdout(text: string): Promise<void> },
): Promise<GivenFlags | undefined> {
  const given = withAdvice(`${usageLine(name, command)}\nTry confetctl ${name} --help.`, () =>
    parseFlags({ ...set.flags, ...command.flags }, argv, { interspersed: true }),
  );
  if (!given.help) return given;
  await deps.stdout(commandUsage(set, name, command, argv));
  return undefined;
}

/** Calls a function that parses a command line, and adds lines of advice below its error. */
export function withAdvice<Result>(advice: string, parse: () => Result): Result {
  try {
    return parse();
  } catch (error) {
    throw new ConfetdError('usage', `${messageOf(error)}\n${advice}`, { cause: error });
  }
}

/** An argument, with its position. */
interface Word {
  readonly text: string;
  readonly index: number;
}

/**
 * Returns the first two words of a command line that are neither flags nor their values. A flag that isn't among `flags`
 * has a value only if `isValue` says so of the next word.
 */
export function leadingWords(
  argv: readonly string[],
  flags: FlagSet,
  isValue: (word: string) => boolean = () => false,
): readonly Word[] {
  const words: Word[] = [];
  for (let index = 0; index < argv.length && words.length < 2; index++) {
    const word = argv[index] ?? '';
    if (word === '--') break;
    if (!word.startsWith('-') || word === '-') words.push({ text: word, index });
    else if (takesNextWord(word, flags) ?? (!word.includes('=') && isValue(argv[index + 1] ?? ''))) index++;
  }
  return words;
}

/** Undefined for an unknown flag. */
function takesNextWord(word: string, flags: FlagSet): boolean | undefined {
  const spec = findFlag(flags, word);
  return spec && spec.kind !== 'boolean';
}

/**
 * Finds the command's name, of one or two words, between the flags, and returns it with the remaining arguments.
 * If there is no such command, `name` is undefined and `words` holds what was typed in its place.
 */
export function findCommand({ flags, commands }: CommandSet, argv: readonly string[]) {
  const words = leadingWords(argv, flags);
  // As in etcdctl, a command's own flags may precede it. Which of them have a value isn't known before it is found.
  const isValue = (word: string) =>
    !word.startsWith('-') && !Object.keys(commands).some((name) => name.split(' ').includes(word));
  const found =
    matchCommand(commands, words, argv) ?? matchCommand(commands, leadingWords(argv, flags, isValue), argv);
  return found ?? { name: undefined, words: words.map(({ text }) => text), rest: argv };
}

function matchCommand(commands: CommandSet['commands'], words: readonly Word[], argv: readonly string[]) {
  for (const count of [2, 1]) {
    const candidate = words.slice(0, count);
    const name = candidate.map(({ text }) => text).join(' ');
    if (candidate.length === count && Object.hasOwn(commands, name)) {
      return {
        name,
        words: [],
        rest: argv.filter((_, index) => candidate.every((word) => word.index !== index)),
      };
    }
  }
  return undefined;
}

/** Whether a command, or a group of them, has this name. */
export function hasCommandOrGroup({ commands }: CommandSet, name: string): boolean {
  return Object.keys(commands).some((command) => command === name || command.startsWith(`${name} `));
}

/** Lists the commands with their summaries, one per line, optionally only those of one group. */
export function summaryLines({ commands }: CommandSet, group?: string): string {
  const rows = summaryRows(commands);
  return formatRows(rows.filter(([name]) => group === undefined || name.startsWith(`${group} `)));
}

export function summaryRows(commands: CommandSet['commands']): readonly UsageRow[] {
  return Object.entries(commands).map(([name, { summary }]) => [name, summary]);
}

/** The help of a command. It lists the global flags only if `argv` has --help-all. */
export function commandUsage(set: CommandSet, name: string, command: Help, argv: readonly string[]): string {
  const { description, examples = [], flags } = command;
  const summary = set.commands[name]?.summary ?? '';
  return [
    wrapLines(`confetctl ${name}: ${summary}\n\n${usageLine(name, command)}\n`),
    description === undefined ? '' : wrapLines(`\n${description}\n`),
    formatSections({ Examples: examples, Flags: flagRows(flags) }),
    asksForAllHelp(argv)
      ? formatSections({ 'Global flags': flagRows(set.flags) })
      : `\nconfetctl ${name} --help-all also lists the global flags, such as --endpoints.\n`,
  ].join('');
}

function usageLine(name: string, { synopsis }: Help): string {
  return `Usage: confetctl ${name} ${synopsis}`.trimEnd();
}
