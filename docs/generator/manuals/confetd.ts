// The manual of confetd. Commands and flags are described by the definitions that --help uses.

import { CONFD_IGNORED_REASONS } from '../../../src/config/confd-fork-flags.ts';
import { ETCD_IGNORED_REASONS, FEATURE_GATES } from '../../../src/config/etcd-ignored-flags.ts';
import { DAEMON_FLAGS } from '../../../src/config/flags.ts';
import { UNSUPPORTED_BACKEND_FLAGS } from '../../../src/config/unsupported-backends.ts';
import { formatDuration } from '../../../src/lib/duration.ts';
import type { FlagSet } from '../../../src/lib/flags/spec.ts';
import { flagRows, type UsageRow } from '../../../src/lib/flags/usage.ts';
import { groupsOf } from '../../../src/lib/index.ts';
import { ABOUT, EXAMPLES, FLAG_SYNTAX, flagSections, splitFlags, USAGES } from '../../../src/main/help.ts';
import { SUBCOMMANDS } from '../../../src/main/subcommands.ts';
import { EXEC_DEFAULTS } from '../../../src/services/supervisor/settings.ts';
import { FORWARDED_SIGNALS } from '../../../src/services/supervisor/supervisor.ts';
import { type Block, code, flagList, helpText, type Manual, paragraph, section, terms } from './manual.ts';

const FLAGS: FlagSet = DAEMON_FLAGS;

const TEMPLATE_WITHOUT_CONFD = section(
  'A template without conf.d',
  paragraph(
    '`confetd render --template IN:OUT` renders the template IN to the file OUT, without a resource. If you give several templates and one fails, nothing is printed or written, and no command is run.',
  ),
  paragraph(
    'What causes the warning `TemplateMistake` in a resource, such as printing an unset `.Env.PORT`, is an error here. Only a word such as `off` in a condition, and a comparison of numbers as text whose result is right, are merely reported.',
  ),
  paragraph(
    "The template sees all keys, and finds its partials and includes next to IN, or in the working directory if IN is `-`. If no template reads a key, confetd contacts no backend. If you name no backend, it reads this host's store, and fails at once if that isn't running.",
  ),
  paragraph(
    'An existing OUT is replaced atomically, and keeps its mode and owner. A new OUT gets the mode that the umask allows, and is executable if IN is. If its template has read a private key, a value from Vault or a file that not every account may read, only its owner gets permissions. --mode sets the mode of each OUT instead. With --diff or --exit-code, confetd only compares OUT with the result.',
  ),
  paragraph(
    "If IN is a directory, each file below it is rendered to the same path below OUT, without the extension `.hbs`, `.tmpl` or `.template`. A `.template` that has only envsubst's placeholders, such as `$PORT`, is refused. Partials and includes are looked for in IN, and a file that another one includes by name is not rendered by itself. Hidden directories are skipped. If OUT is IN, or inside it, only files with those extensions are rendered.",
  ),
);

