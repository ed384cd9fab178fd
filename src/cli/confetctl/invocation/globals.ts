import { importTlsOptions, type TlsOptions } from '../../../client/index.ts';
import { type FlagValues, flag } from '../../../lib/flags/index.ts';
import { messageOf, systemCode } from '../../../lib/index.ts';
import { logTo, retryFor } from '../../../lib/io/index.ts';
import { importReloadableTls } from '../../../lib/net/index.ts';
import { EXIT, ExitError } from '../../exit-error.ts';
import { srvEndpoints } from '../../srv-discovery.ts';
import { PASS_ENV_FLAG } from './credentials.ts';
import type { CliDeps } from './deps.ts';

export const DEFAULT_ADDRESS = { host: '127.0.0.1', port: 2379 };

/** The global flags that etcdctl has too. */
export const ETCDCTL_FLAGS = {
  endpoints: flag.list(
    'endpoints of confetd or etcd, comma-separated; without them, commands for files, such as `status`, ask the daemon of this host',
    {
      synonyms: ['node'],
      separator: ',',
      default: [`${DEFAULT_ADDRESS.host}:${DEFAULT_ADDRESS.port}`],
    },
  ),
  'write-out': flag.string('output format: simple, fields, json, table', {
    short: 'w',
    synonyms: ['output'],
    valueSynonyms: new Map([['text', 'simple']]),
    default: 'simple',
    suggestions: ['simple', 'fields', 'json', 'table'],
  }),
  hex: flag.boolean('show keys and values as hex'),
  'dial-timeout': flag.duration('how long to wait until an endpoint accepts a connection', {
    default: 2_000,
  }),
  'command-timeout': flag.duration('timeout for each request', {
    default: 5_000,
    synonyms: ['read-timeout'],
  }),
  cacert: flag.string("PEM file of the CAs that verify the server's certificate", {
    synonyms: ['client-ca-keys'],
  }),
  cert: flag.string('PEM file of the client certificate', { synonyms: ['client-cert'] }),
  key: flag.string("PEM file of the client certificate's key", { synonyms: ['client-key'] }),
  'insecure-skip-tls-verify': flag.boolean('skip verification of the server certificate (for tests only)', {
    synonyms: ['client-insecure'],
  }),
  'insecure-transport': flag.boolean(
    '=false: use TLS for endpoints without http:// or https://, even without --cacert',
    { default: true },
  ),
  'keepalive-time': flag.duration('accepted for etcdctl; pings are always sent every 6s', {
    default: 2_000,
  }),
  'keepalive-timeout': flag.duration('accepted for etcdctl; a ping always times out after 3s', {
    default: 6_000,
  }),
  debug: flag.boolean('accepted for etcdctl; has no effect'),
  user: flag.string(
    'user name, optionally with the password, as in name:password; otherwise confetctl prompts for it',
    { synonyms: ['username'] },
  ),
  password: flag.string('password of --user, which then holds only the name'),
  'discovery-srv': flag.string('domain whose SRV records list the endpoints', { short: 'd' }),
  'discovery-srv-name': flag.string('suffix of the service in these records, as in _etcd-client-NAME'),
  'insecure-discovery': flag.boolean('accept SRV records of endpoints without TLS', { default: true }),
  'max-request-bytes': flag.integer('maximum size of a request; 0 means that only the server limits it', {
    min: 0,
  }),
  'max-recv-bytes': flag.integer('maximum size of a response; 0 means 2 GiB', { min: 0 }),
};

/** Flags of every command; in the environment they are CONFETCTL_X or ETCDCTL_X. */
export const GLOBAL_FLAGS = { ...ETCDCTL_FLAGS, 'pass-env': PASS_ENV_FLAG };

export type Globals = FlagValues<typeof GLOBAL_FLAGS>;

