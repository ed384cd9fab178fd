import { isIP, isIPv6 } from 'node:net';
import type { Listener } from './host.js';
import { matchesIn } from './regex-search.js';
import type { FileChange, ServiceSpec } from './types.js';

/** An address in a configuration file. */
export interface Address {
  /** Undefined for all addresses of the host. It may also be a name. */
  readonly host: string | undefined;
  readonly port: number;
}

const MAX_PORT = 65_535;
/** Per file. */
const MAX_ADDRESSES = 65_536;

/** Returns the addresses that the new files listen on and the old ones didn't. */
export function addedAddresses(spec: ServiceSpec, files: readonly FileChange[]): readonly Address[] {
  const before = new Set(files.flatMap(({ before }) => addressesIn(before, spec)).map(textOf));
  const after = files.flatMap((file) => addressesIn(file.after, spec));
  return after.filter((address) => !before.has(textOf(address)));
}

/** Returns the addresses in a file. What isn't one, such as the path of a Unix socket, is left out. */
export function addressesIn(file: Buffer | undefined, { listen }: ServiceSpec): readonly Address[] {
  let left = MAX_ADDRESSES;
  return listen
    .flatMap((pattern) => matchesIn(file, pattern))
    .flatMap(([, list = '']) => list.split(','))
    .flatMap((item) => {
      const [, place = '', first, last = first] = /^(?:(.*)[:@])?(\d+)(?:-(\d+))?$/.exec(item.trim()) ?? [];
      const address = place.replace(/^\[(.*)\]$/, '$1');
      const host = ['', '*', '0.0.0.0'].includes(address) ? undefined : address;
      const ports: Address[] = [];
      for (let port = Number(first); port <= Math.min(Number(last), MAX_PORT) && left > 0; port++, left--)
        ports.push({ host, port });
      return ports;
    });
}

/** Whether nobody can listen on an address because of a socket that does already. */
export function conflicts({ host, port }: Address, listener: Listener): boolean {
  if (port !== listener.port) return false;
  const { address } = listener;
  if (host === undefined) return !isIPv6(address) || address === '::';
  if (host === '::') return isIPv6(address);
  if (address === '::') return true;
  if (address === '0.0.0.0') return !isIPv6(host);
  // What a name stands for isn't known here.
  return isIP(host) !== 0 && host === address;
}

function textOf({ host = '*', port }: Address): string {
  return `${host}:${port}`;
}
