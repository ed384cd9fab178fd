import { resolve } from 'node:path';
import type { Login } from '../../client/index.js';
import { ConfetdError } from '../../lib/index.js';
import type { Log } from '../../lib/io/index.js';
import type {
  RelistOptions,
  SourceSpec,
  SourceTiming,
  TlsFiles,
  VaultLogin,
} from '../../render/backends/index.js';
import { consulVariables, sourceAddresses, vaultVariables } from '../../render/backends/index.js';
import { DAEMON_FLAGS, type DaemonFlags } from './flags.js';

type Environment = Readonly<Record<string, string | undefined>>;

/** Default addresses of the backends if --node isn't given. */
const DEFAULT_NODES = {
  etcdv3: ['127.0.0.1:2379'],
  // confd's default port first, which etcd hasn't used for years, then the current one.
  etcd: ['http://127.0.0.1:4001', '127.0.0.1:2379'],
  consul: ['127.0.0.1:8500'],
  redis: ['127.0.0.1:6379'],
  vault: ['http://127.0.0.1:8200'],
} as const;

/** The key source that the flags describe. Fails with `usage` if a required flag is missing. */
export function sourceSpec(flags: DaemonFlags, env: Environment = process.env): SourceSpec {
  const spec = kindSpec(flags, env);
  const polled = !flags.watch && (spec.type === 'etcdv3' || spec.type === 'file');
  const local = spec.type === 'embedded' || spec.type === 'env' || spec.type === 'file';
  const timed = local ? spec : { ...spec, timing: timingOf(flags, spec.timing) };
  return polled ? { ...timed, pollMs: flags.interval } : timed;
}

/** Whether a daemon without a member has credentials for its store, whose keys therefore aren't for everyone. */
export function logsIn(flags: DaemonFlags, env: Environment = process.env): boolean {
  const { backend, username, password } = flags;
  if (backend === 'vault') return true;
  if (backend === 'consul') {
    const { token, tokenFile, basicAuth, tls } = consulSpec(flags, env);
    return token !== '' || [tokenFile, basicAuth, tls?.certFile].some((secret) => secret !== undefined);
  }
  return username !== '' || password !== '' || flags['client-cert'] !== '';
}

/**
 * `--retry-max-attempts` applies to one-shot loads only: a watched source is retried forever. `defaults` replace those
 * of the flags.
 */
function timingOf(flags: DaemonFlags, defaults: SourceTiming = {}): SourceTiming {
  const {
    'dial-timeout': dialTimeoutMs,
    'read-timeout': readTimeoutMs,
    'retry-max-attempts': attempts,
  } = flags;
  const isDefault = attempts === DAEMON_FLAGS['retry-max-attempts'].default;
  return {
    ...defaults,
    ...(dialTimeoutMs === 0 ? {} : { dialTimeoutMs }),
    ...(readTimeoutMs === 0 ? {} : { readTimeoutMs }),
    initialRetryMs: flags['retry-base-delay'],
    maxRetryMs: flags['retry-max-delay'],
    loadAttempts: isDefault ? (defaults.loadAttempts ?? attempts) : attempts,
  };
}