const SUPERVISED_COMMAND = section(
  'A supervised command',
  paragraph(
    'confetd can start a service as its child process. Put the command after `--`, as in `confetd -- ./server`, or into the table `[exec]` of confd.toml.',
  ),
  paragraph(
    "confetd starts the command once every file is up to date. A blocked file doesn't delay the start if confetd has rendered it earlier, and neither does a paused file that exists. An error in conf.d delays it, unless that file has a last valid version, or declares only hooks. If the backend delivers no keys within `--timeout`, the command starts with the files that are on the disk, provided that confetd has rendered all of them and they pass their checks.",
  ),
  paragraph(
    'The command counts as the service of every file whose resource has neither `service` nor `reload_cmd`. When such a file changes, confetd restarts the command, or sends it the `reload_signal`. That happens at most once a second, and never with `--sync-only`. If the command then exits within `healthy_for`, or fails its `probe`, confetd restores the previous files and starts the command again. A signal proves nothing, so after a signal the files are up to date with a warning.',
  ),
  paragraph(
    "When confetd or the command exits, so does the other. confetd exits with the command's exit code, or with 0 if the command was ended by its `kill_signal`.",
  ),
  paragraph(
    "If standard input is a terminal, the command shares the terminal, and gets Ctrl-C directly. Signals that would go to the command's process group then go to the command and its descendants.",
  ),
  paragraph('The table `[exec]` has these settings:'),
  terms([
    [
      'command',
      'the command to run; required, unless it is given after `--`. If it is a string that only runs one program, that program replaces the shell',
    ],
    [
      'reload_signal',
      'the signal that confetd sends when files have changed, instead of restarting the command. If the command runs a `service`, the signal goes to that service\'s main process. With `"none"`, the command is neither signalled nor restarted',
    ],
    [
      'kill_signal',
      'the signal that ends the command, sent to its process group; default SIGTERM, but a service whose recipe has a `stop_signal` is first stopped with that',
    ],
    [
      'kill_timeout',
      `how long confetd waits after \`kill_signal\` before it sends SIGKILL; default ${formatDuration(EXEC_DEFAULTS.killTimeoutMs)}`,
    ],
    ['splay', `maximum random delay before a reload; default ${formatDuration(EXEC_DEFAULTS.splayMs)}`],
    [
      'healthy_for',
      `how long the command must keep running after a reload; default ${formatDuration(EXEC_DEFAULTS.healthyForMs)}`,
    ],
    [
      'probe',
      'a test that the command must pass after `healthy_for`, written like the `probe` of a resource',
    ],
  ]),
  code(
    '[exec]\ncommand = ["nginx", "-g", "daemon off;"]\nreload_signal = "SIGHUP"\nkill_timeout = "10s"',
    'toml',
  ),
  section(
    'Render once, then run a command',
    paragraph(
      "`confetd --onetime -- COMMAND` renders the files, and then replaces its own process with the command, as `exec` does in a shell. The table `[exec]` is ignored. If a file fails, or conf.d has no resource, confetd exits with 1 and doesn't run the command. The exit code is 127 if the command isn't found, and 126 if it can't be executed.",
    ),
    paragraph(
      "The command's soft limit of open files is raised to the hard limit. Inherited descriptors other than the standard streams may be closed.",
    ),
  ),
);

const SIGNALS = section(
  'Signals',
  terms([
    [
      'SIGHUP',
      'confetd reads conf.d, templates, helpers, services and polled inputs again. It also checks and reloads a supervised program, once and with the files on disk, if that is the `service` of a file, or gets a `reload_signal` for one. It never restarts the program for this, tries no rejected content again, and leaves the program alone while one of its files is paused. On a terminal, SIGHUP stops confetd instead',
    ],
    [
      'SIGTERM, SIGINT',
      'confetd shuts down, after waiting up to --shutdown-timeout for a running reload. If it has to interrupt the reload, it repeats the reload at its next start. A second signal ends confetd immediately',
    ],
    [
      FORWARDED_SIGNALS.join(', '),
      'forwarded to the supervised command; SIGQUIT to its process group. If no command is running, SIGQUIT shuts confetd down',
    ],
    [
      'SIGQUIT for a supervised nginx, SIGUSR1 for HAProxy',
      "confetd shuts down as at SIGTERM, but passes this signal to the program's main process within a second, and waits for its exit without `kill_timeout`. A later SIGTERM ends that wait. A program that hasn't started yet is not started",
    ],
  ]),
  paragraph(
    "SIGUSR1 doesn't open the inspector of Node.js: with the npm package, use `NODE_OPTIONS=--inspect`.",
  ),
);

