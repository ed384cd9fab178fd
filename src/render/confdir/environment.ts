import { hostname } from 'node:os';
import type { Fields } from './toml/fields.js';

export type Environment = Readonly<Record<string, string | undefined>>;

/** Matches `${…}` references, and `$${`, which stands for a literal `${`. */
const REFERENCE = /\$\$\{|\$\{([^}]*)\}?/g;
const NAME = /^([A-Za-z_][A-Za-z0-9_]*)(?::-(.*))?$/s;

/**
 * Expands `${NAME}` and `${NAME:-default}` in a value, as a shell would. Commands aren't expanded, because they run
 * with their own environment. Returns undefined if a variable isn't set; the error has then been reported to `fields`.
 */
export function fromEnvironment(
  fields: Fields,
  key: string,
  value: string | undefined,
  env: Environment,
): string | undefined {
  if (value === undefined || !value.includes('${')) return value;
  let wrong: string | undefined;
  const text = value.replace(REFERENCE, (written, inner: string | undefined) => {
    if (inner === undefined) return '${';
    const [, name, fallback] = (written.endsWith('}') ? NAME.exec(inner) : null) ?? [];
    if (name === undefined) {
      wrong ??= `${key}: ${JSON.stringify(written)} is not a valid reference: write \${NAME} or \${NAME:-default}, or $\${ for the text itself`;
      return '';
    }
    const found = env[name];
    if (found !== undefined && (found !== '' || fallback === undefined)) return found;
    if (fallback === undefined)
      wrong ??= `${key}: the environment variable ${name} isn't set: set it, or write \${${name}:-default}`;
    return fallback ?? '';
  });
  if (text.includes('\0')) wrong ??= `${key} holds a NUL character: remove it`;
  return wrong === undefined ? text : fields.error(key, wrong);
}

/**
 * Wraps an environment so that every variable that is read is recorded in `used`. HOSTNAME always has a value: shells
 * set it without exporting it, and a service has none.
 */
export function recorded(env: Environment, used: Record<string, string>): Environment {
  return new Proxy(env, {
    get: (variables, name) => {
      const value = typeof name === 'string' ? (variables[name] ?? fallback(name)) : undefined;
      if (typeof name === 'string' && value !== undefined) used[name] = value;
      return value;
    },
  });
}

function fallback(name: string): string | undefined {
  return name === 'HOSTNAME' ? hostname() : undefined;
}