/** Returns the endpoints from --discovery-srv or --endpoints. After --dial-timeout, rejects as {@link srvEndpoints} does. */
export async function resolveEndpoints(
  globals: Globals,
  { clock, dns }: Pick<CliDeps, 'clock' | 'dns'>,
): Promise<readonly string[]> {
  const { endpoints, 'discovery-srv': domain } = globals;
  const resolved =
    domain === ''
      ? endpoints
      : await retryFor(clock, globals['dial-timeout'], () => srvEndpoints(globals, dns));
  if (globals['insecure-transport']) return resolved;
  return resolved.map((endpoint) => (endpoint.includes('://') ? endpoint : `https://${endpoint}`));
}

export type TlsFlags = Pick<Globals, 'cacert' | 'cert' | 'key'> & Partial<Globals>;

/** Where confetd-setup installs the directory that `certs init` has created for a host. */
const HOST_CERTIFICATES = '/etc/confetd/certs';

/**
 * Falls back to this host's client certificate, if the user may read it, when `endpoints` include https:// URLs that came
 * from the local daemon, as with `--cluster`. Doesn't apply if the user has set endpoints or certificates.
 */
export async function withHostCertificate(
  globals: Globals,
  endpoints: readonly string[],
  deps: Pick<CliDeps, 'readFile'>,
): Promise<TlsFlags> {
  const { cacert, cert, key } = globals;
  const isDefault =
    globals.endpoints.join() === GLOBAL_FLAGS.endpoints.default.join() && cacert + cert + key === '';
  if (!isDefault || !endpoints.some((endpoint) => endpoint.startsWith('https://'))) return globals;
  const hostFiles = {
    cacert: `${HOST_CERTIFICATES}/ca.crt`,
    cert: `${HOST_CERTIFICATES}/client.crt`,
    key: `${HOST_CERTIFICATES}/client.key`,
  };
  return await deps.readFile(hostFiles.key).then(
    () => ({ ...globals, ...hostFiles }),
    () => globals,
  );
}

const TLS_FLAGS = { cacert: 'cacert', cert: 'cert', key: 'key' };

/**
 * Reads and checks the TLS files. The returned function reads them again when they have changed, because a command such
 * as `register` may run for longer than a certificate is valid. `flags` are the names of the files' flags.
 */
export async function loadTlsOptions(
  globals: TlsFlags,
  deps: CliDeps,
  flags = TLS_FLAGS,
): Promise<() => Promise<TlsOptions>> {
  const read = () => readTlsOptions(globals, deps, flags);
  const paths = [globals.cert, globals.key, globals.cacert].filter((path) => path !== '');
  if (paths.length === 0) {
    const options = await read();
    return async () => options;
  }
  const log = logTo((_level, _fields, message) => void deps.stderr(`warning: ${message}\n`), 'warn');
  const { loadReloadableTls } = await importReloadableTls();
  return await loadReloadableTls(paths, { clock: deps.clock, log, read });
}

async function readTlsOptions(
  globals: TlsFlags,
  deps: CliDeps,
  flags: typeof TLS_FLAGS,
): Promise<TlsOptions> {
  const { cacert, cert, key } = globals;
  if ((cert === '') !== (key === ''))
    throw new ExitError(EXIT.badArguments, 'the client certificate and its key must be given together');
  const read = async (flag: string, path: string) => {
    if (path === '') return undefined;
    try {
      return { name: `--${flag} ${path}`, pem: await deps.readFile(path) };
    } catch (error) {
      const reason = systemCode(error) === 'ENOENT' ? 'no such file or directory' : messageOf(error);
      throw new ExitError(EXIT.badArguments, `open ${path}: ${reason}`);
    }
  };
  const files = {
    ca: await read(flags.cacert, cacert),
    cert: await read(flags.cert, cert),
    key: await read(flags.key, key),
    skipVerify: globals['insecure-skip-tls-verify'] ?? false,
  };
  // Imported on demand: it loads Node's TLS, which `version` and `--help` don't need.
  const { tlsOptions } = await importTlsOptions();
  try {
    return tlsOptions(files, { cert: flags.cert, ca: flags.cacert });
  } catch (error) {
    throw new ExitError(EXIT.badArguments, messageOf(error));
  }
}
