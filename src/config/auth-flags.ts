// The flags of authentication that name files or have a syntax of their own: --auth-token and --root-password-file.

import { createPrivateKey, createPublicKey, createSecretKey, type KeyObject } from 'node:crypto';
import { readSmallFile } from '../lib/fs/index.ts';
import { ConfetdError, messageOf, parseDuration } from '../lib/index.ts';
import type { Clock, Random } from '../lib/io/index.ts';
import { decodeText } from '../lib/text/index.ts';
import { importJwtTokens, SimpleTokens, type TokenProvider } from '../store/auth/index.ts';
import type { DaemonFlags } from './flags.ts';

const JWT_OPTIONS = ['sign-method', 'pub-key', 'priv-key', 'ttl'] as const;
type JwtSettings = Partial<Record<(typeof JWT_OPTIONS)[number], string>>;

/** Node's name of the key type, by the first two letters of the signing method. */
const KEY_TYPES: Readonly<Record<string, string>> = { RS: 'rsa', PS: 'rsa', ES: 'ec', Ed: 'ed25519' };
const SIGN_METHOD = /^(?:(?:RS|PS|ES|HS)(?:256|384|512)|EdDSA)$/;
const DEFAULT_TTL = '5m';

/**
 * Creates the token provider that --auth-token describes.
 * @throws `config` for settings that can't work.
 */
export async function createTokens(
  flags: Pick<DaemonFlags, 'auth-token' | 'auth-token-ttl'>,
  deps: { readonly clock: Clock; readonly random: Random },
): Promise<TokenProvider> {
  const [kind, ...settings] = flags['auth-token'].split(',');
  // Other values are tokens for vault or consul, which have no effect here.
  if (kind !== 'jwt') return new SimpleTokens({ ...deps, ttlMs: flags['auth-token-ttl'] * 1000 });
  const {
    'sign-method': algorithm = '',
    'pub-key': publicKeyFile,
    'priv-key': privateKeyFile,
    ttl = DEFAULT_TTL,
  } = parseJwtSettings(settings);
  if (!SIGN_METHOD.test(algorithm))
    throw jwtError(
      `sign-method is ${JSON.stringify(algorithm)}: expected RS256, PS256, ES256, HS256 or EdDSA`,
    );
  const ttlMs = parseDuration(ttl);
  if (ttlMs === undefined || ttlMs <= 0)
    throw jwtError(`ttl is ${JSON.stringify(ttl)}: expected a duration such as 10m`);
  const signWith =
    privateKeyFile === undefined ? undefined : await readKey(privateKeyFile, 'priv-key', algorithm);
  const verifyWith =
    publicKeyFile === undefined || isHmac(algorithm)
      ? verificationKey(signWith)
      : await readKey(publicKeyFile, 'pub-key', algorithm);
  if (verifyWith === undefined)
    throw jwtError(
      isHmac(algorithm)
        ? 'priv-key is missing: expected the file of the secret'
        : 'pub-key and priv-key are missing: expected at least one',
    );
  if (signWith !== undefined && verificationKey(signWith)?.equals(verifyWith) === false)
    throw jwtError('pub-key and priv-key do not belong together');
  const { JwtTokens } = await importJwtTokens();
  return new JwtTokens({ clock: deps.clock, algorithm, verifyWith, signWith, ttlMs });
}

function parseJwtSettings(settings: readonly string[]): JwtSettings {
  const parsed: JwtSettings = {};
  for (const setting of settings) {
    const [, name = setting, value = ''] = /^([^=]*)=(.*)$/.exec(setting) ?? [];
    const option = JWT_OPTIONS.find((known) => known === name);
    if (option === undefined || value === '')
      throw jwtError(
        `${JSON.stringify(name)} is not a setting with a value: expected ${JWT_OPTIONS.join('=…, ')}=…`,
      );
    if (parsed[option] !== undefined) throw jwtError(`${option} is set twice`);
    parsed[option] = value;
  }
  return parsed;
}

function isHmac(algorithm: string): boolean {
  return algorithm.startsWith('HS');
}

/** The key that verifies the signatures of `key`: its public key, or an HMAC secret itself. */
function verificationKey(key: KeyObject | undefined): KeyObject | undefined {
  return key?.type === 'private' ? createPublicKey(key) : key;
}

async function readKey(path: string, option: 'pub-key' | 'priv-key', algorithm: string): Promise<KeyObject> {
  let key: KeyObject;
  try {
    const content = await readSmallFile(path);
    if (isHmac(algorithm)) return createSecretKey(content);
    key = option === 'pub-key' ? createPublicKey(content) : createPrivateKey(content);
  } catch (error) {
    throw jwtError(`${option}: can't read a key from ${path}: ${messageOf(error)}`);
  }
  const expected = KEY_TYPES[algorithm.slice(0, 2)];
  if (key.asymmetricKeyType === expected) return key;
  throw jwtError(
    `${option}: ${path} has a key of type ${key.asymmetricKeyType}, and ${algorithm} needs ${expected}`,
  );
}

function jwtError(problem: string): ConfetdError {
  return new ConfetdError('config', `--auth-token jwt: ${problem}`);
}

/**
 * Reads the password in --root-password-file; undefined if the flag isn't set.
 * @throws `config` if the file is unreadable or empty.
 */
export async function readRootPassword(path: string): Promise<string | undefined> {
  if (path === '') return undefined;
  let password: string;
  try {
    password = decodeText(await readSmallFile(path), path).replace(/\r?\n?$/, '');
  } catch (error) {
    throw new ConfetdError('config', `--root-password-file: can't read ${path}: ${messageOf(error)}`);
  }
  if (password !== '') return password;
  throw new ConfetdError(
    'config',
    `--root-password-file: ${path} is empty: expected the new password of root`,
  );
}
