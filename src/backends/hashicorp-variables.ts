import { resolve } from 'node:path';
import type { UserCredentials } from '../client/index.ts';
import { ConfetdError, parseDuration } from '../lib/index.ts';
import { isRecord, parseBool, parseJson } from '../lib/text/index.ts';
import type { SourceTiming } from './source.ts';
import type { TlsFiles } from './tls.ts';

// The environment variables of HashiCorp's Go clients (packages consul/api and vault/api), which confd uses. Each is
// honoured or rejected, because without a token or a namespace the store would show other keys. An empty one is unset.

type ProcessVariables = Readonly<Record<string, string | undefined>>;

/**
 * Reads the CONSUL_* variables. `flags` are the TLS settings of the command line, which take precedence.
 * @throws `usage`, naming the variable, if one is invalid.
 */
export function consulVariables(env: ProcessVariables, flags: TlsFiles | undefined) {
  const { CONSUL_HTTP_TOKEN_FILE: tokenFile, CONSUL_NAMESPACE: namespace, CONSUL_PARTITION: partition } = env;
  return {
    address: readAddress(env, 'CONSUL_HTTP_ADDR'),
    usesTls: readBoolean(env, 'CONSUL_HTTP_SSL') === true,
    token: { token: env.CONSUL_HTTP_TOKEN ?? '', ...(tokenFile && { tokenFile: resolve(tokenFile) }) },
    basicAuth: parseLogin(env.CONSUL_HTTP_AUTH),
    scope: { ...(namespace && { namespace }), ...(partition && { partition }) },
    tls: readTlsSettings(env, 'CONSUL', readBoolean(env, 'CONSUL_HTTP_SSL_VERIFY') === false, flags),
  };
}

/**
 * Reads the VAULT_* variables. `flags` are the TLS settings of the command line, which take precedence.
 * @throws `usage`, naming the variable, if one is invalid or unsupported.
 */
export function vaultVariables(env: ProcessVariables, flags: TlsFiles | undefined) {
  for (const [name, advice] of Object.entries(UNSUPPORTED)) if (env[name]) throw unsupported(name, advice);
  if (readBoolean(env, 'VAULT_SRV_LOOKUP') === true)
    throw unsupported('VAULT_SRV_LOOKUP', 'name the record with --srv-record');
  if (readBoolean(env, 'VAULT_DISABLE_REDIRECTS') === false)
    throw unsupported('VAULT_DISABLE_REDIRECTS=false', 'name the active node with --node');
  const agent = readAddress(env, 'VAULT_AGENT_ADDR');
  return {
    address: agent ?? readAddress(env, 'VAULT_ADDR'),
    hasAgent: agent !== undefined,
    token: env.VAULT_TOKEN ?? '',
    headers: {
      ...parseHeaders(env.VAULT_HEADERS),
      ...(env.VAULT_NAMESPACE && { 'x-vault-namespace': env.VAULT_NAMESPACE }),
    },
    timing: vaultTiming(env),
    tls: readTlsSettings(env, 'VAULT', readBoolean(env, 'VAULT_SKIP_VERIFY') === true, flags),
  };
}

const THROUGH_AGENT = 'connect through a Vault Agent with VAULT_AGENT_ADDR';

/** Variables of Vault's client that aren't supported, and what to do instead. */
const UNSUPPORTED = {
  VAULT_HTTP_PROXY: THROUGH_AGENT,
  VAULT_PROXY_ADDR: THROUGH_AGENT,
  VAULT_MFA: 'use a token, or an --auth-type that needs no second factor',
  VAULT_RATE_LIMIT: 'limit the requests with --interval',
  VAULT_WRAP_TTL: 'request any response-wrapping token in a reload command',
} as const;

