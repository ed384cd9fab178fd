import { readPackageFile } from '../lib/index.ts';

/** Version of this package. */
export function packageVersion(): string {
  const manifest: unknown = JSON.parse(readPackageFile('package.json').toString());
  const version =
    typeof manifest === 'object' && manifest !== null && 'version' in manifest ? manifest.version : undefined;
  return typeof version === 'string' ? version : 'unknown';
}

/** Version of the etcd API that confetd implements. */
export const API_VERSION = '3.6';

/** The etcd release whose API is implemented; clients and tools read it from Status and /version. */
export const ETCD_API_VERSION = '3.6.17';

/** The etcd release whose commands of API 2 are implemented; 3.6 has none. */
const ETCD_2_API_VERSION = '3.4.23';

/**
 * Formats the output of `version`. When it is called as `etcdctl`, through a symlink, confetctl reports the etcdctl
 * release that it replaces, because scripts read it.
 */
export function versionText(program: string, api: string): string {
  const replaced = api === '2' ? ETCD_2_API_VERSION : ETCD_API_VERSION;
  const version = program === 'etcdctl' ? replaced : packageVersion();
  return `${program} version: ${version}\nAPI version: ${api}\n`;
}
