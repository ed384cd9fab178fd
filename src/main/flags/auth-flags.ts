import { createPrivateKey, createPublicKey, createSecretKey, type KeyObject } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { ConfetdError, messageOf, parseDuration } from '../../lib/index.js';
import type { Clock, Random } from '../../lib/io/index.js';
import type { TokenProvider } from '../../store/auth/index.js';
import { SimpleTokens } from '../../store/auth/index.js';
import type { DaemonFlags } from './flags.js';

const OPTIONS = ['sign-method', 'pub-key', 'priv-key', 'ttl'] as const;
type JwtSettings = Partial<Record<(typeof OPTIONS)[number], string>>;

/** The kinds of keys by the beginning of the method's name, as Node.js names them. */
const KEY_TYPES: Readonly<Record<string, string>> = { RS: 'rsa', PS: 'rsa', ES: 'ec', Ed: 'ed25519' };
const METHOD = /^(?:(?:RS|PS|ES|HS)(?:256|384|512)|EdDSA)$/;
const DEFAULT_TTL = '5m';

/** The tokens that --auth-token asks for. Fails with `config` for settings that can't work. */
export async function createTokens(
  flags: Pick<DaemonFlags, 'auth-token' | 'auth-token-ttl'>,
  ports: { readonly clock: Clock; readonly random: Random },
): Promise<TokenProvider> {
  const [kind, ...settings] = flags['auth-token'].split(',');
  // Other values are tokens for vault or consul, which have no effect here.
  if (kind !== 'jwt') return new SimpleTokens({ ...ports, ttlMs: flags['auth-token-ttl'] * 1000 });
  const {
    'sign-method': algorithm = '',
    'pub-key': pub,
    'priv-key': priv,
    ttl = DEFAULT_TTL,
  } = parse(settings);
  if (!METHOD.test(algorithm))
    throw wrong(`sign-method is ${JSON.stringify(algorithm)}: expected RS256, PS256, ES256, HS256 or EdDSA`);
  const ttlMs = parseDuration(ttl);
  if (ttlMs === undefined || ttlMs <= 0)
    throw wrong(`ttl is ${JSON.stringify(ttl)}: expected a duration such as 10m`);
  const signWith = priv === undefined ? undefined : await keyIn(priv, 'priv-key', algorithm);
  const verifyWith =
    pub === undefined || isSecret(algorithm) ? publicPart(signWith) : await keyIn(pub, 'pub-key', algorithm);
  if (verifyWith === undefined)
    throw wrong(
      isSecret(algorithm)
        ? 'priv-key is missing: expected the file of the secret'
        : 'pub-key and priv-key are missing: expected at least one',
    );
  if (signWith !== undefined && publicPart(signWith)?.equals(verifyWith) === false)
    throw wrong('pub-key and priv-key do not belong together');
  // biome-ignore lint/style/noRestrictedImports: loads only this file, on demand
  const { JwtTokens } = await import('../../store/auth/jwt-tokens.js');
  return new JwtTokens({ clock: ports.clock, algorithm, verifyWith, signWith, ttlMs });
}

function parse(settings: readonly string[]): JwtSettings {
  const found: JwtSettings = {};
  for (const setting of settings) {
    const [, name = setting, value = ''] = /^([^=]*)=(.*)$/.exec(setting) ?? [];
    const option = OPTIONS.find((known) => known === name);
    if (option === undefined || value === '')
      throw wrong(
        `${JSON.stringify(name)} is not a setting with a value: expected ${OPTIONS.join('=…, ')}=…`,
      );
    if (found[option] !== undefined) throw wrong(`${option} is set twice`);
    found[option] = value;
  }
  return found;
}

function isSecret(algorithm: string): boolean {
  return algorithm.startsWith('HS');
}

/** What checks a signature made with this key. */
function publicPart(key: KeyObject | undefined): KeyObject | undefined {
  return key?.type === 'private' ? createPublicKey(key) : key;
}

async function keyIn(path: string, option: 'pub-key' | 'priv-key', algorithm: string): Promise<KeyObject> {
  let key: KeyObject;
  try {
    const content = await readFile(path);
    if (isSecret(algorithm)) return createSecretKey(content);
    key = option === 'pub-key' ? createPublicKey(content) : createPrivateKey(content);
  } catch (error) {
    throw wrong(`${option}: can't read a key from ${path}: ${messageOf(error)}`);
  }
  const expected = KEY_TYPES[algorithm.slice(0, 2)];
  if (key.asymmetricKeyType === expected) return key;
  throw wrong(
    `${option}: ${path} has a key of type ${key.asymmetricKeyType}, and ${algorithm} needs ${expected}`,
  );
}

function wrong(problem: string): ConfetdError {
  return new ConfetdError('config', `--auth-token jwt: ${problem}`);
}

/** The password in --root-password-file; undefined without the flag. Fails with `config` if there is none. */
export async function readRootPassword(path: string): Promise<string | undefined> {
  if (path === '') return undefined;
  let password: string;
  try {
    password = (await readFile(path, 'utf8')).replace(/\r?\n$/, '');
  } catch (error) {
    throw new ConfetdError('config', `--root-password-file: can't read ${path}: ${messageOf(error)}`);
  }
  if (password !== '') return password;
  throw new ConfetdError(
    'config',
    `--root-password-file: ${path} is empty: expected the new password of root`,
  );
}
