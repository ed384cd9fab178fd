import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Credential } from '../lib/credentials/index.ts';
import {
  type FlagOrigin,
  type FlagSet,
  type GivenFlags,
  parseFlags,
  resolveSettings,
  type Settings,
  type SettingsOptions,
} from '../lib/flags/index.ts';
import { ConfetdError, isExecutable, PACKAGE_ROOT } from '../lib/index.ts';
import { CONFD_DIRECTORY, CONFETD_DIRECTORY, defaultDirectory } from '../render/confdir/index.ts';
import { BACKENDS } from './confd-flags.ts';
import { type ConfigFile, readConfigFile } from './config-file.ts';
import { findCredentials } from './credentials.ts';
import { backendVariableConflicts, isIgnoredByConfd, withoutServiceVariables } from './environment.ts';
import { DAEMON_FLAGS, type DaemonFlags } from './flags.ts';
import { readLayers, usesBackend } from './layers.ts';
import { UNSUPPORTED_BACKENDS } from './unsupported-backends.ts';

interface DaemonSettings extends Pick<Settings<typeof DAEMON_FLAGS>, 'values' | 'origins'> {
  readonly credentials: readonly Credential[];
  /** About each setting that is ignored. */
  readonly warnings: readonly string[];
  /** The flags whose values follow from other settings. */
  readonly implied: Pick<DaemonFlags, 'layers' | 'prefix-mode' | 'forkSyntax'>;
  /** Undefined if the configuration file doesn't exist. */
  readonly file: ConfigFile | undefined;
}

/** Flags of confd and its fork abtreece/confd that stand for `confetd render` or `confetd validate`. */
export const PREVIEW_ALIASES = ['noop', 'diff', 'check-config', 'validate', 'preflight'] as const;

/** Flags with which the program does one thing and exits. */
export const RUN_ONCE = ['onetime', ...PREVIEW_ALIASES] as const;

/**
 * Like {@link readSettings}, but for a member or a proxy the variables of etcd count too. Other processes often share
 * their environment with an application, to which ETCD_VERSION or ETCD_PREFIX means something else.
 */
export function readDaemonSettings(
  given: GivenFlags,
  env: NodeJS.ProcessEnv,
  forkSyntax: boolean,
): DaemonSettings {
  const settings = readSettings(given, env, forkSyntax);
  const { implied, values, origins } = settings;
  // The default file may be that of a confd on the same host. It has no say if ETCD_CONFIG_FILE names another.
  const isFileReplaced = Boolean(env.ETCD_CONFIG_FILE) && origins['config-file'] === 'default';
  const isOverruled = isFileReplaced && [origins.backend, origins.node].every(isFromFileOrDefault);
  const runsStore =
    (usesBackend(implied, 'embedded') || isOverruled) && !RUN_ONCE.some((name) => values[name]);
  return runsStore ? readSettings(given, env, forkSyntax, ['CONFETD_', 'ETCD_', 'CONFD_']) : settings;
}

function isFromFileOrDefault(origin: FlagOrigin): boolean {
  return typeof origin === 'string' ? origin === 'default' : 'file' in origin;
}

/**
 * Merges the command line, the environment and the configuration file, in this order of precedence. `forkSyntax` is true if
 * the backend was given as the first argument.
 * @throws `usage` or `config`, naming the flag, the variable or the file.
 */
export function readSettings(
  given: GivenFlags,
  env: NodeJS.ProcessEnv,
  forkSyntax: boolean,
  envPrefixes = ['CONFETD_', 'CONFD_'],
): DaemonSettings {
  const { path, sources, ignored } = readSources(given, env, forkSyntax, envPrefixes);
  const { file } = sources;
  const { origins, conflicts, warnings, ...settings } = resolveSettings(DAEMON_FLAGS, given, sources);
  const values = { ...settings.values, ...splitLogin(settings.values) };
  const confdir =
    origins.confdir === 'default'
      ? defaultConfdir(values, path)
      : { directory: values.confdir, warnings: [] };
  const { layers, warnings: unusedFlags } = readLayers(values, origins);
  return {
    origins,
    values: { ...values, 'config-file': path, confdir: confdir.directory },
    implied: {
      layers,
      'prefix-mode': forkSyntax && origins['prefix-mode'] === 'default' ? 'join' : values['prefix-mode'],
      ...(forkSyntax && { forkSyntax }),
    },
    file,
    credentials: findCredentials(values, layers, settings.variables, env),
    warnings: [
      ...given.warnings,
      ...conflicts,
      ...backendVariableConflicts(layers, env),
      ...ignored,
      ...warnings,
      ...(file?.warnings ?? []),
      ...confdir.warnings,
      ...unusedFlags,
    ],
  };
}

/**
 * Returns the variables and the file that count. With a command line that is confd's, the variables that confd ignores
 * don't, and `ignored` has a warning for each: its images often use such names for themselves.
 */
