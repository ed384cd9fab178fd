// HAProxy silently prefers much of a server's saved state to its configuration: the ports, the address of a host name,
// the addresses of checks, and "down". These functions find the states that would thus undo a change.
import { isIP, SocketAddress } from 'node:net';
import type { DeclaredServer } from '../configuration/declared-servers.js';
import { argumentOf } from '../configuration/tokenizer.js';
import type { RunningServer } from './command-socket.js';

/** A line of a state file, by the names of its columns. */
export type StateRow = Readonly<Record<string, string | undefined>>;

/** The bit of srv_admin_state for `disabled` in the configuration. */
const CONFIGURED_MAINTENANCE = 0x04;

/**
 * Returns the row to save for a server: the same object unless the configuration has changed the server. A changed server
 * gets no row, and so starts like a new one, unless an operator has taken it out of service.
 */
export function rowToSave(server: DeclaredServer, state: RunningServer, row: StateRow): StateRow | undefined {
  const wasDisabled = (Number(row.srv_admin_state) & CONFIGURED_MAINTENANCE) !== 0;
  if (wasDisabled && state.disabled && !isSet(server, 'disabled', 'enabled')) return undefined;
  if (
    !hasOtherHost(server, state) &&
    !hasOtherChecks(server, row) &&
    outdatedSettings(server, state).length === 0
  )
    return row;
  if (!state.disabled && !state.isDrained) return undefined;
  // With "-" and 0, HAProxy takes the values of the configuration.
  return {
    ...row,
    srv_addr: '-',
    srv_fqdn: '-',
    srv_port: String(portOf(server) ?? state.port),
    srv_check_addr: '-',
    srv_check_port: '0',
    srv_agent_addr: '-',
    srv_agent_port: '0',
  };
}

/** Whether a server that is loaded with this state gets the address of its previous host for its new host name. */
export function inheritsAddress(server: DeclaredServer, saved: RunningServer): boolean {
  const usesLast = (argumentOf(server.words, 'init-addr') ?? 'last').startsWith('last');
  return usesLast && saved.address !== '-' && isIP(hostOf(server) ?? '') === 0 && hasOtherHost(server, saved);
}

/** The arguments of the `set server` commands that bring a server with this state to its configuration. */
export function outdatedSettings(server: DeclaredServer, running: RunningServer): readonly string[] {
  const { words } = server;
  const port = portOf(server);
  const checkPort = numberOf(argumentOf(words, 'port'));
  const found: string[] = [];
  if (port !== undefined && port !== running.port) found.push(`addr ${running.address} port ${port}`);
  if (checkPort !== undefined && checkPort !== running.checkPort) found.push(`check-port ${checkPort}`);
  // `addr` can set the check's port too.
  if (!mayHave(server, 'port') && !mayHave(server, 'addr') && running.checkPort !== 0)
    found.push('check-port 0');
  const isMonitored =
    (running.isChecked && mayHave(server, 'check')) ||
    words.includes('track') ||
    words.includes('agent-check');
  if (running.isStopped && !isMonitored && !words.includes('disabled')) found.push('health up');
  return found;
}

function hasOtherHost(server: DeclaredServer, { address, hostName }: RunningServer): boolean {
  const host = hostOf(server);
  if (host === undefined) return false;
  return isIP(host) === 0 ? host.toLowerCase() !== hostName.toLowerCase() : isOtherAddress(host, address);
}

function hasOtherChecks(server: DeclaredServer, row: StateRow): boolean {
  const agentPort = numberOf(argumentOf(server.words, 'agent-port'));
  return (
    isOtherAddress(argumentOf(server.words, 'addr'), row.srv_check_addr) ||
    (!mayHave(server, 'addr') && isIP(row.srv_check_addr ?? '') !== 0) ||
    isOtherAddress(argumentOf(server.words, 'agent-addr'), row.srv_agent_addr) ||
    (agentPort !== undefined && agentPort !== Number(row.srv_agent_port ?? agentPort))
  );
}

/** False unless both are IP addresses. */
function isOtherAddress(address = '', saved = ''): boolean {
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

function isSet({ words }: DeclaredServer, keyword: string, opposite: string): boolean {
  return words.lastIndexOf(keyword) > words.lastIndexOf(opposite);
}
