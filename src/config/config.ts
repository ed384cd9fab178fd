import { existsSync } from 'node:fs';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import type { Credential } from '../lib/credentials/index.ts';
import {
  describeOrigin,
  type FlagOrigin,
  type GivenFlags,
  overriddenWarning,
  parseFlags,
  type Settings,
} from '../lib/flags/index.ts';
import { ConfetdError } from '../lib/index.ts';
import type { LogLevel } from '../lib/io/index.ts';
import { closestMatch } from '../lib/text/index.ts';
import { defaultWait, type KeyMatching, type LoadOptions, PREFIX_MODES } from '../render/confdir/index.ts';
import type { ExecSettings } from '../services/index.ts';
import { BACKENDS } from './confd-flags.ts';
import { CONFD_IGNORED_REASONS } from './confd-fork-flags.ts';
import { execSettings } from './config-file.ts';
import { dataDirectory } from './data-directory.ts';
import { ETCD_IGNORED_REASONS, FEATURE_GATES, parseFeatureGates } from './etcd-ignored-flags.ts';
import { DAEMON_FLAGS, type DaemonFlags } from './flags.ts';
import { backendNames, servesKeys, usesBackend } from './layers.ts';
import { PREVIEW_ALIASES, RUN_ONCE, readDaemonSettings, withBackendAsFlag } from './settings.ts';
import { checkSnapshotFlags } from './snapshot-flags.ts';
import { SUBCOMMAND_SUMMARIES } from './subcommand-summaries.ts';
import { TLS_FILE_FLAGS } from './tls-flags.ts';
import { checkTlsFlags } from './tls-settings.ts';
import { checkUnsupportedBackendFlags } from './unsupported-backends.ts';

/**
 * The configuration from the command line, the environment and the configuration file. Relative paths are relative to
 * the working directory.
 */
export interface Config {
  readonly flags: DaemonFlags;
  readonly logLevel: LogLevel;
  /** Whether --listen-client-urls was given: a daemon that only renders opens no port otherwise. */
  readonly clientUrlsGiven: boolean;
  /** Whether --initial-advertise-peer-urls was given. */
  readonly peerUrlsGiven: boolean;
  /** Whether --timeout was given: a one-shot run waits for other one-shot runs without a limit otherwise. */
  readonly timeoutGiven: boolean;
  /** The words after `--`, if any. */
  readonly command: readonly string[] | undefined;
  /** The command that a daemon supervises, if any. */
  readonly exec: ExecSettings | undefined;
  /** The passwords and tokens among the settings. */
  readonly credentials: readonly Credential[];
  /** Messages to log once the log exists. */
  readonly warnings: readonly string[];
}

/** Flags whose users read the log. */
const LOG_REQUESTS = ['log-level', 'log-format', 'keep-stage-file'] as const;

/** Each log level, and the level names of etcd and confd that map to it. */
const LOG_LEVELS: readonly (readonly [LogLevel, readonly string[]])[] = [
  ['debug', ['debug', 'trace']],
  ['info', ['info', 'notice']],
  ['warn', ['warn', 'warning']],
  ['error', ['error', 'dpanic', 'panic', 'fatal', 'crit', 'critical']],
];

/**
 * Reads and checks the daemon's configuration. Returns undefined if help was requested.
 * @throws `usage` or `config`, naming the flag, the variable or the file.
 */
