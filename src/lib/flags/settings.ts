import { ConfetdError } from '../errors.js';
import { didYouMeanClause } from '../text/did-you-mean.js';
import { type FlagValue, type FlagValues, type GivenFlags, parseFlagValue } from './parse.js';
import type { FlagSet, FlagSpec } from './spec.js';

/** Where a flag's value came from, for messages and `--help`. */
export type Origin = 'flag' | 'default' | { readonly variable: string } | { readonly file: string };

export interface SettingsOptions {
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** Prefixes such as `CONFETD_`, `ETCD_` and `CONFD_`; the first one for which a variable is set takes precedence. */
  readonly envPrefixes?: readonly string[];
  /** A configuration file's entries by flag name, and its path. */
  readonly file?: { readonly path: string; readonly entries: Readonly<Record<string, unknown>> };
  /** Variables that don't correspond to a flag but are expected, so that they cause no warning. */
  readonly knownVariables?: readonly string[];
}

export interface Settings<Flags extends FlagSet> {
  readonly values: FlagValues<Flags>;
  readonly origins: Readonly<Record<keyof Flags & string, Origin>>;
  /**
   * Warnings about unknown variables. They aren't errors, because Kubernetes injects variables with the same prefixes.
   */
  readonly warnings: readonly string[];
}

/**
 * Resolves each flag: from the command line, then the environment in the order of the prefixes, then the file, then the
 * default. Throws a `usage` error that names the flag, the variable or the file's key.
 */
export function resolveSettings<Flags extends FlagSet>(
  flags: Flags,
  given: GivenFlags,
  options: SettingsOptions = {},
): Settings<Flags> {
  const { env = {}, envPrefixes = [], file } = options;
  const values: Record<string, FlagValue> = {};
  const origins: Record<string, Origin> = {};
  const known = new Set(options.knownVariables ?? []);
  for (const [name, spec] of Object.entries(flags)) {
    const variables = envPrefixes.flatMap((prefix) =>
      [name, ...(spec.aliases ?? [])].map((alias) => prefix + variableName(alias)),
    );
    for (const variable of variables) known.add(variable);
    const [value, origin] = resolveFlag(name, spec);
    values[name] = value;
    origins[name] = origin;

    function resolveFlag(flag: string, flagSpec: FlagSpec): [FlagValue, Origin] {
      const fromCommandLine = given.given.get(flag);
      if (fromCommandLine !== undefined) return [fromCommandLine, 'flag'];
      for (const variable of variables) {
        const text = env[variable];
        // An empty variable counts as unset, as in etcd: `ETCD_NAME=` in a unit file keeps the default.
        const isSet = text !== '' || (flagSpec.kind === 'list' && flagSpec.mayBeEmpty === true);
        if (text !== undefined && isSet)
          return [parseFlagValue(flagSpec, text, `in ${variable}`), { variable }];
      }
      const entry = file?.entries[flag];
      if (file !== undefined && entry !== undefined && entry !== null) {
        return [fromFile(flagSpec, entry, `for ${flag} in ${file.path}`), { file: file.path }];
      }
      return [flagSpec.default, 'default'];
    }
  }
  const warnings = Object.keys(env)
    .filter((variable) => envPrefixes.some((prefix) => variable.startsWith(prefix)) && !known.has(variable))
    .sort()
    .map((variable) => {
      const prefix = envPrefixes.find((candidate) => variable.startsWith(candidate)) ?? '';
      const similar = [...known].filter((name) => name.startsWith(prefix));
      return `${variable} in the environment is not a known setting; it is ignored${didYouMeanClause(variable, similar)}`;
    });
  // Each value was converted by its flag's own kind.
  return { values: values as FlagValues<Flags>, origins: origins as Settings<Flags>['origins'], warnings };
}

/** `listen-client-urls` → `LISTEN_CLIENT_URLS`. */
function variableName(name: string): string {
  return name.replaceAll('-', '_').toUpperCase();
}

function fromFile(spec: FlagSpec, entry: unknown, where: string): FlagValue {
  if (Array.isArray(entry)) {
    if (spec.kind !== 'list')
      throw new ConfetdError('usage', `invalid value ${where}: expected one value, not a list`);
    return entry.map((item) => scalar(item, where));
  }
  return parseFlagValue(spec, scalar(entry, where), where);
}

function scalar(entry: unknown, where: string): string {
  if (typeof entry === 'string') return entry;
  if (typeof entry === 'number' || typeof entry === 'boolean' || typeof entry === 'bigint')
    return String(entry);
  throw new ConfetdError('usage', `invalid value ${where}: expected text, a number, true or false`);
}
