import { isIP, isIPv6 } from 'node:net';
import { withoutBrackets } from '../../lib/index.ts';
import type { ListeningSocket } from '../os/operating-system.ts';
import type { FileChange, ServiceSpec, SettingOrigin } from '../types.ts';
import { findMatches, findMatchesInEach } from './regex-search.ts';
import { loadingOf } from './roles.ts';

/** A listen address in a configuration file. */
export interface Address {
  /** An IP address or a host name; undefined for the wildcard address. */
  readonly host: string | undefined;
  readonly port: number;
  /** Undefined if the file doesn't say. */
  readonly protocol?: ListeningSocket['protocol'];
}

export interface FileAddress extends Address, SettingOrigin {}

export type Variables = Readonly<Record<string, string>>;

const MAX_PORT = 65_535;
/** Maximum number of addresses in one file, after port ranges are expanded. */
const MAX_ADDRESSES = 65_536;

/** Returns the addresses that the new files listen on and none of the old ones did. */
export function addedAddresses({
  before,
  after,
}: Readonly<Record<'before' | 'after', readonly FileAddress[]>>): readonly FileAddress[] {
  const old = new Set(before.map(formatAddress));
  return after.filter((address) => !old.has(formatAddress(address)));
}

/** Returns the listen addresses in the old or the new version of the files. */
export function listenAddresses(
  spec: ServiceSpec,
  files: readonly FileChange[],
  version: 'before' | 'after',
  variables: Variables = {},
): readonly FileAddress[] {
  const patterns = files.map((file) => loadingOf(spec, file).listen);
  const matches = [...new Set(patterns.flat())].map((pattern) =>
    findMatchesInEach(
      files.map((file, index) => (patterns[index]?.includes(pattern) ? file[version] : undefined)),
      pattern,
    ),
  );
  return files.flatMap(({ dest }, index) =>
    parseAddresses(
      matches
        .flatMap((byFile) => byFile[index] ?? [])
        .map(([, list = '']) => expand(list, variables, files[index]?.[version])),
    ).map((address) => ({ ...address, dest })),
  );
}

/** Whether an address in the new files refers to a variable, as `bind ":${PORT}"` does. */
export function usesVariables({ listen }: ServiceSpec, files: readonly FileChange[]): boolean {
  const contents = files.map(({ after }) => after).filter((content) => content?.includes('$'));
  return listen.some((pattern) =>
    findMatchesInEach(contents, pattern)
      .flat()
      .some(([, list]) => list?.includes('$')),
  );
}

/** Removes quotes, and replaces variables, except for those that the file sets itself, as HAProxy and Apache allow. */
function expand(list: string, variables: Variables, content: Buffer | undefined): string {
  return list
    .replace(/["']/g, '')
    .replace(/\$\{(\w+)(?:-[^}]*)?\}|\$(\w+)/g, (reference, braced?: string, bare?: string) => {
      const name = braced ?? bare ?? '';
      const isKnown =
        Object.hasOwn(variables, name) &&
        findMatches(content, `^\\s*(?:setenv|Define)\\s+${name}\\s`).length === 0;
      return (isKnown ? variables[name] : undefined) ?? reference;
    });
}

/** Matches that aren't addresses, such as the path of a Unix socket, are skipped. */
function parseAddresses(lists: readonly string[]): readonly Address[] {
  let remaining = MAX_ADDRESSES;
  return lists
    .flatMap((list) => list.split(','))
    .flatMap((item) => {
      const [, hostPart = '', first, last = first] =
        /^(?:(.*)[:@])?(\d+)(?:-(\d+))?$/.exec(item.trim()) ?? [];
      const address = withoutBrackets(hostPart.replace(/^(?:ipv|tcp)[46]?@/, ''));
      const host = ['', '*', '0.0.0.0'].includes(address) ? undefined : address;
      const ports: Address[] = [];
      for (
        let port = Number(first);
        port <= Math.min(Number(last), MAX_PORT) && remaining > 0;
        port++, remaining--
      )
        ports.push({ host, port });
      return ports;
    });
}

/** Whether binding the address would fail because of an existing listener. */
export function conflicts({ host, port }: Address, listener: ListeningSocket): boolean {
  if (port !== listener.port) return false;
  const { address } = listener;
  if (host === undefined) return !isIPv6(address) || address === '::';
  if (host === '::') return isIPv6(address);
  if (address === '::') return true;
  if (address === '0.0.0.0') return !isIPv6(host);
  // OperatingSystem names aren't resolved, so they never count as a conflict.
  return isIP(host) !== 0 && host === address;
}

function formatAddress({ protocol, host = '*', port }: Address): string {
  return `${protocol} ${host}:${port}`;
}
