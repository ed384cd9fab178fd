// The manual of confetctl. Commands and flags are described by the definitions that --help uses.
import { isDeepStrictEqual } from 'node:util';
import { API_2 } from '../../../src/cli/confetctl/etcdctl-v2/registry.ts';
import { GLOBAL_FLAGS } from '../../../src/cli/confetctl/invocation/globals.ts';
import { COMMANDS, COMMANDS_BY_HEADING } from '../../../src/cli/confetctl/registry.ts';
import { ExitError } from '../../../src/cli/exit-error.ts';
import { flagRows, type UsageRow } from '../../../src/lib/flags/usage.ts';
import { type Block, code, flagList, helpText, type Manual, paragraph, section, terms } from './manual.ts';

interface CommandHelp {
  readonly name: string;
  readonly usage: string;
  readonly summary: string;
  /** The lines of the description. */
  readonly lines: readonly string[];
  readonly examples: readonly UsageRow[];
  readonly flags: readonly UsageRow[];
}

async function loadCommands(): Promise<readonly CommandHelp[]> {
  const commands: CommandHelp[] = [];
  const seen = new Set<unknown>();
  for (const [name, entry] of Object.entries(COMMANDS).toReversed()) {
    const command = await entry.load();
    // An abbreviation, which sorts before the full name, has only its summary.
    const { synopsis = '', description, examples = [], flags = {} } = seen.has(command) ? {} : command;
    seen.add(command);
    commands.unshift({
      name,
      usage: `${name} ${synopsis}`.replace(/ +/g, ' '),
      summary: entry.summary,
      lines: description?.split('\n') ?? [],
      examples,
      flags: flagRows(flags),
    });
  }
  return commands;
}

/** The distinct items that occur more than once. */
function common<Item>(items: readonly Item[]): readonly Item[] {
  return items.filter((item, index) => {
    const isSame = (other: Item) => isDeepStrictEqual(other, item);
    return items.findIndex(isSame) === index && items.filter(isSame).length > 1;
  });
}

const exampleLine = ([example, purpose]: UsageRow): string => `${example}  # ${purpose}`;

/** The commands under one heading. The flags and sentences that several of them share come first, and only once. */
function commandSection(heading: string, commands: readonly CommandHelp[]): Block {
  // The first line of a description continues the summary, so it can't stand alone.
  const commonLines = common(commands.flatMap(({ lines }) => lines.slice(1))).filter((line) => line !== '');
  const allFlags = commands.flatMap(({ flags }) => flags);
  const uses = (row: UsageRow) => allFlags.filter((other) => isDeepStrictEqual(other, row)).length;
  // If a flag has several meanings, only the most frequent one is common.
  const commonFlags = common(allFlags).filter(
    (row) => !allFlags.some((other) => other[0] === row[0] && uses(other) > uses(row)),
  );
  const isCommon = (row: UsageRow) => commonFlags.some((other) => isDeepStrictEqual(other, row));

  const describe = ({ usage, summary, lines, examples, flags }: CommandHelp): Block => {
    const description = lines.filter((line) => !commonLines.includes(line)).join('\n');
    const shared = flags
      .filter(isCommon)
      .map(([term]) => term.replace(/^.*?--|=.*/g, ''))
      .filter((name) => !usage.split(/[ [\]]/).includes(`--${name}`));
    return section(
      usage.trim(),
      ...helpText(`${summary.replace(/^./, (first) => first.toUpperCase())}. ${description}`),
      ...(examples.length > 0 ? [code(examples.map(exampleLine).join('\n'), 'sh')] : []),
      ...(shared.length > 0 ? [paragraph(`Common flags: ${flagList(shared)}.`)] : []),
      terms(flags.filter((row) => !isCommon(row))),
    );
  };

  return section(
    heading,
    ...commonLines.map(paragraph),
    ...(commonFlags.length > 0 ? [paragraph('Common flags of the commands below:')] : []),
    terms(commonFlags),
    ...commands.map(describe),
  );
}

/** The names of the commands of API 2 that work. The others only say what to use instead. */
async function api2Names(): Promise<readonly string[]> {
  const names: string[] = [];
  for (const [name, entry] of Object.entries(API_2.commands)) {
    const command = await entry.load().catch((error: unknown) => {
      if (error instanceof ExitError) return undefined;
      throw error;
    });
    if (command !== undefined) names.push(`\`${name}\``);
  }
  return names;
}

export async function confetctlManual(): Promise<Manual> {
  const commands = await loadCommands();
  return {
    name: 'confetctl',
    manSection: 1,
    summary: 'controls confetd and etcd',
    blocks: [
      section('Synopsis', code('confetctl [flags] <command> [args…]')),
      section(
        'Global flags',
        paragraph(
          'Every command takes these flags. You can also set them in the environment: --endpoints is `CONFETCTL_ENDPOINTS` or `ETCDCTL_ENDPOINTS`. The command line takes precedence. `NO_COLOR=1` turns colors off. confetctl warns if one value overrides another, or if a flag is given twice.',
        ),
        terms(flagRows(GLOBAL_FLAGS)),
        paragraph(
          'A value on standard input may have 64 MiB, although the store usually accepts far less. A file with a certificate, a key, a token or a password may have 16 MiB, also for confetd.',
        ),
      ),
      ...Object.entries(COMMANDS_BY_HEADING).map(([heading, group]) =>
        commandSection(
          heading,
          commands.filter(({ name }) => Object.hasOwn(group, name)),
        ),
      ),
      section(
        'Commands of API 2',
        paragraph(
          `These commands exist for scripts that use etcd's old v2 API: ${(await api2Names()).join(', ')}. Run one with --help to see what it does, and its flags.`,
        ),
        paragraph(
          'A command that exists only in API 2, such as `ls`, works as it is. A command that exists in both APIs uses API 2 if you set `ETCDCTL_API=2`, or give it a flag that only API 2 has, as in `watch KEY --forever`. The key `foo` of API 2 is `/foo` in API 3.',
        ),
      ),
    ],
    seeAlso: ['confetd(8)'],
  };
}
