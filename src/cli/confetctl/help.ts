// What confetctl prints if the command line has no command: the help, the version, or what may have been meant.
import {
  asksForAllHelp,
  flag,
  flagRows,
  formatSections,
  parseFlags,
  type Sections,
} from '../../lib/flags/index.ts';
import { ConfetdError } from '../../lib/index.ts';
import { closestMatch } from '../../lib/text/index.ts';
import { commandUsage, hasCommandOrGroup, summaryLines, summaryRows, withAdvice } from '../command-set.ts';
import { EXIT, ExitError, onlyInEtcdctl } from '../exit-error.ts';
import { API_VERSION, versionText } from '../version.ts';
import { API_2 } from './etcdctl-v2/registry.ts';
import { GLOBAL_FLAGS } from './invocation/globals.ts';
import { API_3, COMMANDS, COMMANDS_BY_HEADING } from './registry.ts';

const INTRODUCTION = `confetctl reads and changes the keys of confetd or etcd, and shows what was rendered from them.

Usage: confetctl [flags] <command> [args…]
`;

const MAIN_COMMANDS: Sections = {
  Keys: [
    ['get, put, del, watch', 'read, store, delete and follow keys; ls lists a directory'],
    ['exec-watch', 'run a command for each change'],
    ['export, apply', 'print keys as a file; check such a file, and store it'],
    ['history, rollback', 'show who changed a key; restore an earlier revision'],
  ],
  'Rendered files': [
    ['status, why', 'show the state of the files on all hosts, and the reason for it'],
    ['pause, resume, retry, accept', 'stop and continue updates; release a failed or blocked file'],
    ['wait, rollout status', 'wait for all hosts; show how far a change has come'],
  ],
  Cluster: [
    ['member, endpoint, snapshot', 'add and remove members; check their health; back up and restore'],
    ['user, role, auth, certs', 'control access; create certificates'],
  ],
  Flags: [
    ['--endpoints URL,…', `where confetd or etcd listens; default ${GLOBAL_FLAGS.endpoints.default.join()}`],
    ['--cacert, --cert, --key FILE', 'CA, client certificate and its key, for TLS'],
    ['--user NAME[:PASSWORD]', 'log in'],
    ['-w, --output json', 'print JSON'],
  ],
};

const EXAMPLES: Sections[string] = [
  ['confetctl put /app/port 8080 --wait', 'store a key, and wait for its files'],
  ['confetctl put /app/port 80 --check', 'store it only if the services accept their files'],
  ['confetctl del /app/web1 --drain', 'remove a server, and wait until it is unused'],
  ['confetctl status --local', 'show only the files of this host'],
  ['confetctl get /app/ --prefix', 'read all keys below /app/'],
  ['confetctl export /app > keys.yaml', 'save them, to edit them or keep them in git'],
  ['confetctl apply keys.yaml --dry-run', 'show and check what the file would change'],
  ['confetctl why /etc/app.conf', "find out why a file has changed, or hasn't"],
];

const FURTHER_HELP = `
confetctl <command> --help describes a command, and confetctl --help-all lists all of them.
See also confetctl --version and confetctl completion --help.
`;

/** The commands of etcdctl that confetctl doesn't have, by their first word. */
const ETCDCTL_ONLY = new Map([
  ['check', '`check perf` or `check datascale`'],
  ['make-mirror', '`make-mirror`'],
]);

/** The commands that only confetd has. */
const CONFETD_ONLY = ['init', 'render', 'schema', 'validate'];

/** Not a global flag, because ETCDCTL_VERSION in the environment often holds the version that an image installs. */
const VERSION_FLAG = { version: flag.boolean('show the versions of this program and of its API') };

/**
 * Returns the output for `confetctl`, `confetctl help …` or a group such as `confetctl lease`. `words` are the first two
 * arguments that aren't flags.
 * @throws for an unknown command or flag.
 */
