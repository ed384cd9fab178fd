import { resolve } from 'node:path';
import {
  type BackendSpec,
  consulVariables,
  layersOf,
  type RelistOptions,
  type SourceSpec,
  type SourceTiming,
  sourceAddresses,
  type TlsFiles,
  type VaultAuth,
  vaultVariables,
} from '../backends/index.ts';
import type { UserCredentials } from '../client/index.ts';
import { ConfetdError } from '../lib/index.ts';
import type { Log } from '../lib/io/index.ts';
import type { DaemonFlags } from './flags.ts';
import { backendNames, type Layer, withMemberAsEtcd } from './layers.ts';
import { srvOf } from './srv.ts';

/** Default addresses of the backends if --node isn't given. */
const DEFAULT_NODES = {
  etcdv3: ['127.0.0.1:2379'],
  // First confd's default port, which etcd hasn't used for years, and then etcd's current one.
  etcd: ['http://127.0.0.1:4001', '127.0.0.1:2379'],
  consul: ['127.0.0.1:8500'],
  redis: ['127.0.0.1:6379'],
  vault: ['http://127.0.0.1:8200'],
} as const;

/** The flags as one layer sees them. */
type LayerFlags = DaemonFlags & Layer;

/**
 * The key source that the flags describe.
 * @throws `usage` if a required flag is missing.
 */
export function sourceSpec(flags: DaemonFlags, env: NodeJS.ProcessEnv = process.env): SourceSpec {
  return layeredSpec(flags.layers.map((layer) => layerSpec({ ...flags, ...layer }, env)));
}

function layeredSpec(layers: readonly BackendSpec[]): SourceSpec {
  const [only] = layers;
  return only !== undefined && layers.length === 1 ? only : { type: 'layered', layers };
}

function layerSpec(flags: LayerFlags, env: NodeJS.ProcessEnv): BackendSpec {
  const spec = backendSpec(flags, env);
  const isPolled = !flags.watch && (spec.type === 'etcdv3' || spec.type === 'file');
  const isLocal = spec.type === 'embedded' || spec.type === 'env' || spec.type === 'file';
  const srv = srvOf(flags);
  const withTiming = isLocal
    ? spec
    : { ...spec, ...(srv && { srv }), timing: sourceTiming(flags, spec.timing) };
  return isPolled ? { ...withTiming, pollMs: flags.interval } : withTiming;
}

/** Whether a daemon without a member has credentials for its store, in which case its keys must not be shown to everyone. */
export function logsIn(flags: DaemonFlags, env: NodeJS.ProcessEnv = process.env): boolean {
  return flags.layers.some((layer) => hasCredentials({ ...flags, ...layer }, env));
}

function hasCredentials(flags: LayerFlags, env: NodeJS.ProcessEnv): boolean {
  const { backend, username, password } = flags;
  if (backend === 'vault') return true;
  if (backend === 'consul') {
    const { token, tokenFile, basicAuth, tls } = consulSpec(flags, env);
    return token !== '' || [tokenFile, basicAuth, tls?.certFile].some((secret) => secret !== undefined);
  }
  return username !== '' || password !== '' || flags['client-cert'] !== '';
}

/**
 * `--retry-max-attempts` applies to one-shot loads only: a watched source is retried forever. `defaults`, which come from
 * the backend's environment variables, apply where a flag isn't set.
 */
function sourceTiming(flags: DaemonFlags, defaults: SourceTiming = {}): SourceTiming {
  const {
    'dial-timeout': dialTimeoutMs,
    'read-timeout': readTimeoutMs,
    'retry-max-attempts': attempts,
  } = flags;
  return {
    ...defaults,
    ...(dialTimeoutMs === 0 ? {} : { dialTimeoutMs }),
    ...(readTimeoutMs === 0 ? {} : { readTimeoutMs }),
    initialRetryMs: flags['retry-base-delay'],
    maxRetryMs: flags['retry-max-delay'],
    ...(attempts === 0 ? {} : { loadAttempts: attempts }),
  };
}

