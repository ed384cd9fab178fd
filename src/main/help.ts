// The help of confetd and its subcommands. docs/generator builds the man page and the reference from the same parts.
import { isConfetctlCommand } from '../cli/index.ts';
import { BACKENDS, DAEMON_FLAGS, HEADINGS, SUBCOMMAND_SUMMARIES } from '../config/index.ts';
import {
  asksForAllHelp,
  type FlagSet,
  flagRows,
  formatSections,
  type Sections,
  type UsageRow,
  wrapLines,
} from '../lib/flags/index.ts';
import type { Subcommand } from './commands/subcommand.ts';

export const ABOUT = 'confetd stores keys like etcd, and renders configuration files from them like confd.\n';

export const USAGES: readonly UsageRow[] = [
  ['confetd [flags]', 'store keys, and keep the files of conf.d up to date'],
  ['confetd --onetime [flags]', 'render once, and exit'],
  ['confetd [flags] -- COMMAND', 'render, then supervise a command; with --onetime, become it'],
  ['confetd ctl …', 'the same as confetctl'],
];

const MAIN_FLAGS: Sections = {
  'Render files': [
    ['--confdir DIR', `has conf.d/ and templates/; default ${DAEMON_FLAGS.confdir.default}`],
    [
      '--backend NAME[=LOCATION]',
      `where the keys are: ${BACKENDS.join(', ')}; if repeated, the later one wins`,
    ],
    ['--endpoints URL,…', "the backend's address; see also --cacert, --cert, --key, --user"],
  ],
  'Store keys': [
    ['--name NAME, --data-dir DIR', "this member's name, and where it keeps its data"],
    ['--listen-client-urls URL,…', 'where clients connect; needs --advertise-client-urls'],
    ['--initial-cluster NAME=URL,…', 'the members of a new cluster; default: only this one'],
  ],
};

export const EXAMPLES: readonly UsageRow[] = [
  ['confetd init nginx', 'start with a load balancer'],
  ['confetd render --diff', 'show what would change'],
  ['confetd validate --mock keys.yaml', 'check templates and their output, as in CI'],
  ['confetd env --onetime -- app', 'render from the environment, then run app'],
  ['confetd render env --template app.hbs', 'print one template, without conf.d'],
  ['confetd --backend file=defaults.yaml --backend env', 'let variables override a file'],
];

const FURTHER_HELP = `
confetd <command> --help describes a command, and confetd --help-all lists all flags.
See also confetd --version. To read and change keys, use confetctl.
`;

export const FLAG_SYNTAX = `A flag can be written with one dash or two. You can also set it in --config-file, or in the environment: --data-dir is CONFETD_DATA_DIR. A member or a store proxy also reads etcd's variables, such as ETCD_DATA_DIR. The names after "also" work only on the command line.\n`;

/** The flags by their headings; those without one are under "Other". Omits headings without flags. */
export function flagSections(flags: FlagSet): Sections {
  const sections = [...HEADINGS, undefined].map((heading) => {
    const members = Object.entries(flags).filter(([, spec]) => spec.heading === heading);
    return [heading ?? 'Other', flagRows(Object.fromEntries(members))] as const;
  });
  return Object.fromEntries(sections.filter(([, rows]) => rows.length > 0));
}

/** The output of `confetd --help` or `--help-all`, whichever `argv` has. */
export function daemonHelp(argv: readonly string[]): string {
  const commands = Object.entries(SUBCOMMAND_SUMMARIES).map(
    ([name, summary]): UsageRow => [`confetd ${name}`, summary],
  );
  const start = ABOUT + formatSections({ Usage: [...USAGES, ...commands] });
  return asksForAllHelp(argv)
    ? `${start}\n${wrapLines(FLAG_SYNTAX)}${formatSections(flagSections(DAEMON_FLAGS))}`
    : start + formatSections({ ...MAIN_FLAGS, Examples: EXAMPLES }) + FURTHER_HELP;
}

/** The daemon's flags that the short help of a subcommand shows, besides those that only the subcommand has. */
const MAIN_SHARED_FLAGS = ['diff', 'sync-only', 'resource', 'confdir', 'strict', 'backend', 'node'];

/** Splits the flags of a subcommand into those for its short help, and the others. */
export function splitFlags(flags: FlagSet): { readonly main: FlagSet; readonly others: FlagSet } {
  const isMain = (name: string) => MAIN_SHARED_FLAGS.includes(name) || !Object.hasOwn(DAEMON_FLAGS, name);
  const entries = Object.entries(flags);
  return {
    main: Object.fromEntries(entries.filter(([name]) => isMain(name))),
    others: Object.fromEntries(entries.filter(([name]) => !isMain(name))),
  };
}

/** Leaves out the names that exist for the users of confd and etcdctl. confd's --node is --endpoints in all short help. */
function withOneName(flags: FlagSet): FlagSet {
  return Object.fromEntries(
    Object.entries(flags).map(([name, spec]) => [
      name === 'node' ? 'endpoints' : name,
      { ...spec, synonyms: [] },
    ]),
  );
}

/** The output of `confetd NAME --help` or `--help-all`, whichever `argv` has. */
export function subcommandHelp(
  name: string,
  { usage, flags }: Pick<Subcommand, 'usage' | 'flags'>,
  argv: readonly string[],
): string {
  const { main, others } = splitFlags(flags);
  const shown = asksForAllHelp(argv) ? main : withOneName(main);
  const start = wrapLines(usage) + formatSections({ Flags: flagRows(shown) });
  if (asksForAllHelp(argv) || Object.keys(others).length === 0)
    return start + formatSections(flagSections(others));
  return `${start}\nconfetd ${name} --help-all also lists the flags for TLS, logins and limits.\n`;
}

/** Returns a line that refers to confetctl if these words, such as `put` or `status`, are one of its commands. */
export function referToConfetctl(words: string): string | undefined {
  return isConfetctlCommand(words) ? `Did you mean confetctl ${words}?\n` : undefined;
}