function vaultTiming({
  VAULT_CLIENT_TIMEOUT: timeout,
  VAULT_MAX_RETRIES: retries,
}: ProcessVariables): SourceTiming {
  const readTimeoutMs = timeout ? parseDuration(timeout, 's') : 0;
  if (readTimeoutMs === undefined || readTimeoutMs < 0)
    throw invalid('VAULT_CLIENT_TIMEOUT', 'a duration such as 30s');
  if (retries && !/^\d+$/.test(retries)) throw invalid('VAULT_MAX_RETRIES', 'a number');
  return {
    ...(readTimeoutMs > 0 && { readTimeoutMs }),
    ...(retries && { loadAttempts: Number(retries) + 1 }),
  };
}

function readTlsSettings(
  env: ProcessVariables,
  product: 'CONSUL' | 'VAULT',
  skipVerify: boolean,
  flags: TlsFiles = {},
): { readonly tls?: TlsFiles } {
  const serverName = env[`${product}_TLS_SERVER_NAME`];
  const ca = flags.caFile === undefined ? readCa(env, product) : {};
  const client = flags.certFile === undefined ? readClientCertificate(env, product) : {};
  const variables = { ...ca.variables, ...client.variables };
  const tls = {
    ...ca,
    ...client,
    ...(Object.keys(variables).length > 0 && { variables }),
    ...(serverName && { serverName }),
    ...(skipVerify && { skipVerify }),
    ...flags,
  };
  return Object.keys(tls).length === 0 ? {} : { tls };
}

/** Of several CA variables, the first one that is set wins, in the same order as in HashiCorp's clients. */
function readCa(env: ProcessVariables, product: string): TlsFiles {
  const [file, directory] = [`${product}_CACERT`, `${product}_CAPATH`];
  if (env[file]) return { caFile: env[file], variables: { ca: file } };
  if (product === 'VAULT' && env.VAULT_CACERT_BYTES)
    return { caText: env.VAULT_CACERT_BYTES, variables: { ca: 'VAULT_CACERT_BYTES' } };
  return env[directory] ? { caDirectory: env[directory], variables: { ca: directory } } : {};
}

function readClientCertificate(env: ProcessVariables, product: string): TlsFiles {
  const [cert, key] = [`${product}_CLIENT_CERT`, `${product}_CLIENT_KEY`];
  const [certFile, keyFile] = [env[cert], env[key]];
  if (certFile && keyFile) return { certFile, keyFile, variables: { cert, key } };
  if (certFile || keyFile) throw new ConfetdError('usage', `set both ${cert} and ${key}, or neither`);
  return {};
}

function readAddress(env: ProcessVariables, name: string): string | undefined {
  const address = env[name];
  if (!address) return undefined;
  const url = address.includes('://') ? address : `http://${address}`;
  if (/^https?:/i.test(url) && URL.canParse(url)) return address;
  throw invalid(name, 'HOST:PORT, or a URL with http:// or https://; Unix sockets are not supported');
}

/** Parses `USER` or `USER:PASSWORD`. */
function parseLogin(text: string | undefined): UserCredentials | undefined {
  if (!text) return undefined;
  const [username = '', ...rest] = text.split(':');
  return { username, password: rest.join(':') };
}

function parseHeaders(text: string | undefined): Readonly<Record<string, string>> {
  if (!text) return {};
  const json = parseJson(text);
  const isHeader = ([name, value]: [string, unknown]): boolean =>
    /^[\w!#$%&'*+.^`|~-]+$/.test(name) && !/^x-vault-/i.test(name) && typeof value === 'string';
  if (!isRecord(json) || !Object.entries(json).every(isHeader))
    throw invalid('VAULT_HEADERS', 'a JSON object of strings, without names that begin with X-Vault-');
  return json as Record<string, string>;
}

function readBoolean(env: ProcessVariables, name: string): boolean | undefined {
  const text = env[name];
  if (!text) return undefined;
  const value = parseBool(text);
  if (value === undefined) throw invalid(name, 'true or false');
  return value;
}

/** Doesn't quote the value, which may be a secret. */
function invalid(name: string, expected: string): ConfetdError {
  return new ConfetdError('usage', `invalid value in ${name}: expected ${expected}`);
}

function unsupported(name: string, advice: string): ConfetdError {
  return new ConfetdError('usage', `${name} is not supported: unset it, and ${advice}`);
}
