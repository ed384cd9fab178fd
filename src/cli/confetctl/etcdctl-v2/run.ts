import { flag, flagLines, parseFlags, resolveSettings } from '../../../lib/flags/index.ts';
import {
  commandUsage,
  findCommand,
  hasCommandOrGroup,
  parseCommand,
  summaryLines,
} from '../../command-set.ts';
import { ExitError, failure } from '../../exit-error.ts';
import { srvConflicts } from '../../srv-discovery.ts';
import { versionText } from '../../version.ts';
import { protectPasswords } from '../invocation/credentials.ts';
import type { CliDeps } from '../invocation/deps.ts';
import { V2Invocation } from './command.ts';
import { EXIT, RequestError } from './errors.ts';
import { GLOBAL_FLAGS } from './globals.ts';
import { API_2 } from './registry.ts';

/** Not a global flag, because ETCDCTL_VERSION in the environment often holds the version that an image installs. */
const VERSION_FLAG = {
  version: flag.boolean('show the versions of this program and of its API', { short: 'v' }),
};

/** Runs a command line of etcd's API 2 and resolves with etcdctl's exit code. */
export async function runApi2(argv: readonly string[], deps: CliDeps): Promise<number> {
  const { name, words, rest } = findCommand(API_2, argv);
  try {
    if (name === undefined) await deps.stdout(await help(words, rest, deps));
    else await run(name, rest, deps);
    return EXIT.ok;
  } catch (error) {
    const exitError = error instanceof RequestError ? requestExitError(error, name) : error;
    if (!(exitError instanceof ExitError)) throw exitError;
    // etcdctl prefixes only some of its messages with `Error:`, so any prefix is part of the message.
    if (exitError.message !== '') await deps.stderr(`${exitError.message}\n`);
    return exitError.exitCode;
  }
}

/** As in etcdctl, subcommands such as `member list` print a request's error without a prefix and exit with 1. */
function requestExitError(error: RequestError, name = ''): ExitError {
  return name.includes(' ') ? failure(error.message) : error.toExitError(EXIT.serverError);
}

async function run(name: string, argv: readonly string[], deps: CliDeps): Promise<void> {
  const command = await API_2.commands[name]?.load();
  if (command === undefined) return;
  const given = await parseCommand(API_2, name, command, argv, deps);
  if (given === undefined) return;
  const settings = resolveSettings(GLOBAL_FLAGS, given, {
    env: deps.env,
    envPrefixes: ['CONFETCTL_', 'ETCDCTL_'],
  });
  protectPasswords(settings, deps);
  const { values: globals, conflicts } = settings;
  // No warnings about unknown variables: the environment may be set up for API 3.
  for (const warning of [...given.warnings, ...conflicts, ...srvConflicts(settings)])
    await deps.stderr(`warning: ${warning}\n`);
  const invocation = new V2Invocation(given.rest, globals, deps);
  try {
    await command.start(invocation, given);
  } catch (error) {
    if (mayBeOutage(error)) await (await import('./majority.ts')).reportLostMajority(invocation);
    throw error;
  }
}

/** False for errors such as a missing key, which scripts meet too often to pay for another connection. */
function mayBeOutage(error: unknown): boolean {
  if (error instanceof RequestError) return error.info.concernsKey !== true;
  return error instanceof ExitError && error.exitCode === EXIT.unhealthy;
}

/** Returns the output for a command line without a command: the help, the version, or the commands of a group. */
async function help(
  words: readonly string[],
  argv: readonly string[],
  { program }: CliDeps,
): Promise<string> {
  const [topic, unknown] = words[0] === 'help' ? words.slice(1) : words;
  if (topic === undefined) {
    const flags = { ...GLOBAL_FLAGS, ...VERSION_FLAG };
    if (parseFlags(flags, argv).given.has('version')) return versionText(program, '2');
    return `Usage: confetctl [flags] <command> [args…]\n\nCommands:\n${summaryLines(API_2)}\nGlobal flags:\n${flagLines(flags)}`;
  }
  const command = Object.hasOwn(API_2.commands, topic) ? await API_2.commands[topic]?.load() : undefined;
  if (command !== undefined) return commandUsage(API_2, topic, command, argv);
  if (unknown === undefined && hasCommandOrGroup(API_2, topic))
    return `Usage: confetctl [flags] ${topic} <command> [args…]\n\nCommands:\n${summaryLines(API_2, topic)}`;
  throw new ExitError(EXIT.unknownCommand, `No help topic for '${unknown ?? topic}'`);
}