function readSources(
  given: GivenFlags,
  env: NodeJS.ProcessEnv,
  forkSyntax: boolean,
  envPrefixes: readonly string[],
) {
  const variables = Object.entries(withoutServiceVariables(env));
  const unread = forkSyntax ? [] : variables.map(([name]) => name).filter(isIgnoredByConfd);
  if (unread.length > 0) {
    const others = variables.filter(([name]) => !unread.includes(name));
    const { path, sources } = withConfigFile(given, Object.fromEntries(others), envPrefixes);
    const ignored = unread.map(
      (name) =>
        `${name} has no effect, as in confd 0.16.0: for a setting of confetd, use a flag or the prefix CONFETD_`,
    );
    if (selectsOtherStore(given, sources)) return { path, sources, ignored };
  }
  return { ...withConfigFile(given, Object.fromEntries(variables), envPrefixes), ignored: [] };
}

function withConfigFile(given: GivenFlags, env: NodeJS.ProcessEnv, envPrefixes: readonly string[]) {
  const variables = {
    env,
    envPrefixes,
    defaultPrefix: 'CONFETD_DEFAULT_',
    // etcd requires the first on some processors. The others name places for all runs on a host, and are no flags.
    knownVariables: ['ETCD_UNSUPPORTED_ARCH', 'CONFETD_RUNTIME_DIR', 'CONFETD_STATE_HOME'],
  };
  const { origins, values } = resolveSettings(
    { 'config-file': DAEMON_FLAGS['config-file'] },
    given,
    variables,
  );
  const path = origins['config-file'] === 'default' ? defaultConfigFile() : values['config-file'];
  return { path, sources: { ...variables, file: readConfigFile(path, DAEMON_FLAGS) } };
}

/** Whether the keys come from a backend or from nodes that were named, as they must for confd, which has no store. */
function selectsOtherStore(given: GivenFlags, sources: SettingsOptions): boolean {
  const { backend, node, 'srv-domain': domain, 'srv-record': record } = DAEMON_FLAGS;
  const flags = { backend, node, 'srv-domain': domain, 'srv-record': record };
  const { values, origins } = resolveSettings(flags, given, sources);
  if (origins.backend !== 'default') return !values.backend.includes('embedded');
  return Object.values(origins).some((origin) => origin !== 'default');
}

/** As in etcdctl, the user name may be followed by a colon and the password, unless there is a --password. */
function splitLogin({ username, password }: Login): Login {
  const colon = password === '' ? username.indexOf(':') : -1;
  if (colon === -1) return { username, password };
  return { username: username.slice(0, colon), password: username.slice(colon + 1) };
}

type Login = Pick<DaemonFlags, 'username' | 'password'>;

const CONFIG_FILE = 'confd.toml';

/**
 * Prefers the file in the default confdir. Both directories are searched, because one may contain nothing but a file
 * that sets `confdir`.
 */
function defaultConfigFile(): string {
  const preferred = join(defaultDirectory().directory, CONFIG_FILE);
  const others = [CONFETD_DIRECTORY, CONFD_DIRECTORY].map((directory) => join(directory, CONFIG_FILE));
  return [preferred, ...others].find((path) => existsSync(path)) ?? preferred;
}

function defaultConfdir(
  { demo, 'no-render': noRender }: Pick<DaemonFlags, 'demo' | 'no-render'>,
  configFile: string,
): ReturnType<typeof defaultDirectory> {
  if (demo && isExecutable())
    throw new ConfetdError(
      'config',
      'the executable has no samples for --demo: confetd init nginx writes some',
    );
  if (demo) return { directory: PACKAGE_ROOT, warnings: [] };
  const { directory, warnings } = defaultDirectory();
  if (noRender) return { directory, warnings: [] };
  // The systemd unit of the distribution package has its own configuration file, also on a host that has run confd.
  const ignoredFile = join(directory, CONFIG_FILE);
  if (ignoredFile === configFile || !existsSync(ignoredFile)) return { directory, warnings };
  const warning = `${ignoredFile} is ignored, because the configuration file is ${configFile}: move its settings there, or select it with --config-file`;
  return { directory, warnings: [...warnings, warning] };
}

/**
 * Rewrites `confetd env --onetime`, which the fork abtreece/confd accepts, as `confetd --backend=env --onetime`.
 * Returns `argv` itself if it doesn't have that form.
 */
export function withBackendAsFlag(flags: FlagSet, argv: readonly string[]): readonly string[] {
  const given = parseFlags(flags, argv);
  const name = given.restBeforeDashes === undefined ? backendArgument(given) : undefined;
  if (name === undefined) return argv;
  const index = argv.length - given.rest.length;
  return [...argv.slice(0, index), `--backend=${name}`, ...argv.slice(index + 1)];
}

/**
 * The first argument, if it is a backend.
 * @throws `usage` if there is a --backend, too.
 */
export function backendArgument({ rest: [name = ''], given }: GivenFlags): string | undefined {
  if (![...BACKENDS, ...UNSUPPORTED_BACKENDS].includes(name)) return undefined;
  if (!given.has('backend')) return name;
  throw new ConfetdError('usage', `--backend and ${name} both select a backend: use only one of them`);
}