const ENVIRONMENT = section(
  'Environment',
  terms([
    [
      'CONFETD_X, ETCD_X, CONFD_X',
      'each variable sets a flag. The command line takes precedence, followed by these variables in this order, and then by --config-file. confetd warns if one value overrides another, or if a flag is given twice. There are no variables for --version, --help, --diff, --check-config, --validate and --preflight. The variables that Kubernetes sets for a Service, such as `ETCD_PORT`, are ignored',
    ],
    [
      'CONFD_X',
      "as in confd 0.16.0, only `CONFD_CLIENT_CAKEYS`, `CONFD_CLIENT_CERT` and `CONFD_CLIENT_KEY` apply if --backend, --node or the configuration file selects a backend other than confetd's own store. If the backend is the first argument, as in `confetd env`, all of the variables apply",
    ],
    [
      'CONFETD_RUNTIME_DIR',
      'an existing directory for the socket of `confetctl status`, instead of /run, /tmp or /dev/shm; confetctl needs the same value',
    ],
    [
      'CONFETD_STATE_HOME',
      'where the default state directories are, instead of /var/lib/confetd-state for root, and $XDG_STATE_HOME/confetd or ~/.local/state/confetd for others',
    ],
    [
      'CONFETD_DEFAULT_X',
      'replaces the default of a flag, for the authors of images: every other setting overrides it, without a warning',
    ],
    [
      'HTTPS_PROXY, NO_PROXY',
      'only for webhooks. Connections to the store, peers, backends and probed services never use an HTTP proxy',
    ],
    [
      'ETCDCTL_ENDPOINTS',
      'the cluster for `render` and `validate`, unless --node or another backend is given',
    ],
    [
      'NODE_TLS_REJECT_UNAUTHORIZED, NODE_DEBUG, NODE_DEBUG_NATIVE, OPENSSL_CONF, SSLKEYLOGFILE, GRPC_X',
      'confetd and confetctl ignore these variables, which may be meant for another program, but pass them on to templates and commands',
    ],
    ['NODE_EXTRA_CA_CERTS', 'additional CAs for connections without a configured CA'],
    ['NODE_NO_WARNINGS, NODE_DISABLE_COMPILE_CACHE', 'as in Node.js'],
    [
      'NODE_X',
      "The executable ignores the other variables of Node.js too, and passes them on. There are two exceptions: it doesn't start with `NODE_REPL_EXTERNAL_MODULE`, and if it was built on another architecture, it takes the code of its first file from `NODE_COMPILE_CACHE`. The npm package always does the latter, and then restarts without that variable, so don't let it name a directory that another account can write. The npm package also follows `NODE_PATH`, and `NODE_OPTIONS` unless that has an option for TLS. It may not start with `NODE_PRESERVE_SYMLINKS` or `NODE_PRESERVE_SYMLINKS_MAIN`, or with `NODE_USE_ENV_PROXY` and a proxy that is no URL",
    ],
    [
      'SSL_CERT_FILE, SSL_CERT_DIR',
      "the host's CAs, by default in /etc/ssl/certs, which are read once. Without a configured CA, they verify endpoints, backends and webhooks, but never peers or clients",
    ],
    [
      'UV_THREADPOOL_SIZE',
      'the number of threads that wait for the disk, by default 32. Rendered files use all but four, and at least one. With the default, confetd needs up to 45 tasks, plus those of its child processes, and can abort under a lower `TasksMax` or `pids.max`. With 4, it needs up to 17, but syncs one file at a time',
    ],
    ['NOTIFY_SOCKET, WATCHDOG_USEC, STATE_DIRECTORY', 'set by systemd'],
  ]),
);

const FILES = section(
  'Files',
  terms([
    ['/etc/confetd/confetd.yaml', 'the settings of confetd.service'],
    ['/etc/confetd/conf.d/', 'the resources'],
    ['/etc/confetd/templates/', 'the templates'],
    ['/var/lib/confetd/', 'the data of confetd.service'],
  ]),
);

const EXIT_STATUS = section(
  'Exit status',
  terms([
    ['0', 'success'],
    ['1', 'an error that may be temporary, a rejected setting, or with --onetime a resource that failed'],
    ['2', 'a mistake in the command line; `render` and `validate` have their own codes'],
    ['78', 'the data directory needs an operator; a restart would only repeat the error'],
  ]),
);

