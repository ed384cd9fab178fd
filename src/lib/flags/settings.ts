import { ConfetdError } from '../errors.ts';
import { didYouMeanClause } from '../text/did-you-mean.ts';
import { type FlagValue, type FlagValues, type GivenFlags, isSameValue, parseFlagValue } from './parse.ts';
import type { FlagSet, FlagSpec } from './spec.ts';

/** Where a flag's value came from, for messages and `--help`. */
export type FlagOrigin = 'flag' | 'default' | { readonly variable: string } | { readonly file: string };

export interface SettingsOptions {
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** Prefixes such as `CONFETD_`, `ETCD_` and `CONFD_`; the first one for which a variable is set takes precedence. */
  readonly envPrefixes?: readonly string[];
  /** The prefix of variables that replace a flag's default: every other source overrides them, without a conflict. */
  readonly defaultPrefix?: string;
  /** A configuration file's entries by flag name, and its path. */
  readonly file?: { readonly path: string; readonly entries: Readonly<Record<string, unknown>> } | undefined;
  /** Variables that don't correspond to a flag but are expected, so that they cause no warning. */
  readonly knownVariables?: readonly string[];
}

export interface Settings<Flags extends FlagSet> {
  readonly values: FlagValues<Flags>;
  readonly origins: Readonly<Record<keyof Flags & string, FlagOrigin>>;
  /** The variables that are set for a flag, even if they are overridden, each with the name of its flag. */
  readonly variables: ReadonlyMap<string, string>;
  /** Warnings about variables and entries of the file that another source overrides with a different value. */
  readonly conflicts: readonly string[];
  /**
   * Warnings about variables that set no flag. They aren't errors, because Kubernetes injects variables with the same
   * prefixes.
   */
  readonly warnings: readonly string[];
}

/** A place that sets a flag. */
interface Source {
  readonly origin: FlagOrigin;
  /** @throws `usage` if the value is invalid. */
  readonly read: () => FlagValue;
}

/**
 * Resolves each flag: from the command line, then the environment in the order of the prefixes, then the file, then the
 * default. Throws a `usage` error that names the flag, the variable or the file's key.
 */
export function resolveSettings<Flags extends FlagSet>(
  flags: Flags,
  { given }: GivenFlags,
  options: SettingsOptions = {},
): Settings<Flags> {
  const { env = {}, envPrefixes = [], defaultPrefix, file } = options;
  const values: Record<string, FlagValue> = {};
  const origins: Record<string, FlagOrigin> = {};
  const variables = new Map<string, string>();
  const conflicts: string[] = [];
  const prefixes = prefixesInUse(envPrefixes, env);
  const defaultPrefixes = prefixesInUse(defaultPrefix === undefined ? [] : [defaultPrefix], env);
  for (const [name, spec] of Object.entries(flags)) {
    const fromCommandLine = given.get(name);
    const sources: readonly Source[] = [
      ...(fromCommandLine === undefined ? [] : [{ origin: 'flag' as const, read: () => fromCommandLine }]),
      ...variableSources(name, spec, env, prefixes),
      ...fileSources(name, spec, file),
    ];
    const defaults = variableSources(name, spec, env, defaultPrefixes);
    for (const { origin } of [...sources, ...defaults])
      if (typeof origin === 'object' && 'variable' in origin) variables.set(origin.variable, name);
    const [winner, ...others] = sources.length > 0 ? sources : defaults;
    const [value, origin] =
      winner === undefined ? [spec.default, 'default' as const] : [winner.read(), winner.origin];
    values[name] = value;
    origins[name] = origin;
    for (const other of others.filter((source) => contradicts(source, value)))
      conflicts.push(overriddenWarning(describeOrigin(name, other.origin), describeOrigin(name, origin)));
  }
  // Each value was converted by its flag's own kind.
  return {
    values: values as FlagValues<Flags>,
    origins: origins as Settings<Flags>['origins'],
    variables,
    conflicts,
    warnings: unusedVariableWarnings(flags, options),
  };
}