export async function help(
  words: readonly string[],
  argv: readonly string[],
  program: string,
): Promise<string> {
  const [first, second] = words;
  const isGroup = first !== undefined && second === undefined && hasCommandOrGroup(API_3, first);
  const isUnknown = first !== undefined && first !== 'help' && !isGroup;
  // The value of a mistyped flag looks like a command, so the flags before an unknown command are checked first.
  const { given } = withAdvice('Try confetctl --help.', () =>
    parseFlags({ ...GLOBAL_FLAGS, ...VERSION_FLAG }, argv, { interspersed: !isUnknown }),
  );
  if (isUnknown) throw unknownCommand(words);
  if (isGroup) return groupHelp(first);
  if (given.get('version') === true) return versionText(program, API_VERSION);
  if (second === undefined) return asksForAllHelp(argv) ? fullHelp() : shortHelp();
  const third = argv[argv.indexOf(second) + 1];
  const name = [`${second} ${third}`, second].find((candidate) => Object.hasOwn(COMMANDS, candidate)) ?? '';
  const command = await COMMANDS[name]?.load();
  if (command !== undefined) return commandUsage(API_3, name, command, argv);
  if (!hasCommandOrGroup(API_3, second)) throw unknownCommand([second]);
  return groupHelp(second);
}

function shortHelp(): string {
  return INTRODUCTION + formatSections({ ...MAIN_COMMANDS, Examples: EXAMPLES }) + FURTHER_HELP;
}

function fullHelp(): string {
  const groups = Object.entries(COMMANDS_BY_HEADING).map(([heading, group]) => [heading, summaryRows(group)]);
  const sections = formatSections({
    ...Object.fromEntries(groups),
    "Commands of etcd's API 2, all of which ETCDCTL_API=2 selects": summaryRows(API_2.commands),
    'Global flags, which CONFETCTL_NAME or ETCDCTL_NAME in the environment also set': flagRows(GLOBAL_FLAGS),
  });
  return INTRODUCTION + sections;
}

function groupHelp(group: string): string {
  return `Usage: confetctl [flags] ${group} <command> [args…]

Commands:
${summaryLines(API_3, group)}
confetctl ${group} <command> --help describes a command.
`;
}

function unknownCommand(words: readonly string[]): Error {
  if (words[0] === 'downgrade') {
    return new ExitError(
      EXIT.badFeature,
      'downgrade is unsupported: to go back, install the previous version of confetd; for a cluster of etcd, use stock etcdctl',
    );
  }
  const feature = ETCDCTL_ONLY.get(words[0] ?? '');
  if (feature !== undefined) return onlyInEtcdctl(feature);
  const typed = JSON.stringify(words.join(' '));
  return new ConfetdError('usage', `unknown command ${typed} for "confetctl": ${hintForCommand(words)}`);
}

function hintForCommand(words: readonly string[]): string {
  const [first = '', second = ''] = words;
  // Natural guesses at a group for the commands that concern files and hosts.
  if (['render', 'fleet'].includes(first) && Object.hasOwn(COMMANDS, second))
    return `did you mean confetctl ${second}?`;
  if (first === 'undo') return 'did you mean rollback?';
  if (CONFETD_ONLY.includes(first)) return `did you mean confetd ${first}?`;
  const names = [...Object.keys(API_3.commands), ...Object.keys(API_2.commands)];
  const firstWords = names.map((name) => name.split(' ')[0] ?? name);
  const suggestion = closestMatch(words.join(' '), names) ?? closestMatch(first, firstWords);
  if (suggestion !== undefined && suggestion !== first) return `did you mean ${suggestion}?`;
  // Such as `list`, for `member list` and others.
  const inGroups = Object.keys(COMMANDS).filter((name) => name.endsWith(` ${first}`));
  if (inGroups.length > 0) return `did you mean one of ${inGroups.join(', ')}?`;
  return hasCommandOrGroup(API_3, first) ? `see confetctl ${first} --help` : 'see confetctl --help';
}