/** Describes each command. A flag that several commands have is described under the first of them. */
async function commands(): Promise<readonly Block[]> {
  const sections: Block[] = [];
  const describedUnder = new Map<string, string>();
  for (const [name, entry] of Object.entries(SUBCOMMANDS)) {
    const { usage, flags } = await entry.load();
    const { main, others } = splitFlags(flags);
    const rows: UsageRow[] = [];
    const repeated: (readonly [flag: string, command: string])[] = [];
    for (const [flag, spec] of Object.entries(main)) {
      if (flag === 'backend' || spec === FLAGS[flag]) continue;
      const own = flagRows({ [flag]: spec });
      const first = describedUnder.get(own.join());
      if (first === undefined) {
        describedUnder.set(own.join(), name);
        rows.push(...own);
      } else repeated.push([flag, first]);
    }
    const further = [
      ...groupsOf(repeated, ([, command]) => command).map(
        (group) => `${flagList(group.map(([flag]) => flag))} of \`confetd ${group[0][1]}\``,
      ),
      ...(Object.keys(others).length > 0
        ? ["the daemon's flags for conf.d and the backend: see --help-all"]
        : []),
    ];
    sections.push(
      section(
        `confetd ${name}`,
        ...helpText(usage.replace(/^Usage:\n/m, '')),
        terms(rows),
        ...(further.length > 0 ? [paragraph(`This command also takes ${further.join(', and ')}.`)] : []),
      ),
    );
  }
  return sections;
}

function compatibilityFlags(): readonly Block[] {
  const ignored = [ETCD_IGNORED_REASONS, CONFD_IGNORED_REASONS].map((reasons) =>
    flagList(Object.keys(reasons).toSorted()),
  );
  const aliases = Object.entries(FLAGS).flatMap(([name, { hidden, aliases: names = [] }]) =>
    hidden === true || names.length === 0 ? [] : [[`--${name}`, flagList(names)] as const],
  );
  return [
    section(
      'Other names',
      paragraph('Each of these flags is also accepted under the names that follow it.'),
      terms(aliases),
      paragraph(
        "--batch-interval of confd's fork is accepted too. It is like --debounce, but further changes don't prolong the wait.",
      ),
    ),
    section(
      'Flags without effect',
      paragraph(
        'confetd accepts the following flags so that existing command lines keep working, and warns that they have no effect.',
      ),
      paragraph(`Flags of etcd, also with \`experimental-\` before the name: ${ignored[0]}.`),
      paragraph(
        `Names in etcd's --feature-gates: ${Object.keys(FEATURE_GATES)
          .map((gate) => `\`${gate}\``)
          .join(', ')}.`,
      ),
      paragraph(
        `Flags of confd and its fork: ${ignored[1]}. The flags --template-cache and --systemd-notify are accepted without a warning.`,
      ),
    ),
    section(
      'Flags that are refused',
      paragraph(
        "confetd refuses etcd's --discovery-token, --discovery-endpoints, --ca-file and --peer-ca-file, with an error that says what to use instead.",
      ),
      paragraph(
        `confetd also refuses the flags of confd's backends that it doesn't have: ${flagList(Object.keys(UNSUPPORTED_BACKEND_FLAGS))}. In the configuration file or the environment, these flags only cause a warning, unless you add --strict.`,
      ),
    ),
  ];
}

/** Only the man page lists the files and exit codes, because the Markdown page can link to them. */
export async function confetdManual(format: 'man' | 'markdown'): Promise<Manual> {
  const flags = Object.entries(flagSections(FLAGS)).map(([heading, rows]) => section(heading, terms(rows)));
  return {
    name: 'confetd',
    manSection: 8,
    summary: 'key-value store and renderer of configuration files',
    blocks: [
      section('Synopsis', ...helpText(ABOUT), terms(USAGES)),
      section('Commands', ...(await commands()), TEMPLATE_WITHOUT_CONFD),
      section('Flags', ...helpText(FLAG_SYNTAX), ...flags, ...compatibilityFlags()),
      SUPERVISED_COMMAND,
      SIGNALS,
      ENVIRONMENT,
      ...(format === 'man' ? [FILES, EXIT_STATUS] : []),
      section('Examples', terms(EXAMPLES)),
    ],
    seeAlso: ['confetctl(1)', 'confetd-conf.d(5)', 'confetd-setup(8)'],
  };
}
