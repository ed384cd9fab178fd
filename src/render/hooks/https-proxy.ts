/** Chooses the HTTP proxy of a webhook from the environment, by the rules of Go's `http.ProxyFromEnvironment`. */

import { BlockList, isIP, isIPv4 } from 'node:net';
import { domainToASCII } from 'node:url';
import { canonicalHost, isLoopback, withoutBrackets } from '../../lib/index.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Returns undefined for a direct connection. Unlike in Go, plain HTTP is always direct, because a proxy's own response
 * could pass for a delivery.
 * @throws if the URL needs the proxy, and the variable is invalid.
 */
export function proxyFor(url: URL, env: Environment): URL | undefined {
  const variable = ['HTTPS_PROXY', 'https_proxy'].find((name) => env[name]);
  if (variable === undefined || url.protocol !== 'https:') return undefined;
  const host = canonicalHost(withoutBrackets(url.hostname));
  if (isIP(host) === 0 ? host === 'localhost' : isLoopback(host)) return undefined;
  const { NO_PROXY: upper, no_proxy: lower } = env;
  const exceptions = (upper || lower || '').toLowerCase().split(',');
  if (exceptions.some((entry) => covers(entry.trim(), host, url.port || '443'))) return undefined;
  const proxy = parseProxy(env[variable] ?? '');
  if (proxy !== undefined) return proxy;
  // The value isn't quoted, because it may contain a password.
  throw new Error(
    `${variable} isn't the URL of an HTTP proxy: set it to http://[USER:PASSWORD@]HOST:PORT, with a percent-encoded password, and restart confetd`,
  );
}

function parseProxy(text: string): URL | undefined {
  try {
    const url = new URL(text.includes('://') ? text : `http://${text}`);
    // Throws for a stray percent sign.
    decodeURIComponent(`${url.username}:${url.password}`);
    // In `ann:12/34@proxy`, a part of the password would pass for the port, and appear in errors.
    const isMisread = (url.pathname + url.search + url.hash).includes('@');
    return /^https?:$/.test(url.protocol) && !isMisread ? url : undefined;
  } catch {
    return undefined;
  }
}

/** Whether an entry of `no_proxy` applies. Names aren't resolved, and a malformed entry applies to nothing. */
function covers(entry: string, host: string, port: string): boolean {
  if (entry === '*') return true;
  const [, network, bits] = /^([\da-f.:]+)\/(\d+)$/.exec(entry) ?? [];
  if (network !== undefined) return isInNetwork(host, network, Number(bits));
  const [, written = entry, onlyPort] = /^(\[.*\]|[^:]*):(\d*)$/.exec(entry) ?? [];
  const name = onlyPort === undefined ? written : withoutBrackets(written);
  if (onlyPort && onlyPort !== port) return false;
  if (isIP(host) !== 0) return canonicalHost(name) === host;
  const domain = (/^\p{ASCII}*$/u.test(name) ? name : domainToASCII(name)).replace(/^\*\./, '.');
  if (domain === '') return false;
  return domain.startsWith('.') ? host.endsWith(domain) : `.${host}`.endsWith(`.${domain}`);
}

function isInNetwork(host: string, network: string, bits: number): boolean {
  // BlockList alone would find all IPv4 addresses in ::/0.
  if (isIP(host) === 0 || isIP(host) !== isIP(canonicalHost(network))) return false;
  if (bits > (isIPv4(network) ? 32 : 128)) return false;
  const familyOf = (address: string) => (isIPv4(address) ? 'ipv4' : 'ipv6');
  const list = new BlockList();
  list.addSubnet(network, bits, familyOf(network));
  return list.check(host, familyOf(host));
}