export function readConfig(argv: readonly string[], env: NodeJS.ProcessEnv): Config | undefined {
  const args = withBackendAsFlag(DAEMON_FLAGS, argv);
  const given = parseFlags(DAEMON_FLAGS, args);
  if (given.help) return undefined;
  const command = commandAfterDashes(given);
  const settings = readDaemonSettings(given, env, args !== argv);
  const { origins, file, implied } = settings;
  const values = { ...settings.values, ...resolveTlsPaths(settings) };
  const path = values['config-file'];
  const warnings = [...settings.warnings];
  if (file === undefined && origins['config-file'] !== 'default') {
    warnings.push(`--config-file ${path}: no such file; using defaults`);
  }
  const usesPreflightTimeout = values.preflight && origins['preflight-timeout'] !== 'default';
  const timeout = usesPreflightTimeout ? values['preflight-timeout'] : values.timeout;
  const warnOverridden = (loser: keyof typeof origins, winner: keyof typeof origins): void => {
    if (origins[loser] === 'default') return;
    warnings.push(
      overriddenWarning(describeOrigin(loser, origins[loser]), describeOrigin(winner, origins[winner])),
    );
  };
  if (timeout !== values.timeout) warnOverridden('timeout', 'preflight-timeout');
  if (values.debug && values['log-level'].toLowerCase() !== 'debug') warnOverridden('log-level', 'debug');
  const flags = { ...values, ...withSchemes(values), ...implied, timeout };
  // A one-shot run prints its result. It logs its steps only if a log is asked for.
  const isQuiet = flags.onetime && LOG_REQUESTS.every((name) => origins[name] === 'default');
  const levelName = isQuiet ? 'warn' : flags['log-level'].toLowerCase();
  const logLevel = flags.debug ? 'debug' : LOG_LEVELS.find(([, names]) => names.includes(levelName))?.[0];
  if (logLevel === undefined) {
    throw new ConfetdError(
      'config',
      `not a valid level: ${JSON.stringify(flags['log-level'])} (--log-level): expected debug, info, warn or error`,
    );
  }
  if (flags['no-render'] && backendNames(flags) !== 'embedded') {
    throw new ConfetdError(
      'usage',
      `--no-render and --backend ${backendNames(flags)} leave nothing to do: remove one of them`,
    );
  }
  if (flags['report-ttl'] < 1_000)
    throw new ConfetdError(
      'usage',
      '--report-ttl must be at least 1s; to write no reports, use --report=false',
    );
  if (flags['election-timeout'] < 5 * flags['heartbeat-interval']) {
    throw new ConfetdError(
      'usage',
      `--election-timeout (${flags['election-timeout']} ms) must be at least 5 times --heartbeat-interval (${flags['heartbeat-interval']} ms)`,
    );
  }
  if (flags.reveal && !RUN_ONCE.some((name) => flags[name])) {
    throw new ConfetdError(
      'usage',
      '--reveal is not for a daemon, which would log secrets: run confetctl why --reveal DEST, or write sensitive = false in the resource',
    );
  }
  rejectNegativeDurations(flags);
  checkDependentFlags(flags);
  checkTemplateSet(flags);
  checkReportedVersion(flags['reported-version']);
  rejectUnsupportedFlags(flags);
  warnings.push(
    ...checkUnsupportedBackendFlags(settings, flags.strict),
    ...ignoredFlagWarnings(origins, flags),
  );
  if (command !== undefined) checkCommandIsAllowed(flags);
  const exec = execSettings(file, command);
  if (exec !== undefined && flags['no-render'])
    warnings.push(`[exec] in ${path} has no effect with --no-render: no files are rendered`);
  const clientUrlsGiven = origins['listen-client-urls'] !== 'default';
  // As in etcd, a member that listens on other URLs must say where clients can reach it.
  const isMember = usesBackend(flags, 'embedded') && flags.proxy === 'off';
  if (clientUrlsGiven && isMember && origins['advertise-client-urls'] === 'default') {
    throw new ConfetdError(
      'usage',
      '--advertise-client-urls is required when --listen-client-urls is set explicitly',
    );
  }
  checkSnapshotFlags(flags, origins, isMember);
  const runsOnce = RUN_ONCE.some((flag) => flags[flag]);
  if (flags.ephemeral && isMember && !runsOnce) {
    throw new ConfetdError(
      'usage',
      '--ephemeral is not for a member, which stays part of its cluster until `confetctl member remove`: remove the flag, or run this host with --backend etcdv3 or --proxy on',
    );
  }
  if (!runsOnce && (servesKeys(flags) || clientUrlsGiven)) warnings.push(...checkTlsFlags(flags, origins));
  const peerUrlsGiven = origins['initial-advertise-peer-urls'] !== 'default';
  return {
    flags,
    logLevel,
    clientUrlsGiven,
    timeoutGiven: origins.timeout !== 'default',
    peerUrlsGiven,
    command,
    exec,
    credentials: settings.credentials,
    warnings,
  };
}

/**
 * Resolves relative TLS paths in the configuration file against that file's directory. If nothing exists there, a path
 * stays relative to the working directory, as in etcd.
 */
function resolveTlsPaths({
  values,
  origins,
}: Pick<Settings<typeof DAEMON_FLAGS>, 'values' | 'origins'>): Partial<DaemonFlags> {
  const found: Record<string, string> = {};
  for (const name of TLS_FILE_FLAGS) {
    const [path, origin] = [values[name], origins[name]];
    if (path === '' || isAbsolute(path) || typeof origin === 'string' || !('file' in origin)) continue;
    const resolved = join(dirname(origin.file), path);
    if (existsSync(resolved)) found[name] = resolved;
  }
  return found;
}

