// Finds the daemon that confetctl talks to if the user has given no endpoints.

import type { FlagSet, GivenFlags } from '../../lib/flags/index.ts';
import { isRemoteEtcdError } from '../../lib/index.ts';
import { sleep } from '../../lib/io/index.ts';
import type { LocalSocket } from '../../lib/local-socket/index.ts';
import { shellQuote } from '../../lib/text/index.ts';
import { failure } from '../exit-error.ts';
import { Invocation } from './invocation/command.ts';
import type { CliDeps } from './invocation/deps.ts';
import { DEFAULT_ADDRESS, type Globals } from './invocation/globals.ts';

const POLL_INTERVAL_MS = 100;

/**
 * Returns the socket of this host's daemon, or else the default endpoint. As with any endpoint, a daemon has
 * --dial-timeout to appear. Returns an error if there is no daemon, or more than one. `command` is for its advice.
 */
export async function localEndpoints(
  command: string,
  globals: Globals,
  deps: CliDeps,
  isStrict: boolean,
): Promise<readonly string[] | Error> {
  const { clock } = deps;
  const timeoutMs = globals['dial-timeout'];
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (;;) {
    const sockets = await deps.localSockets();
    const usable = sockets.filter(isUsable);
    if (usable.length > 1)
      return failure(
        `${usable.length} daemons run on this host. Choose one:\n${commandList(usable, command)}`,
      );
    if (usable.length === 1) {
      const endpoints = usable.map(endpointOf);
      if (await needsCertificateUser({ ...globals, endpoints }, deps))
        return await defaultEndpoints(globals, deps, isStrict);
      const denied = sockets.filter(({ isTrusted, isDenied }) => isTrusted && isDenied);
      if (denied.length > 0)
        await deps.stderr(
          `warning: asking the daemon at ${endpoints.join()}. This host has another, whose socket this account may not use:\n${commandList(denied, command)}\n`,
        );
      return endpoints;
    }
    if (await deps.isListening(DEFAULT_ADDRESS, timeoutMs))
      return await defaultEndpoints(globals, deps, isStrict);
    if (clock.monotonicMs() >= deadlineMs)
      return failure(
        `can't connect: found no daemon's socket to use, and nothing listens on ${globals.endpoints.join()}\n${localAdvice(sockets, command)}`,
      );
    await sleep(clock, POLL_INTERVAL_MS);
  }
}

/** Any account can take the default port while it is free. A foreign one causes a warning, or an error with --strict. */
export async function defaultEndpoints(
  { endpoints }: Globals,
  deps: CliDeps,
  isStrict: boolean,
): Promise<readonly string[] | Error> {
  const owner = await deps.foreignPortOwner(DEFAULT_ADDRESS.port);
  if (owner === undefined) return endpoints;
  const message = `${endpoints.join()} belongs to ${owner}, and may not be this host's confetd: if you trust that account, add --endpoints=${endpoints.join()}`;
  if (isStrict) return failure(message);
  await deps.stderr(`warning: ${message}\n`);
  return endpoints;
}

/** Says how to run a command on the daemons of this host. */
export function localAdvice(sockets: readonly LocalSocket[], command: string): string {
  const usable = sockets.filter(isUsable);
  if (usable.length > 0) return `To ask the daemon of this host:\n${commandList(usable, command)}`;
  if (sockets.length > 0)
    return `Other accounts have daemons on this host. To ask one whose account you trust:\n${commandList(sockets, command)}`;
  return 'Start confetd, or run this command on the host that renders the files. If confetd is already rendering files here, look for a warning about its socket in its log.';
}

/** The command as shell text, with its own flags, the output format and the user, but without a password. */
export function commandText(name: string, flags: FlagSet, { given, rest }: GivenFlags): string {
  const options = [...given].flatMap(([flag, value]) => {
    if (flag === 'user') return `--user=${String(value).split(':')[0]}`;
    if (flags[flag] === undefined && flag !== 'write-out') return [];
    if (flags[flag]?.kind === 'duration') return `--${flag}=${Number(value) / 1000}s`;
    return value === true ? `--${flag}` : `--${flag}=${String(value)}`;
  });
  const dashes = rest.some((word) => word.startsWith('-')) ? ['--'] : [];
  return [name, ...[...options, ...dashes, ...rest].map(shellQuote)].join(' ');
}

/** Whether the daemon requires a user, and only the client certificate names one. The socket has no TLS to present it. */
async function needsCertificateUser(globals: Globals, deps: CliDeps): Promise<boolean> {
  if (globals.cert === '' || globals.user !== '') return false;
  const probe = new Invocation([], undefined, globals, deps);
  try {
    await (await probe.client()).renderStatus({ brief: true });
    return false;
  } catch (error) {
    return isRemoteEtcdError(error, 'userEmpty');
  } finally {
    probe.close();
  }
}

function isUsable({ isTrusted, isDenied }: LocalSocket): boolean {
  return isTrusted && !isDenied;
}

function endpointOf({ path }: LocalSocket): string {
  return `unix://${path}`;
}

function commandList(sockets: readonly LocalSocket[], command: string): string {
  const entry = (socket: LocalSocket): string =>
    `  ${socket.isDenied ? 'sudo ' : ''}confetctl --endpoints ${shellQuote(endpointOf(socket))} ${command}`;
  const owners = sockets.map((socket) => socket.owner());
  return sockets
    .map((socket, index) =>
      owners[index] === owners[index - 1] ? entry(socket) : `  # run by ${owners[index]}\n${entry(socket)}`,
    )
    .join('\n');
}
