import { flag, flagLines, parseFlags, resolveSettings } from '../../lib/flags/index.js';
import { commandUsage, findCommand, parseCommand, summaryLines } from '../command-set.js';
import type { Ports } from '../confetctl/ports.js';
import { ExitError, failure } from '../exit-error.js';
import { versionText } from '../version.js';
import { Invocation } from './command.js';
import { EXIT, RequestError } from './errors.js';
import { GLOBAL_FLAGS } from './globals.js';
import { API_2 } from './registry.js';

/** Not a global flag, because ETCDCTL_VERSION in the environment often holds the version that an image installs. */
const VERSION_FLAG = {
  version: flag.boolean('print the version', { short: 'v' }),
};

/** Runs a command line of etcd's API 2 and resolves with etcdctl's exit code. */
export async function runApi2(argv: readonly string[], ports: Ports): Promise<number> {
  const { name, words, rest } = findCommand(API_2, argv);
  try {
    if (name === undefined) await ports.stdout(await help(words, rest, ports));
    else await run(name, rest, ports);
    return EXIT.ok;
  } catch (error) {
    const ending = error instanceof RequestError ? exitOf(error, name) : error;
    if (!(ending instanceof ExitError)) throw ending;
    // etcdctl prefixes only some of its messages with `Error:`, so they are complete.
    if (ending.message !== '') await ports.stderr(`${ending.message}\n`);
    return ending.exitCode;
  }
}

/** The commands of groups, such as `member list`, print the errors of requests as they are, and end with 1. */
function exitOf(error: RequestError, name = ''): ExitError {
  return name.includes(' ') ? failure(error.message) : error.exit(EXIT.serverError);
}

async function run(name: string, argv: readonly string[], ports: Ports): Promise<void> {
  const command = await API_2.commands[name]?.load();
  if (command === undefined) return;
  const given = await parseCommand(API_2, name, command, argv, ports);
  if (given === undefined) return;
  // No warnings about unknown variables: the environment may be set up for API 3.
  const { values: globals } = resolveSettings(GLOBAL_FLAGS, given, {
    env: ports.env,
    envPrefixes: ['CONFETCTL_', 'ETCDCTL_'],
  });
  await command.start(new Invocation(given.rest, globals, ports), given);
}

/** The text for a command line without a command: help, the version, or the group `member`. */
async function help(words: readonly string[], argv: readonly string[], { program }: Ports): Promise<string> {
  const [topic, unknown] = words[0] === 'help' ? words.slice(1) : words;
  if (topic === undefined) {
    const flags = { ...GLOBAL_FLAGS, ...VERSION_FLAG };
    if (parseFlags(flags, argv).given.has('version')) return versionText(program, '2');
    return `Usage: confetctl [flags] <command> [args…]\n\nCommands:\n${summaryLines(API_2)}\nGlobal flags:\n${flagLines(flags)}`;
  }
  const command = Object.hasOwn(API_2.commands, topic) ? await API_2.commands[topic]?.load() : undefined;
  if (command !== undefined) return commandUsage(API_2, topic, command);
  if (unknown === undefined && topic === 'member') return memberUsage(program);
  throw new ExitError(3, `No help topic for '${unknown ?? topic}'`);
}

/** The help of the group `member`, in etcdctl's layout. */
function memberUsage(program: string): string {
  return [
    `NAME:\n   ${program} member - member add, remove and list subcommands\n\n`,
    `USAGE:\n   ${program} member command [command options] [arguments...]\n\n`,
    `COMMANDS:\n${summaryLines(API_2, 'member').replaceAll('  member ', '   ')}\n`,
    'OPTIONS:\n   --help, -h  show help\n   \n',
  ].join('');
}