function kindSpec(flags: DaemonFlags, env: Environment): SourceSpec {
  const { backend, username, password } = flags;
  const tls = tlsOf(flags);
  const nodes = nodesOf(flags, env);
  switch (backend) {
    case 'etcd':
    case 'etcdv3': {
      const login = loginOf(flags);
      const v2 = backend === 'etcd' && flags.forkSyntax !== true && { v2: rereadingOf(flags) };
      return {
        type: 'etcdv3',
        endpoints: v2 ? nodes.map(withPort) : nodes,
        ...(login && { login }),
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
      return { type: 'file', paths: flags.file.map((path) => resolve(path)), filter: flags.filter };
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
        ...rereadingOf(flags),
      };
    case 'vault':
      return vaultSpec(flags, env);
    default:
      return { type: 'embedded' };
  }
}

/** confd accepts a URL without a port for etcd, but a gRPC client needs one. */
function withPort(node: string): string {
  const [, url, secure] = /^(http(s?):\/\/[^:/]+)\/?$/.exec(node) ?? [];
  return url === undefined ? node : `${url}:${secure ? 443 : 80}`;
}

function rereadingOf({ interval, watch }: DaemonFlags): RelistOptions {
  return { intervalMs: interval, watch };
}

function consulSpec(flags: DaemonFlags, env: Environment): Extract<SourceSpec, { readonly type: 'consul' }> {
  const variables = consulVariables(env, tlsOf(flags).tls);
  const basicAuth = loginOf(flags) ?? variables.basicAuth;
  const nodes = nodesOf(flags, env, variables.address);
  return {
    type: 'consul',
    // As in Consul's client, CONSUL_HTTP_SSL also overrides the scheme of a URL.
    nodes: variables.usesTls ? nodes.map((node) => node.replace(/^http:\/\//, 'https://')) : nodes,
    scheme: variables.usesTls ? 'https' : flags.scheme,
    ...(flags['auth-token'] === '' ? variables.token : { token: flags['auth-token'] }),
    ...(basicAuth && { basicAuth }),
    ...variables.scope,
    ...variables.tls,
    ...rereadingOf(flags),
  };
}

function vaultSpec(flags: DaemonFlags, env: Environment): SourceSpec {
  const { address, hasAgent, token, headers, timing, tls } = vaultVariables(env, tlsOf(flags).tls);
  const settings = {
    ...flags,
    'auth-token': flags['auth-token'] || token,
    'client-cert': tls.tls?.certFile ?? '',
  };
  const agentLogsIn = hasAgent && settings['auth-token'] === '' && flags['auth-type'] === '';
  return {
    type: 'vault',
    nodes: nodesOf(flags, env, address),
    login: agentLogsIn ? { type: 'token', token: '' } : vaultLogin(settings),
    ...(Object.keys(headers).length > 0 && { headers }),
    timing,
    ...tls,
    ...rereadingOf(flags),
  };
}

/**
 * Like {@link sourceSpec}, for a one-shot run. It opens no data directory, so its default is the member on this
 * machine.
 */
export function onetimeSourceSpec(flags: DaemonFlags, env: Environment = process.env): SourceSpec {
  const asked = flags.backend === 'embedded' ? { ...flags, backend: 'etcdv3' } : flags;
  const isEtcd = asked.backend === 'etcd' || asked.backend === 'etcdv3';
  // With three attempts this is as long as confd waits for an etcd that is down.
  return sourceSpec(
    isEtcd && asked['dial-timeout'] === 0 ? { ...asked, 'dial-timeout': ONETIME_DIAL_MS } : asked,
    env,
  );
}

const ONETIME_DIAL_MS = 1_000;

function nodesOf({ backend, node }: DaemonFlags, env: Environment, address?: string): readonly string[] {
  if (node.length > 0) return node;
  if (address !== undefined) return [address];
  const peers = backend === 'etcd' ? (env.ETCDCTL_PEERS ?? '') : '';
  if (peers !== '') return peers.split(',');
  return backend in DEFAULT_NODES ? DEFAULT_NODES[backend as keyof typeof DEFAULT_NODES] : [];
}

/** confd requires --basic-auth for a login; here --username is enough. */
function loginOf({ username, password, 'basic-auth': isRequired }: DaemonFlags): Login | undefined {
  if (isRequired && username === '') throw missing('basic-auth', 'username');
  return username === '' ? undefined : { username, password };
}

function tlsOf(flags: DaemonFlags): { readonly tls?: TlsFiles } {
  const { 'client-cert': certFile, 'client-key': keyFile, 'client-ca-keys': caFile } = flags;
  const certified = certFile !== '';
  if (certified && keyFile === '') throw missing('client-cert', 'client-key');
  if (!certified && keyFile !== '' && flags.backend !== 'redis') throw missing('client-key', 'client-cert');
  const tls = {
    ...(certified ? { certFile, keyFile } : {}),
    ...(caFile === '' ? {} : { caFile }),
    ...(flags['client-insecure'] ? { skipVerify: true } : {}),
  };
  return Object.keys(tls).length === 0 ? {} : { tls };
}

function missing(given: string, wanted: string): ConfetdError {
  return new ConfetdError('usage', `--${given} needs --${wanted}`);
}

/** The file in which Kubernetes provides a pod's service account token. */
const JWT_FILE = '/var/run/secrets/kubernetes.io/serviceaccount/token';

/** The authentication method for vault that the flags describe. Fails with `usage` if a required flag is missing. */
function vaultLogin(flags: DaemonFlags): VaultLogin {
  const token = flags['auth-token'];
  const need = (flag: keyof DaemonFlags): string => {
    const value = String(flags[flag]);
    if (value !== '') return value;
    throw new ConfetdError('usage', `the vault backend with --auth-type ${type} needs --${flag}`);
  };
  // A token implies its own type.
  const type = flags['auth-type'] || (token === '' ? '' : 'token');
  const path = flags.path || (type === 'app-role' ? 'approle' : type);
  switch (type) {
    case 'token':
      return { type, token: need('auth-token') };
    case 'app-role':
      return { type, path, roleId: need('role-id'), secretId: need('secret-id') };
    case 'app-id':
      return { type, path, appId: need('app-id'), userId: need('user-id') };
    case 'github':
      return { type, path, token: need('auth-token') };
    case 'userpass':
      return { type, path, username: need('username'), password: need('password') };
    case 'kubernetes':
      return { type, path, role: need('role-id'), jwtFile: JWT_FILE };
    case 'cert':
      need('client-cert');
      return { type, path };
    default:
      throw new ConfetdError(
        'usage',
        'the vault backend needs --auth-type: token, app-role, app-id, github, userpass, kubernetes or cert',
      );
  }
}

/** Logs the lines that confd prints at startup. */
export function logSource(backend: string, spec: SourceSpec, log: Log): void {
  if (spec.type === 'embedded') return;
  log.info({}, `Backend set to ${backend === 'embedded' ? spec.type : backend}`);
  log.info({}, 'Starting confd');
  log.info({}, `Backend source(s) set to ${sourceAddresses(spec).join(', ')}`);
}

/** The source for `--mock FILE`. */
export function mockSourceSpec(path: string): SourceSpec {
  return { type: 'file', paths: [resolve(path)] };
}
