// HAProxy silently prefers much of a server's saved state to its configuration: the ports, TLS, the address of a host name,
// the addresses of checks, and "down". These functions keep a state from undoing a change.
import { isIP, SocketAddress } from 'node:net';
import { argumentOf } from '../../../../lib/syntax/index.ts';
import { SERVER_KEYWORDS } from '../configuration/allowlist.ts';
import type { DeclaredServer } from '../configuration/declared-servers.ts';
import { FORCED_DRAIN, FORCED_MAINTENANCE, type RunningServer } from './command-socket.ts';

/** The bit of srv_admin_state for `disabled` in the configuration. */
const CONFIGURED_MAINTENANCE = 0x04;

/** A line of a state file, by the names of its columns. */
export type StateRow = Readonly<Record<string, string | undefined>>;

/** Whether a server runs as it is declared, as far as HAProxy shows that. An edit or a command may have changed it. */
export function runsAsDeclared(server: DeclaredServer, state: RunningServer, row: StateRow): boolean {
  if (wasDisabled(row) && state.disabled && !isSet(server, 'disabled', 'enabled')) return false;
  return !hasOtherHost(server, state) && outdatedSettings(server, state).length === 0;
}

/**
 * Returns the line for a server that keeps its state, without two things that HAProxy shows but warns about when it loads
 * them. With `zero-warning`, that would fail the reload.
 *
 * - The address of the health check, which HAProxy 3.4.7 calls invalid. With "-", it takes that of the configuration.
 * - The address and port of an agent, if the server has none. HAProxy shows those of the health check there.
 */
export function lineOfUnchangedServer(row: StateRow): string {
  const omitted: StateRow = {
    srv_check_addr: '-',
    ...(row.srv_agent_state === '0' && { srv_agent_addr: '-', srv_agent_port: '0' }),
  };
  return Object.entries(row)
    .map(([column, value]) => omitted[column] ?? value)
    .join(' ');
}

/**
 * Returns the line for a server that is to start like a new one: none, unless an operator has taken the server out of
 * service. It then has only the columns that HAProxy requires, with the values of a server that is up and not yet checked.
 */
export function lineOfNewServer(
  server: DeclaredServer,
  state: RunningServer,
  row: StateRow,
): string | undefined {
  const isInMaintenance = state.disabled && !wasDisabled(row);
  if (!isInMaintenance && !state.isDrained) return undefined;
  const names = `${state.backendId} ${state.backend} ${state.id} ${state.name}`;
  const adminState = isInMaintenance ? FORCED_MAINTENANCE : FORCED_DRAIN;
  // HAProxy always takes this column for the port, or for the offset in `:+N`.
  const port = /\$|:-/.test(server.endpoint) ? state.port : (/:\+?(\d+)$/.exec(server.endpoint)?.[1] ?? 0);
  // With "-", and with two equal weights, HAProxy takes the values of the configuration.
  return `${names} - 2 ${adminState} 1 1 0 1 0 0 0 0 0 0 - ${port} -`;
}

/**
 * Whether a server that is loaded with this state gets the address of its previous host for its new host name.
 * HAProxy 2.6.12 gives it that address without a warning, although the state records the previous name.
 */
export function inheritsAddress(server: DeclaredServer, saved: RunningServer): boolean {
  const usesLast = (argumentOf(server.words, 'init-addr') ?? 'last').startsWith('last');
  return usesLast && saved.address !== '-' && isIP(hostOf(server) ?? '') === 0 && hasOtherHost(server, saved);
}

/** The arguments of the `set server` commands that bring a server with this state to its configuration. */
export function outdatedSettings(server: DeclaredServer, running: RunningServer): readonly string[] {
  const { words } = server;
  if (server.isSlot) return [];
  const port = portOf(server);
  const checkPort = numberOf(argumentOf(words, 'port'));
  const found: string[] = [];
  if (port !== undefined && port !== running.port) found.push(`addr ${running.address} port ${port}`);
  if (checkPort !== undefined && checkPort !== running.checkPort) found.push(`check-port ${checkPort}`);
  // `addr` can set the check's port too.
  if (!mayHave(server, 'port') && !mayHave(server, 'addr') && running.checkPort !== 0)
    found.push('check-port 0');
  // QUIC implies TLS.
  const usesSsl = isSet(server, 'ssl', 'no-ssl') || server.endpoint.startsWith('quic');
  if (running.usesSsl === !usesSsl && !words.some((word) => word.includes('$')))
    found.push(`ssl ${usesSsl ? 'on' : 'off'}`);
  const isMonitored =
    (running.isChecked && mayHave(server, 'check')) ||
    words.includes('track') ||
    words.includes('agent-check');
  if (running.isStopped && !isMonitored && !words.includes('disabled')) found.push('health up');
  return found;
}

function wasDisabled(row: StateRow): boolean {
  return (Number(row.srv_admin_state) & CONFIGURED_MAINTENANCE) !== 0;
}

function hasOtherHost(server: DeclaredServer, { address, hostName }: RunningServer): boolean {
  const host = hostOf(server);
  if (host === undefined || server.isSlot) return false;
  return isIP(host) === 0 ? host.toLowerCase() !== hostName.toLowerCase() : isOtherAddress(host, address);
}

/** False unless both are IP addresses. */
function isOtherAddress(address: string, saved: string): boolean {
  if (address === saved || isIP(address) === 0 || isIP(saved) === 0) return false;
  return isIP(address) === 4 || new SocketAddress({ address, family: 'ipv6' }).address !== saved;
}

/** Undefined for a Unix socket, an SRV record or a variable. */
function hostOf({ endpoint }: DeclaredServer): string | undefined {
  const host = endpoint.replace(/^(?:ipv|tcp)[46]?@|:[+-]?\d*$|[[\]]/g, '');
  return isIP(host) !== 0 || /^[a-z\d][\w.-]*$/i.test(host) ? host : undefined;
}

function portOf({ endpoint }: DeclaredServer): number | undefined {
  return numberOf(/:(\d+)$/.exec(endpoint)?.[1]);
}

function numberOf(word = ''): number | undefined {
  return /^\d+$/.test(word) ? Number(word) : undefined;
}

/** A variable can stand for any keyword. */
function mayHave({ words }: DeclaredServer, keyword: string): boolean {
  return words.some((word) => word === keyword || word.includes('$'));
}

export function isSet({ words }: DeclaredServer, keyword: string, opposite: string): boolean {
  const keywords = words.filter((_, at) => SERVER_KEYWORDS.get(words[at - 1] ?? '') !== 1);
  return keywords.lastIndexOf(keyword) > keywords.lastIndexOf(opposite);
}
