import { type FlagSet, type GivenFlags, parseFlags, resolveSettings } from '../../lib/flags/index.ts';
import { attempt, ETCD_V2_UNAUTHORIZED, etcdMessage, messageOf } from '../../lib/index.ts';
import { printable } from '../../lib/text/index.ts';
import { findCommand, hasCommandOrGroup, leadingWords, parseCommand } from '../command-set.ts';
import { EXIT, exitCodeOf, failure, NoRendererError, onlyInEtcdctl } from '../exit-error.ts';
import { srvConflicts } from '../srv-discovery.ts';
import { API_2 } from './etcdctl-v2/registry.ts';
import { Invocation } from './invocation/command.ts';
import { protectPasswords } from './invocation/credentials.ts';
import type { CliDeps } from './invocation/deps.ts';
import { GLOBAL_FLAGS, resolveEndpoints } from './invocation/globals.ts';
import { API_3, COMMANDS, DAEMON_COMMANDS } from './registry.ts';

/** Environment variables that etcdctl or a command reads and that don't correspond to a global flag. */
const KNOWN_VARIABLES = [
  'CONFETCTL_API',
  'ETCDCTL_API',
  'ETCDCTL_WATCH_KEY',
  'ETCDCTL_WATCH_RANGE_END',
  'CONFETCTL_WATCH_KEY',
  'CONFETCTL_WATCH_RANGE_END',
];

/** Runs a command line and resolves with the exit code that etcdctl would have. Never rejects. */
export async function runConfetctl(argv: readonly string[], rawDeps: CliDeps): Promise<number> {
  const deps = withPrintableMessages({ ...rawDeps, stderr: withLoginAdvice((text) => rawDeps.stderr(text)) });
  try {
    if (isForApi2(argv, deps.env) || (await hasFlagOfApi2(argv)))
      return await (await import('./etcdctl-v2/run.ts')).runApi2(argv, deps);
    await run(argv, deps);
    return EXIT.ok;
  } catch (error) {
    const message = messageOf(error);
    if (message !== '') await deps.stderr(`Error: ${message}\n`);
    return exitCodeOf(error);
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

/** The text by which each of etcd's APIs asks for a login, and how to give one to the commands of that API. */
const LOGIN_ADVICE = [
  [
    etcdMessage('userEmpty'),
    'The store requires a login: pass --user NAME, or set ETCDCTL_USER=NAME:PASSWORD.',
  ],
  [
    ETCD_V2_UNAUTHORIZED,
    'The store requires a user who may do this: with API 2, pass --username NAME, or set ETCDCTL_USERNAME=NAME:PASSWORD.',
  ],
] as const;

/**
 * Adds a line that says how to log in, after the first message that quotes etcd's demand for a login. The stream is
 * wrapped because that text arrives in many ways: as an error, in a warning, for each endpoint, or as the end of a watch.
 */
function withLoginAdvice(stderr: CliDeps['stderr']): CliDeps['stderr'] {
  let hasAdvised = false;
  return (text) => {
    const advice = hasAdvised ? undefined : LOGIN_ADVICE.find(([demand]) => text.includes(demand))?.[1];
    hasAdvised ||= advice !== undefined;
    return stderr(advice === undefined ? text : `${text}${advice}\n`);
  };
}

/** ETCDCTL_API=2 selects etcd's API 2 for the commands that both APIs have, such as `get`. */
function isForApi2(argv: readonly string[], env: CliDeps['env']): boolean {
  const [first] = leadingWords(argv, { ...API_3.flags, ...API_2.flags });
  const isSelected = (env.CONFETCTL_API ?? env.ETCDCTL_API) === '2';
  if (first === undefined || (isSelected && hasCommandOrGroup(API_2, first.text))) return isSelected;
  return !hasCommandOrGroup(API_3, first.text) && (isSelected || hasCommandOrGroup(API_2, first.text));
}

/** Whether a command that both APIs have has a flag that only API 2 has, and none that API 2 would refuse. */
async function hasFlagOfApi2(argv: readonly string[]): Promise<boolean> {
  const { name = '', rest } = findCommand(API_2, argv);
  const api3 = await COMMANDS[name]?.load();
  if (api3 === undefined || accepts({ ...API_3.flags, ...api3.flags }, rest)) return false;
  const api2 = await API_2.commands[name]?.load();
  return accepts({ ...API_2.flags, ...api2?.flags }, rest);
}

function accepts(flags: FlagSet, argv: readonly string[]): boolean {
  return attempt(() => parseFlags(flags, argv, { interspersed: true })) !== undefined;
}

async function run(argv: readonly string[], deps: CliDeps): Promise<void> {
  // The scripts of `completion` run this hidden command.
  if (argv[0] === '__complete') {
    const { complete } = await import('../completion.ts');
    return deps.stdout(await complete(API_3, argv.slice(1)));
  }
  const { name, words, rest } = findCommand(API_3, argv);
  const command = name === undefined ? undefined : await COMMANDS[name]?.load();
  if (name === undefined || command === undefined) {
    const { help } = await import('./help.ts');
    return deps.stdout(await help(words, rest, deps.program));
  }
  const given = await parseCommand(API_3, name, command, rest, deps);
  if (given === undefined) return;
  const settings = resolveSettings(GLOBAL_FLAGS, given, {
    env: deps.env,
    envPrefixes: ['CONFETCTL_', 'ETCDCTL_'],
    knownVariables: KNOWN_VARIABLES,
  });
  protectPasswords(settings, deps);
  const { values: globals, conflicts, warnings } = settings;
  for (const warning of [...given.warnings, ...conflicts, ...srvConflicts(settings), ...warnings])
    await deps.stderr(`warning: ${warning}\n`);
  // Checked before the command runs, so that it doesn't change a key and then fail to print the response.
  if (globals['write-out'] === 'protobuf') throw onlyInEtcdctl('`-w protobuf`');
  const resolved = { ...globals, endpoints: await resolveEndpoints(globals, deps) };
  const endpointsGiven = settings.origins.endpoints !== 'default' || globals['discovery-srv'] !== '';
  const local = asksDaemonDirectly(name, given) ? await import('./local-daemon.ts') : undefined;
  const text = local?.commandText(name, command.flags, given) ?? '';
  const isStrict = given.given.get('strict') === true;
  const findEndpoints = async () => {
    if (endpointsGiven) return resolved.endpoints;
    if (local !== undefined) return await local.localEndpoints(text, resolved, deps, isStrict);
    if (!isStrict) return resolved.endpoints;
    return await (await import('./local-daemon.ts')).defaultEndpoints(resolved, deps, isStrict);
  };
  const found = await findEndpoints();
  const invocation = new Invocation(
    given.rest,
    given.restBeforeDashes,
    found instanceof Error ? resolved : { ...resolved, endpoints: found },
    deps,
    { given: endpointsGiven, ...(found instanceof Error && { error: found }) },
  );
  try {
    await command.start(invocation, given);
  } catch (error) {
    if (local !== undefined && error instanceof NoRendererError)
      throw failure(`${error.message}\n${local.localAdvice(await deps.localSockets(), text)}`);
    if (!invocation.hasClients) throw error;
    throw await (await import('./invocation/majority.ts')).explainFailure(invocation, error);
  } finally {
    invocation.close();
  }
}

/** With --hosts, a command goes through the store, which a daemon's socket doesn't serve. */
function asksDaemonDirectly(name: string, { given }: GivenFlags): boolean {
  return Object.hasOwn(DAEMON_COMMANDS, name) && !given.get('hosts');
}
