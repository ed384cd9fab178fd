import { flagLines, parseFlags, resolveSettings } from '../../lib/flags/index.js';
import { ConfetdError, isRemoteEtcdError, messageOf } from '../../lib/index.js';
import { closestMatch, printable } from '../../lib/text/index.js';
import {
  type CommandSet,
  commandUsage,
  findCommand,
  hasCommandOrGroup,
  leadingWords,
  parseCommand,
  summaryLines,
} from '../command-set.js';
import { API_2 } from '../etcdctl-v2/registry.js';
import { EXIT, ExitError } from '../exit-error.js';
import { Invocation } from './command.js';
import type { CliDeps } from './deps.js';
import { GLOBAL_FLAGS, resolveEndpoints } from './globals.js';
import { COMMANDS } from './registry.js';

const API_3 = { flags: GLOBAL_FLAGS, commands: COMMANDS } satisfies CommandSet;

/** Hidden command that the scripts of `completion` run, with the words up to the cursor. */
const COMPLETE = '__complete';

/** Environment variables that etcdctl or a command reads and that don't correspond to a global flag. */
const KNOWN_VARIABLES = [
  'CONFETCTL_API',
  'ETCDCTL_API',
  'ETCDCTL_WATCH_KEY',
  'ETCDCTL_WATCH_RANGE_END',
  'CONFETCTL_WATCH_KEY',
  'CONFETCTL_WATCH_RANGE_END',
];

/** The commands of etcdctl that confetctl doesn't have, by their first word. */
const ETCDCTL_ONLY = new Map([
  ['check', '`check perf` or `check datascale`'],
  ['make-mirror', '`make-mirror`'],
]);

/** Runs a command line and resolves with the exit code that etcdctl would have. Never rejects. */
export async function runConfetctl(argv: readonly string[], rawDeps: CliDeps): Promise<number> {
  const deps = withPrintableMessages(rawDeps);
  try {
    if (isForApi2(argv, deps.env)) return await (await import('../etcdctl-v2/run.js')).runApi2(argv, deps);
    await run(argv, deps);
    return EXIT.ok;
  } catch (error) {
    const message = messageOf(error);
    if (message !== '') await deps.stderr(`Error: ${message}\n`);
    if (error instanceof ExitError) return error.exitCode;
    // etcdctl logs in when it connects, so a wrong password counts as a connection failure.
    return isRemoteEtcdError(error, 'authFailed') ? EXIT.badConnection : EXIT.error;
  }
}

/**
 * Wraps the output so that control characters in messages are replaced. Commands get only the wrapped streams, so none
 * can forget that.
 */
function withPrintableMessages(deps: CliDeps): CliDeps {
  return {
    ...deps,
    stdout: (output) => deps.stdout(typeof output === 'string' ? printable(output) : output),
    stderr: (text) => deps.stderr(printable(text)),
  };
}

/** ETCDCTL_API=2 selects etcd's API 2 for the commands that both APIs have, such as `get`. */
function isForApi2(argv: readonly string[], env: CliDeps['env']): boolean {
  const [first] = leadingWords(argv, { ...API_3.flags, ...API_2.flags });
  const isSelected = (env.CONFETCTL_API ?? env.ETCDCTL_API) === '2';
  if (first === undefined || (isSelected && hasCommandOrGroup(API_2, first.text))) return isSelected;
  return !hasCommandOrGroup(API_3, first.text) && (isSelected || hasCommandOrGroup(API_2, first.text));
}

async function run(argv: readonly string[], deps: CliDeps): Promise<void> {
  if (argv[0] === COMPLETE) {
    const { complete } = await import('./completion.js');
    return deps.stdout(await complete(API_3, argv.slice(1)));
  }
  const { name, words, rest } = findCommand(API_3, argv);
  const command = name === undefined ? undefined : await COMMANDS[name]?.load();
  if (name === undefined || command === undefined) return deps.stdout(await help(words, rest, deps));
  const given = await parseCommand(API_3, name, command, rest, deps);
  if (given === undefined) return;
  const { values: globals, warnings } = resolveSettings(GLOBAL_FLAGS, given, {
    env: deps.env,
    envPrefixes: ['CONFETCTL_', 'ETCDCTL_'],
    knownVariables: KNOWN_VARIABLES,
  });
  for (const warning of warnings) await deps.stderr(`warning: ${warning}\n`);
  // Checked before the command runs, so that it doesn't change a key and then fail to print the response.
  if (globals['write-out'] === 'protobuf') throw onlyInEtcdctl('`-w protobuf`');
  const endpoints = await resolveEndpoints(globals, deps.dns);
  const invocation = new Invocation(given.rest, given.restBeforeDashes, { ...globals, endpoints }, deps);
  try {
    await command.start(invocation, given);
  } finally {
    invocation.close();
  }
}

/** Returns the help for `confetctl`, `confetctl help` or a group such as `confetctl lease`. Fails for unknown commands. */
async function help(words: readonly string[], argv: readonly string[], deps: CliDeps): Promise<string> {
  const [first, second] = words;
  if (first === undefined) {
    try {
      parseFlags(GLOBAL_FLAGS, argv, { interspersed: true });
    } catch (error) {
      await deps.stderr(usage(undefined));
      throw error;
    }
  } else if (first !== 'help') {
    if (second !== undefined || !hasCommandOrGroup(API_3, first)) throw unknownCommand(words);
    return usage(first);
  }
  if (second === undefined) return usage(undefined);
  const topic = argv.filter((word) => !word.startsWith('-')).slice(1);
  const name =
    [topic.slice(0, 2).join(' '), second].find((candidate) => Object.hasOwn(COMMANDS, candidate)) ?? '';
  const command = await COMMANDS[name]?.load();
  if (command !== undefined) return commandUsage(API_3, name, command);
  if (!hasCommandOrGroup(API_3, second)) throw unknownCommand([second]);
  return usage(second);
}

function onlyInEtcdctl(feature: string): ExitError {
  return new ExitError(
    EXIT.badFeature,
    `confetctl has no ${feature}: use stock etcdctl, which works with confetd`,
  );
}

function unknownCommand(words: readonly string[]): Error {
  const feature = ETCDCTL_ONLY.get(words[0] ?? '');
  if (feature !== undefined) return onlyInEtcdctl(feature);
  const names = [...Object.keys(API_3.commands), ...Object.keys(API_2.commands)];
  const firstWords = names.map((name) => name.split(' ')[0] ?? name);
  const typed = words.join(' ');
  const suggestion = closestMatch(typed, names) ?? closestMatch(words[0] ?? '', firstWords);
  const hint =
    suggestion === undefined || suggestion === words[0]
      ? 'see confetctl --help'
      : `did you mean ${suggestion}?`;
  return new ConfetdError('usage', `unknown command ${JSON.stringify(typed)} for "confetctl": ${hint}`);
}

function usage(group: string | undefined): string {
  return [
    `Usage: confetctl [flags] ${group === undefined ? '' : `${group} `}<command> [args…]\n\n`,
    `Commands:\n${summaryLines(API_3, group)}`,
    group === undefined
      ? `\nCommands of etcd's API 2, all of which ETCDCTL_API=2 selects:\n${summaryLines(API_2)}`
      : '',
    `\nGlobal flags:\n${flagLines(GLOBAL_FLAGS)}`,
  ].join('');
}