/** Names the place that has set a flag: `--data-dir`, `ETCD_DATA_DIR` or `data-dir in etcd.yaml`. */
export function describeOrigin(name: string, origin: FlagOrigin): string {
  if (typeof origin === 'string') return `--${name}`;
  return 'file' in origin ? `${name} in ${origin.file}` : origin.variable;
}

/** Names no values, which may be passwords. */
export function overriddenWarning(loser: string, winner: string): string {
  return `${loser} is ignored, because ${winner} takes precedence: remove one of them`;
}

/** An empty value only holds a place, as many do in etcd's sample file. */
function contradicts({ read }: Source, value: FlagValue): boolean {
  try {
    const own = read();
    return String(own) !== '' && !isSameValue(own, value);
  } catch {
    // An invalid value that isn't used is no reason to fail.
    return true;
  }
}

function isAction(spec: FlagSpec): boolean {
  return spec.kind === 'boolean' && spec.isAction === true;
}

function variablesOf(
  name: string,
  { aliases = [] }: FlagSpec,
  prefixes: readonly string[],
): readonly string[] {
  return prefixes.flatMap((prefix) => [name, ...aliases].map((alias) => prefix + variableName(alias)));
}

/** Most runs have no such variable, and needn't build the names for hundreds of flags. */
function prefixesInUse(
  prefixes: readonly string[],
  env: NonNullable<SettingsOptions['env']>,
): readonly string[] {
  const variables = Object.keys(env);
  return prefixes.filter((prefix) => variables.some((variable) => variable.startsWith(prefix)));
}

function variableSources(
  name: string,
  spec: FlagSpec,
  env: NonNullable<SettingsOptions['env']>,
  prefixes: readonly string[],
): readonly Source[] {
  if (prefixes.length === 0 || isAction(spec)) return [];
  return variablesOf(name, spec, prefixes).flatMap((variable) => {
    const text = env[variable];
    // An empty variable counts as unset, as in etcd: `ETCD_NAME=` in a unit file keeps the default.
    if (text === undefined || (text === '' && !(spec.kind === 'list' && spec.mayBeEmpty === true))) return [];
    return [{ origin: { variable }, read: () => parseFlagValue(spec, text, `in ${variable}`) }];
  });
}

function fileSources(name: string, spec: FlagSpec, file: SettingsOptions['file']): readonly Source[] {
  const entry = file?.entries[name];
  if (file === undefined || entry === undefined || entry === null) return [];
  return [{ origin: { file: file.path }, read: () => fromFile(spec, entry, `for ${name} in ${file.path}`) }];
}

function unusedVariableWarnings(
  flags: FlagSet,
  { env = {}, envPrefixes = [], defaultPrefix, knownVariables = [] }: SettingsOptions,
): readonly string[] {
  const prefixes = defaultPrefix === undefined ? envPrefixes : [defaultPrefix, ...envPrefixes];
  if (prefixesInUse(prefixes, env).length === 0) return [];
  const known = new Set(knownVariables);
  const actions = new Map<string, string>();
  for (const [name, spec] of Object.entries(flags)) {
    for (const variable of variablesOf(name, spec, prefixes)) {
      if (isAction(spec)) actions.set(variable, name);
      else known.add(variable);
    }
  }
  return Object.keys(env)
    .filter((variable) => prefixes.some((prefix) => variable.startsWith(prefix)) && !known.has(variable))
    .sort()
    .map((variable) => {
      const action = actions.get(variable);
      if (action !== undefined) return `${variable} is ignored: no variable stands for --${action}`;
      const prefix = prefixes.find((candidate) => variable.startsWith(candidate)) ?? '';
      const similar = [...known].filter((name) => name.startsWith(prefix));
      return `${variable} in the environment is not a known setting; it is ignored${didYouMeanClause(variable, similar)}`;
    });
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