function backendSpec(flags: LayerFlags, env: NodeJS.ProcessEnv): BackendSpec {
  const { backend, username, password } = flags;
  const tls = tlsFiles(flags);
  const nodes = backendNodes(flags, env);
  switch (backend) {
    case 'etcd':
    case 'etcdv3': {
      const credentials = backendLogin(flags);
      const v2 = backend === 'etcd' && flags.forkSyntax !== true && { v2: relistOptions(flags) };
      return {
        type: 'etcdv3',
        endpoints: v2 ? nodes.map(withPort) : nodes,
        ...(credentials && { credentials }),
        ...tls,
        ...v2,
      };
    }
    case 'env':
      return { type: 'env' };
    case 'file':
      if (flags.file.length === 0) {
        throw new ConfetdError(
          'usage',
          'the file backend needs --file PATH, repeated for each YAML or JSON file',
        );
      }
      return {
        type: 'file',
        paths: flags.file.map((path) => resolve(path)),
        filter: flags.filter,
        intervalMs: flags.interval,
      };
    case 'directory':
      return { type: 'directory', path: resolve(flags.location), ...relistOptions(flags) };
    case 'command':
      return { type: 'command', command: flags.location, ...relistOptions(flags) };
    case 'consul':
      return consulSpec(flags, env);
    case 'redis':
      return {
        type: 'redis',
        username,
        // confd reads the password from --client-key, which without a certificate can't be a TLS key.
        password: password || (flags['client-cert'] === '' ? flags['client-key'] : ''),
        separator: flags.separator,
        ...tls,
        nodes,
        ...relistOptions(flags),
      };
    case 'vault':
      return vaultSpec(flags, env);
    case 'embedded':
      return { type: 'embedded' };
  }
}

/** confd accepts a URL without a port for etcd, but a gRPC client needs one. */
function withPort(node: string): string {
  const [, url, secure] = /^(http(s?):\/\/[^:/]+)\/?$/.exec(node) ?? [];
  return url === undefined ? node : `${url}:${secure ? 443 : 80}`;
}

function relistOptions({ interval, watch }: DaemonFlags): RelistOptions {
  return { intervalMs: interval, watch };
}

