import { describeUser, isTrusted } from '../fs/writers.ts';
import { importTcpSockets } from '../linux/lazy.ts';
import { accountName } from '../linux/name-service.ts';
import type { Environment } from './directories.ts';
import { socketDirectories } from './find.ts';

/** The accounts under which packages run a store. A store that renders no files has no socket. */
const STORE_ACCOUNTS = ['confetd', 'etcd'];
/** In hex, the addresses on which a listener gets connections to 127.0.0.1: that one or any, in IPv4 or IPv6. */
const RECEIVES_LOOPBACK = /^(0{32}|(0{20}ffff)?(0{8}|7f000001))$/;

/**
 * Names the account that listens on a port of 127.0.0.1, such as `user alice`, if its socket wouldn't be trusted.
 * Undefined also if the system doesn't list its listeners.
 */
export async function foreignPortOwner(port: number, env: Environment): Promise<string | undefined> {
  const listeners = await importTcpSockets()
    .then(({ listTcpListeners }) => listTcpListeners())
    .catch(() => []);
  for (const { uid, address, isIpv6Only } of listeners.filter((listener) => listener.port === port)) {
    if (isTrusted(uid) || isIpv6Only === true || !RECEIVES_LOOPBACK.test(address.toString('hex'))) continue;
    if (STORE_ACCOUNTS.includes(await accountName(uid))) continue;
    const directories = await socketDirectories(env);
    if (!directories.some((directory) => directory.uid === uid && directory.isTrusted))
      return describeUser(uid);
  }
  return undefined;
}
