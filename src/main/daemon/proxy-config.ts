import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type Config, dataDirectory, usesBackend } from '../../config/index.ts';

export interface ProxyConfig {
  readonly directory: string;
  /** Messages to log. */
  readonly warnings: readonly string[];
}

/**
 * The configuration of a proxy, or undefined if this daemon is a member. As in etcd, existing data decides: a daemon
 * that has become a proxy stays one, and a member keeps its vote regardless of --proxy.
 */
export function proxyConfig(
  { flags }: Pick<Config, 'flags'>,
  exists: (path: string) => boolean = existsSync,
): ProxyConfig | undefined {
  if (!usesBackend(flags, 'embedded')) return undefined;
  const directory = dataDirectory(flags);
  const [isMember, isProxy] = [exists(join(directory, 'member')), exists(join(directory, 'proxy'))];
  if (isMember || (flags.proxy === 'off' && !isProxy)) return undefined;
  if (flags.proxy !== 'off') return { directory, warnings: [] };
  return {
    directory,
    warnings: [
      `this daemon continues as a proxy, because it was one before; to make it a member, stop it, remove ${join(directory, 'proxy')} and add it with \`confetctl member add --auto-promote\``,
    ],
  };
}
