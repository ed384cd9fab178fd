import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';

/** A variable or a flag that holds a password or a token. */
export interface Credential {
  /** Such as `VAULT_TOKEN` or `--password`. */
  readonly name: string;
  /** The parts of its value that are secret. */
  readonly secrets: readonly string[];
}

interface Protection {
  /** The names that children don't inherit. */
  readonly uninherited: readonly string[];
  /** The name that replaces each secret. */
  readonly names: ReadonlyMap<string, string>;
  /** Finds the secrets; undefined if there are none. */
  readonly pattern: RegExp | undefined;
}

const THREAD_KEY = 'confetd-credentials';
/** From this length on, a secret is unlikely to occur by chance, even inside of a word. */
const LONG_LENGTH = 8;
/** A short secret that could be an ordinary word or number, such as `root` or `8080`. */
const ORDINARY = /^(?:.{1,4}|[A-Za-z]+|[\d.]+)$/s;

let protection = (getEnvironmentData(THREAD_KEY) as Protection | undefined) ?? protectionOf([], []);

/** Declares this process's credentials. Children still inherit the variables `passed`, whose values are masked too. */
export function protectCredentials(credentials: readonly Credential[], passed: readonly string[]): void {
  protection = protectionOf(credentials, passed);
  setEnvironmentData(THREAD_KEY, protection);
}

function protectionOf(credentials: readonly Credential[], passed: readonly string[]): Protection {
  const secrets = credentials
    .flatMap(({ name, secrets }) => secrets.map((secret) => ({ name, secret: secret.trim() })))
    .filter(({ secret }) => secret !== '')
    // One secret may begin with another.
    .sort((a, b) => b.secret.length - a.secret.length);
  const patterns = secrets.map(({ name, secret }) => patternOf(name, secret));
  return {
    uninherited: credentials.map(({ name }) => name).filter((name) => !passed.includes(name)),
    names: new Map(secrets.map(({ name, secret }) => [secret, name])),
    pattern: patterns.length === 0 ? undefined : new RegExp(patterns.join('|'), 'g'),
  };
}

/** Masking an ordinary word everywhere would garble messages, and show which word the password is. */
function patternOf(name: string, secret: string): string {
  const literal = RegExp.escape(secret);
  if (secret.length >= LONG_LENGTH) return literal;
  const word = `${literal}(?![A-Za-z0-9])`;
  if (!ORDINARY.test(secret)) return `(?<![A-Za-z0-9])${word}`;
  // As `env` prints it, or in a URL.
  return `(?=${literal})(?<=${name}=["']?(?:\\S{0,200}:)?)${word}|(?<=:)${literal}(?=@)`;
}

/** Replaces each secret by the name of its variable or flag, as in `[VAULT_TOKEN]`. */
export function maskCredentials(text: string): string {
  const { pattern, names } = protection;
  return pattern === undefined ? text : text.replace(pattern, (secret) => `[${names.get(secret)}]`);
}

/** The names of the variables that children don't inherit. */
export function uninheritedNames(): readonly string[] {
  return protection.uninherited;
}

/** Returns `env` without the variables that children don't inherit. */
export function withoutCredentials(env: Readonly<NodeJS.ProcessEnv>): Readonly<NodeJS.ProcessEnv> {
  const { uninherited } = protection;
  if (!uninherited.some((name) => name in env)) return env;
  return Object.fromEntries(Object.entries(env).filter(([name]) => !uninherited.includes(name)));
}