/** etcd's old flags, such as --peer-addr, take HOST:PORT instead of a URL. */
function withSchemes(flags: Omit<DaemonFlags, 'layers'>) {
  const complete = (urls: readonly string[]) =>
    urls.map((url) => (/^[^/]+:\d+$/.test(url) ? `http://${url}` : url));
  return {
    // Each URL serves both gRPC and HTTP.
    'listen-client-urls': complete([...flags['listen-client-urls'], ...flags['listen-client-http-urls']]),
    'advertise-client-urls': complete(flags['advertise-client-urls']),
    'listen-peer-urls': complete(flags['listen-peer-urls']),
    'initial-advertise-peer-urls': complete(flags['initial-advertise-peer-urls']),
  };
}

/** The backends in which confd lets a Go template read any key that begins with an entry of `keys`. */
const SELECTIONS: Readonly<Record<string, KeyMatching>> = { file: 'text', consul: 'text', env: 'variables' };

/** The flags that affect how conf.d is read. */
export function confdirOptions(flags: DaemonFlags): LoadOptions {
  return {
    prefix: flags.prefix || undefined,
    templateSet: flags['template-set'] || undefined,
    prefixMode: PREFIX_MODES.find((mode) => mode === flags['prefix-mode']) ?? 'replace',
    selection: SELECTIONS[backendNames(flags)] ?? 'paths',
    secrets: flags.reveal ? 'none' : usesBackend(flags, 'vault') ? 'all' : undefined,
    dataDirectory: servesKeys(flags) ? dataDirectory(flags) : undefined,
    helpersDirectory: resolve(flags.confdir, 'helpers'),
    defaults: {
      renderTimeoutMs: flags['render-timeout'],
      maxOutputBytes: flags['max-output-bytes'],
      checkTimeoutMs: flags['check-cmd-timeout'],
      reloadTimeoutMs: flags['reload-cmd-timeout'],
      wait: defaultWait(flags.debounce, flags['batch-interval']),
    },
  };
}

/** The flags that affect each reconcile, in which the renderer renders, checks and replaces files. */
export function renderOptions(flags: DaemonFlags) {
  return {
    skipsUnavailable: flags.demo,
    isEphemeral: flags.ephemeral,
    strict: flags.strict,
    syncOnly: flags['sync-only'],
    keepStage: flags['keep-stage-file'],
    acceptSource: flags['accept-source'],
  };
}

/**
 * Returns a warning for each given flag that has no effect.
 * @throws `config` instead under --strict.
 */
function ignoredFlagWarnings(
  origins: Readonly<Record<keyof typeof DAEMON_FLAGS, FlagOrigin>>,
  flags: DaemonFlags,
): readonly string[] {
  const { strict, 'template-cache': cached, 'feature-gates': gates } = flags;
  const given = (Object.keys(origins) as (keyof typeof DAEMON_FLAGS)[]).filter(
    (flag) => origins[flag] !== 'default',
  );
  const reasons = { ...CONFD_IGNORED_REASONS, ...ETCD_IGNORED_REASONS };
  const ignored = given.filter((flag) => flag in reasons);
  const warnings = ignored.map((flag) => `--${flag} has no effect: ${reasons[flag]}`);
  for (const [gate, value] of parseFeatureGates(gates))
    warnings.push(`--feature-gates=${gate}=${value} has no effect: ${FEATURE_GATES[gate]}`);
  if (flags.proxy !== 'off' && !servesKeys(flags))
    warnings.push(
      `--proxy has no effect with --backend ${backendNames(flags)}: it forwards only to etcd or confetd, and \`confetctl status\` works without it`,
    );
  if (!cached)
    warnings.push(`--template-cache=false has no effect: ${CONFD_IGNORED_REASONS['no-template-cache']}`);
  if (strict && warnings.length > 0) throw new ConfetdError('config', `--strict: ${warnings.join('\n')}`);
  return warnings;
}

function rejectNegativeDurations(flags: DaemonFlags): void {
  for (const [name, { kind }] of Object.entries(DAEMON_FLAGS)) {
    const value = flags[name as keyof DaemonFlags];
    if (kind === 'duration' && typeof value === 'number' && value < 0)
      throw new ConfetdError('usage', `--${name} is negative: expected a duration such as 10s`);
  }
}