function consulSpec(
  flags: LayerFlags,
  env: NodeJS.ProcessEnv,
): Extract<SourceSpec, { readonly type: 'consul' }> {
  const variables = consulVariables(env, tlsFiles(flags).tls);
  const basicAuth = backendLogin(flags) ?? variables.basicAuth;
  const nodes = backendNodes(flags, env, variables.address);
  return {
    type: 'consul',
    // As in Consul's client, CONSUL_HTTP_SSL also overrides the scheme of a URL.
    nodes: variables.usesTls ? nodes.map((node) => node.replace(/^http:\/\//, 'https://')) : nodes,
    scheme: variables.usesTls ? 'https' : flags.scheme,
    ...(flags['auth-token'] === '' ? variables.token : { token: flags['auth-token'] }),
    ...(basicAuth && { basicAuth }),
    ...variables.scope,
    ...variables.tls,
    ...relistOptions(flags),
  };
}

function vaultSpec(flags: LayerFlags, env: NodeJS.ProcessEnv): BackendSpec {
  const { address, hasAgent, token, headers, timing, tls } = vaultVariables(env, tlsFiles(flags).tls);
  const settings = {
    ...flags,
    'auth-token': flags['auth-token'] || token,
    'client-cert': tls.tls?.certFile ?? '',
  };
  const agentLogsIn = hasAgent && settings['auth-token'] === '' && flags['auth-type'] === '';
  return {
    type: 'vault',
    nodes: backendNodes(flags, env, address),
    login: agentLogsIn ? { type: 'token', token: '' } : vaultLogin(settings),
    ...(Object.keys(headers).length > 0 && { headers }),
    timing,
    ...tls,
    ...relistOptions(flags),
  };
}

/**
 * Like {@link sourceSpec}, for a one-shot run. It opens no data directory, so its default is the member on this
 * machine. Unless the attempts are limited, a load is retried until its signal aborts.
 */
export function onetimeSourceSpec(flags: DaemonFlags, env: NodeJS.ProcessEnv = process.env): SourceSpec {
  const layers = withMemberAsEtcd(flags).layers.map((layer) => {
    const spec = layerSpec({ ...flags, ...layer }, env);
    return spec.timing
      ? { ...spec, timing: { loadAttempts: Number.POSITIVE_INFINITY, ...spec.timing } }
      : spec;
  });
  return layeredSpec(layers);
}

function backendNodes({ backend, node }: Layer, env: NodeJS.ProcessEnv, address?: string): readonly string[] {
  if (node.length > 0) return node;
  if (address !== undefined) return [address];
  const peers = backend === 'etcd' ? (env.ETCDCTL_PEERS ?? '') : '';
  if (peers !== '') return peers.split(',');
  return backend in DEFAULT_NODES ? DEFAULT_NODES[backend as keyof typeof DEFAULT_NODES] : [];
}

/** confd requires --basic-auth for a login; here --username is enough. */
function backendLogin({ username, password, 'basic-auth': isRequired }: Layer): UserCredentials | undefined {
  if (isRequired && username === '') throw missingFlagError('basic-auth', 'username');
  return username === '' ? undefined : { username, password };
}

function tlsFiles(flags: Layer): { readonly tls?: TlsFiles } {
  const { 'client-cert': certFile, 'client-key': keyFile, 'client-ca-keys': caFile } = flags;
  const hasCertificate = certFile !== '';
  if (hasCertificate && keyFile === '') throw missingFlagError('client-cert', 'client-key');
  if (!hasCertificate && keyFile !== '' && flags.backend !== 'redis')
    throw missingFlagError('client-key', 'client-cert');
  const tls = {
    ...(hasCertificate ? { certFile, keyFile } : {}),
    ...(caFile === '' ? {} : { caFile }),
    ...(flags['client-insecure'] ? { skipVerify: true } : {}),
  };
  return Object.keys(tls).length === 0 ? {} : { tls };
}

function missingFlagError(given: string, required: string): ConfetdError {
  return new ConfetdError('usage', `--${given} needs --${required}`);
}

/** The file in which Kubernetes provides a pod's service account token. */
const JWT_FILE = '/var/run/secrets/kubernetes.io/serviceaccount/token';

/**
 * The authentication method for vault that the flags describe.
 * @throws `usage` if a required flag is missing.
 */
function vaultLogin(flags: Layer): VaultAuth {
  const token = flags['auth-token'];
  const required = (flag: keyof Layer): string => {
    const value = String(flags[flag]);
    if (value !== '') return value;
    throw new ConfetdError('usage', `the vault backend with --auth-type ${type} needs --${flag}`);
  };
  // A token implies its own type.
  const type = flags['auth-type'] || (token === '' ? '' : 'token');
  const path = flags.path || (type === 'app-role' ? 'approle' : type);
  switch (type) {
    case 'token':
      return { type, token: required('auth-token') };
    case 'app-role':
      return { type, path, roleId: required('role-id'), secretId: required('secret-id') };
    case 'app-id':
      return { type, path, appId: required('app-id'), userId: required('user-id') };
    case 'github':
      return { type, path, token: required('auth-token') };
    case 'userpass':
      return { type, path, username: required('username'), password: required('password') };
    case 'kubernetes':
      return { type, path, role: required('role-id'), jwtFile: JWT_FILE };
    case 'cert':
      required('client-cert');
      return { type, path };
    default:
      throw new ConfetdError(
        'usage',
        'the vault backend needs --auth-type: token, app-role, app-id, github, userpass, kubernetes or cert',
      );
  }
}

/** Logs the lines that confd prints at startup. */
export function logSource(flags: DaemonFlags, spec: SourceSpec, log: Log): void {
  if (spec.type === 'embedded') return;
  const hasMember = layersOf(spec).some(({ type }) => type === 'embedded');
  log.info({}, `Backend set to ${backendNames(hasMember ? flags : withMemberAsEtcd(flags))}`);
  log.info({}, 'Starting confd');
  log.info({}, `Backend source(s) set to ${sourceAddresses(spec).join(', ')}`);
}

/** The source for the files of `--mock`, of which the later one wins. */
export function mockSourceSpec(paths: readonly string[]): SourceSpec {
  return { type: 'file', paths: paths.map((path) => resolve(path)), strict: true };
}
