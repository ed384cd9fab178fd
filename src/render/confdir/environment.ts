import { hostname } from 'node:os';
import type { Setting } from './settings/setting.ts';
import type { Fields } from './toml/fields.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/** Matches `${…}` references, and `$${`, which stands for a literal `${`. */
const REFERENCE = /\$\$\{|\$\{([^}]*)\}?/g;
const NAME = /^([A-Za-z_][A-Za-z0-9_]*)(?::-(.*))?$/s;

/**
 * Expands `${NAME}` and `${NAME:-default}` in a value, as a shell would. Commands aren't expanded, because they run
 * with their own environment. Returns undefined if a variable isn't set; the error has then been reported to `fields`.
 */
export function expandVariables(
  fields: Fields,
  key: string,
  value: string | undefined,
  env: Environment,
): string | undefined {
  if (value === undefined || !value.includes('${')) return value;
  let error: string | undefined;
  const text = value.replace(REFERENCE, (written, inner: string | undefined) => {
    if (inner === undefined) return '${';
    const [, name, fallback] = (written.endsWith('}') ? NAME.exec(inner) : null) ?? [];
    if (name === undefined) {
      error ??= `${key}: ${JSON.stringify(written)} is not a valid reference: write \${NAME} or \${NAME:-default}, or $\${ for the text itself`;
      return '';
    }
    const variable = env[name];
    if (variable !== undefined && (variable !== '' || fallback === undefined)) return variable;
    if (fallback === undefined)
      error ??= `${key}: the environment variable ${name} isn't set: set it, or write \${${name}:-default}`;
    return fallback ?? '';
  });
  if (text.includes('\0')) error ??= `${key} contains a NUL character: remove it`;
  return error === undefined ? text : fields.error(key, error);
}

/** Reads a text, and expands its variables as {@link expandVariables} does. */
export function readExpanded(
  fields: Fields,
  setting: Setting<string, string | undefined>,
  env: Environment,
): string | undefined {
  return expandVariables(fields, setting.key, setting.read(fields), env);
}

/**
 * Wraps an environment so that every variable that is read is recorded in `used`. HOSTNAME always has a value: shells
 * set it without exporting it, and a systemd service doesn't get it.
 */
export function recordingEnvironment(env: Environment, used: Record<string, string>): Environment {
  return new Proxy(env, {
    get: (variables, name) => {
      if (typeof name !== 'string') return undefined;
      const value = variables[name] ?? (name === 'HOSTNAME' ? hostname() : undefined);
      if (value !== undefined) used[name] = value;
      return value;
    },
  });
}