function checkReportedVersion(version: string): void {
  if (/^\d+\.\d+\.\d+$/.test(version)) return;
  throw new ConfetdError('usage', `--reported-version is three numbers, such as 3.4.23, not "${version}"`);
}

function checkTemplateSet(flags: DaemonFlags): void {
  const name = flags['template-set'];
  if (name === '') return;
  if (!/^\w[\w.-]*$/.test(name))
    throw new ConfetdError('usage', `--template-set is a name such as prod, not ${JSON.stringify(name)}`);
  // The backend `etcd` may read the v2 API, which has no transactions.
  if (!usesBackend(flags, 'embedded') && !usesBackend(flags, 'etcdv3'))
    throw new ConfetdError(
      'usage',
      `--template-set needs a store that changes templates and keys in one revision, which --backend ${backendNames(flags)} doesn't promise: remove the flag, or use --backend etcdv3 or the built-in store`,
    );
}

/** Rejects flags that have no effect without another flag. */
function checkDependentFlags(flags: DaemonFlags): void {
  const validates = flags['check-config'] || flags.validate;
  if (flags['mock-data'].length > 0 && !flags.validate)
    throw new ConfetdError('usage', '--mock-data needs --validate');
  if (flags.resource !== '' && !validates)
    throw new ConfetdError('usage', '--resource needs --check-config or --validate');
}

/**
 * The command after `--`.
 * @throws `usage` if there are other arguments.
 */
function commandAfterDashes({ rest, restBeforeDashes }: GivenFlags): readonly string[] | undefined {
  const [argument] = rest.slice(0, restBeforeDashes);
  if (argument !== undefined) {
    throw new ConfetdError(
      'usage',
      `unexpected argument ${JSON.stringify(argument)}: ${hintForArgument(argument)}`,
    );
  }
  if (restBeforeDashes === undefined) return undefined;
  if (rest.length === 0 || rest[0] === '') {
    throw new ConfetdError('usage', '-- is followed by no command: add a command, or remove --');
  }
  return rest;
}

function hintForArgument(argument: string): string {
  if (/^(true|false)$/.test(argument))
    return `a flag that is on or off takes its value after an equals sign, as in --strict-reconfig-check=${argument}`;
  if (['gateway', 'grpc-proxy'].includes(argument))
    return 'use --proxy on, with the members in --initial-cluster';
  if (argument === 'help' || Object.hasOwn(DAEMON_FLAGS, argument)) return `did you mean --${argument}?`;
  if (Object.hasOwn(SUBCOMMAND_SUMMARIES, argument)) return `${argument} must come before the flags`;
  const suggestion = closestMatch(argument, [...Object.keys(SUBCOMMAND_SUMMARIES), ...BACKENDS]);
  return suggestion === undefined
    ? 'confetd takes flags, and a command after --'
    : `did you mean ${suggestion}?`;
}

/** Rejects a command unless files are rendered for it. */
function checkCommandIsAllowed(flags: DaemonFlags): void {
  const flag = [...PREVIEW_ALIASES, 'no-render' as const].find((name) => flags[name]);
  if (flag !== undefined) {
    throw new ConfetdError(
      'usage',
      `--${flag} runs no command: remove -- and the command, or remove --${flag}`,
    );
  }
}

/** @throws `config` if a flag asks for something that a member can't do, so that it isn't ignored silently. */
function rejectUnsupportedFlags(flags: DaemonFlags): void {
  if (!usesBackend(flags, 'embedded')) return;
  const discovery = (['discovery-endpoints', 'discovery-token'] as const).find((name) => flags[name] !== '');
  if (discovery !== undefined) {
    throw new ConfetdError(
      'config',
      `--${discovery} is not supported: confetd finds other members with --discovery, --discovery-srv or --initial-cluster`,
    );
  }
  const check = flags['experimental-initial-corrupt-check']
    ? '--experimental-initial-corrupt-check'
    : '--feature-gates=InitialCorruptCheck=true';
  const isRequested =
    flags['experimental-initial-corrupt-check'] ||
    parseFeatureGates(flags['feature-gates']).get('InitialCorruptCheck');
  if (isRequested === true && flags['corrupt-check-time'] === 0) {
    throw new ConfetdError(
      'config',
      `--corrupt-check-time=0 turns off the comparison that ${check} asks for: remove one of them`,
    );
  }
}
