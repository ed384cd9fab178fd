// Prints the daemon's explanations, and completes the commands in them, so that they work as printed for this user.

import { type Cause, hasPermissions, headingOf } from '../../../fleet/index.ts';
import { parseUnixUrl } from '../../../lib/index.ts';
import { shellQuote } from '../../../lib/text/index.ts';
import { commandLine, isForOwnHost, type Step } from '../../../proto/index.ts';
import { INDENT, wrap } from '../../output/layout.ts';
import type { Invocation } from './command.ts';
import { GLOBAL_FLAGS, type Globals } from './globals.ts';

/** How the user has reached the server whose answer is printed. */
export interface ConnectionContext {
  /** The flags that another command needs to reach the same server. */
  readonly flags: readonly string[];
  /** False if the server only answers for its files, so that a command for the keys has to go elsewhere. */
  readonly servesKeys: boolean;
  /** Set if the user has logged in, but not as root, and so may be denied a suggested command. */
  readonly isRestricted?: boolean;
  /** No rollback of these keys is suggested, because the user may not change them. */
  readonly deniedKeys?: ReadonlySet<string>;
}

/** Many files with the same problem can have a step each. */
const MAX_STEPS = 5;

export type ConnectionSettings = Pick<
  Globals,
  'endpoints' | 'cacert' | 'cert' | 'key' | 'user' | 'insecure-skip-tls-verify'
>;

/** The flags that repeat these settings, without the password and without what `env` already sets. Not quoted. */
export function connectionFlags(
  settings: ConnectionSettings,
  env: Invocation['deps']['env'] = {},
  defaultEndpoints = GLOBAL_FLAGS.endpoints.default.join(),
): readonly string[] {
  const { cacert, cert, key, user } = settings;
  const skipsVerify = settings['insecure-skip-tls-verify'] ? 'true' : '';
  const values = {
    endpoints: settings.endpoints.join(),
    cacert,
    cert,
    key,
    user,
    'insecure-skip-tls-verify': skipsVerify,
  };
  return Object.entries(values).flatMap(([name, value]) => {
    const variable = name.toUpperCase().replaceAll('-', '_');
    const fallback = name === 'endpoints' ? defaultEndpoints : '';
    if (value === '' || value === (env[`CONFETCTL_${variable}`] ?? env[`ETCDCTL_${variable}`] ?? fallback))
      return [];
    return `--${name}=${name === 'user' ? value.replace(/:.*/s, '') : value}`;
  });
}

/** The connection of a command that talks to the store. */
export function storeConnection({ globals, deps }: Pick<Invocation, 'globals' | 'deps'>): ConnectionContext {
  return { flags: connectionFlags(globals, deps.env), servesKeys: true, isRestricted: isRestricted(globals) };
}

/** Like {@link storeConnection}, for steps from the hosts' records, which also have the rollbacks of other teams. */
export async function connectionForSteps(
  store: Invocation,
  steps: readonly Step[],
): Promise<ConnectionContext> {
  const connection = storeConnection(store);
  const keys = steps.flatMap(({ command, operands = [] }) => (command === 'rollback' ? operands : []));
  if (!connection.isRestricted || keys.length === 0) return connection;
  const client = await store.client();
  const denied = await Promise.all(
    [...new Set(keys)].map(async (key) =>
      (await hasPermissions(client, { read: [], readwrite: [key] }).catch(() => true)) ? [] : key,
    ),
  );
  return { ...connection, deniedKeys: new Set(denied.flat()) };
}

/** The connection to one endpoint that is asked for its own files. A daemon's own socket never serves keys. */
export function daemonConnection(
  { globals, deps, endpointsGiven }: Invocation,
  endpoint: string,
  { servesKeys }: Pick<ConnectionContext, 'servesKeys'>,
): ConnectionContext {
  return {
    flags: connectionFlags({ ...globals, endpoints: endpointsGiven ? [endpoint] : [] }, deps.env, ''),
    servesKeys: servesKeys && parseUnixUrl(endpoint) === undefined,
    isRestricted: isRestricted(globals),
  };
}

function isRestricted({ user }: Globals): boolean {
  return !/^(root(:|$)|$)/.test(user);
}

/** A command line of confetctl for the same server, such as `confetctl forget lb1 --endpoints=10.0.0.5:2379`. */
export function suggest({ flags }: ConnectionContext, ...words: readonly string[]): string {
  const all = words.includes('--') ? [...flags, ...words] : [...words, ...flags];
  return ['confetctl', ...all.map(shellQuote)].join(' ');
}

export function forgetCommand(connection: ConnectionContext, hosts: readonly string[]): string {
  return suggest(
    connection,
    'forget',
    ...(hosts.some((name) => name.startsWith('-')) ? ['--'] : []),
    ...hosts,
  );
}

/** The command of a step; undefined if it has none. */
function commandOf(step: Step, { flags, servesKeys }: ConnectionContext): string | undefined {
  if (servesKeys || isForOwnHost(step)) return commandLine(step, flags);
  // The daemon knows where its store is. The user's own credentials take precedence over its proposals.
  const all = [...(step.storeFlags ?? []), ...flags.filter((flag) => !flag.startsWith('--endpoints='))];
  return commandLine(step, [...new Map(all.map((flag) => [flag.split('=')[0], flag])).values()]);
}

/** Says who may run the command of a step, if the permission to change the keys in question may not be enough. */
function textOf(step: Step, { isRestricted }: ConnectionContext): string {
  if (!isRestricted || !step.command || step.command === 'rollback') return step.text;
  const who = isForOwnHost(step) ? 'who may write all keys of the file or hook' : 'whose role allows it';
  return `${step.text} (as root, or a user ${who})`;
}

/** Each command has a line of its own, which isn't wrapped, so that it can be copied. */
export function stepLines(all: readonly Step[], connection: ConnectionContext, indent = INDENT): string[] {
  const steps = all.filter(
    ({ command, operands }) =>
      command !== 'rollback' || !operands?.some((key) => connection.deniedKeys?.has(key)),
  );
  const lines = steps
    .slice(0, MAX_STEPS)
    .flatMap((step) => adviceLines(textOf(step, connection), commandOf(step, connection), indent));
  return steps.length > MAX_STEPS
    ? [...lines, `${indent}Further steps of the same kind aren't shown.`]
    : lines;
}

/** One cause on any number of hosts: what it affects, what has happened, what to do, and what it holds back. */
export function causeLines(cause: Cause, connection: ConnectionContext): string[] {
  const [{ reason }] = cause.occurrences;
  return [
    headingOf(cause),
    ...wrap(reason.message, INDENT),
    ...stepLines(cause.steps, connection),
    ...cause.consequences.flatMap((held) => {
      const [{ reason }] = held.occurrences;
      return wrap(`As a result, ${headingOf(held)}: ${reason.summary || reason.message}`, INDENT);
    }),
  ];
}

/** One step. Its command has a line of its own, which is never wrapped. */
export function adviceLines(text: string, command: string | undefined, indent = INDENT): readonly string[] {
  return command === undefined
    ? wrap(`${text}.`, indent)
    : [...wrap(`${text}:`, indent), `${indent}  ${command}`];
}
