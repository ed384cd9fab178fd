import { resolve } from 'node:path';
import { storeOf } from '../backends/index.ts';
import { isTlsUrl } from '../lib/index.ts';
import { withoutUserinfo } from '../lib/text/index.ts';
import type { DaemonFlags } from './flags.ts';
import { sourceSpec } from './source-spec.ts';

/** The spellings of the endpoint to which confetctl connects without a flag. */
const DEFAULT_ENDPOINT = /^(http:\/\/)?(127\.0\.0\.1|localhost):2379\/?$/;

/**
 * The flags with which confetctl, on this host, reaches the store that the keys come from, such as
 * `--endpoints=10.0.0.5:2379`. They are for the commands that confetd suggests, and contain no secret. Undefined if the
 * keys come neither from confetd's store nor from etcd.
 */
export function storeFlags(flags: DaemonFlags): readonly string[] | undefined {
  const store = storeOf(sourceSpec(flags));
  if (store.type === 'embedded') return clientPortFlags(flags);
  if (store.type !== 'etcdv3') return undefined;
  const { endpoints, tls, credentials } = store;
  return [
    ...endpointFlag(endpoints.map(withoutUserinfo)),
    ...fileFlag('cacert', tls?.caFile),
    ...fileFlag('cert', tls?.certFile),
    ...fileFlag('key', tls?.keyFile),
    ...(tls?.skipVerify === true ? ['--insecure-skip-tls-verify'] : []),
    // The daemon's own user usually may only read. confetctl asks for the password.
    ...(credentials === undefined ? [] : ['--user=root']),
  ];
}

/** The flags with which confetctl, on this host, reaches the client port of a member or a proxy. */
export function clientPortFlags(flags: DaemonFlags): readonly string[] {
  const plain = flags['listen-client-urls'].find((url) => !isTlsUrl(url));
  if (plain !== undefined) return endpointFlag([plain.replace(/\/\/(0\.0\.0\.0|\[::\]):/, '//127.0.0.1:')]);
  // The server's certificate is made for the advertised names. The client's certificate is the operator's own.
  return [...endpointFlag(flags['advertise-client-urls']), ...fileFlag('cacert', flags['trusted-ca-file'])];
}

function endpointFlag(endpoints: readonly string[]): readonly string[] {
  return endpoints.some((endpoint) => DEFAULT_ENDPOINT.test(endpoint))
    ? []
    : [`--endpoints=${endpoints.join()}`];
}

function fileFlag(name: string, path: string | undefined): readonly string[] {
  return path ? [`--${name}=${resolve(path)}`] : [];
}
