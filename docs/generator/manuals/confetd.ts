// The manual of confetd. Commands and flags are described by the definitions that --help uses.

import { CONFD_IGNORED_REASONS } from '../../../src/config/confd-fork-flags.js';
import { ETCD_IGNORED_REASONS, FEATURE_GATES } from '../../../src/config/etcd-ignored-flags.js';
import { DAEMON_FLAGS } from '../../../src/config/flags.js';
import { UNSUPPORTED_BACKEND_FLAGS } from '../../../src/config/unsupported-backends.js';
import { formatDuration } from '../../../src/lib/duration.js';
import type { FlagSet } from '../../../src/lib/flags/spec.js';
import { flagRows } from '../../../src/lib/flags/usage.js';
import { ABOUT, EXAMPLES, FLAG_SYNTAX, flagSections, splitFlags, USAGES } from '../../../src/main/help.js';
import { SUBCOMMANDS } from '../../../src/main/subcommands.js';
import { EXEC_DEFAULTS } from '../../../src/render/service/supervisor/settings.js';
import { FORWARDED_SIGNALS } from '../../../src/render/service/supervisor/supervisor.js';
import { type Block, code, flagList, helpText, type Manual, paragraph, section, terms } from './manual.js';

const FLAGS: FlagSet = DAEMON_FLAGS;

const TEMPLATE_WITHOUT_CONFD = section(
  'A template without conf.d',
  paragraph(
    'With `confetd render --template IN:OUT`, the template sees all keys. Partials and includes are looked for next to IN. OUT is replaced atomically, and keeps its mode and owner. With --diff or --exit-code, it is only compared. If one of several templates fails, nothing is printed or written.',
  ),
  paragraph(
    'A new OUT gets the mode that the umask allows, and is executable if IN is. If no template reads a key, no backend is contacted. After a success, confetd becomes the command after `--`, if there is one.',
  ),
  paragraph(
    'If IN is `-`, the template comes from standard input, and its partials from the working directory. It is Handlebars, unless you add `--language go`.',
  ),
  paragraph(
    'If IN is a directory, each file below it is rendered to the same path below OUT, without the extension `.hbs` or `.tmpl`. Partials and includes are looked for in IN, and a file that another one includes by name is not rendered by itself. Hidden directories are skipped. If OUT is IN, or inside it, only files with those extensions are rendered.',
  ),
);

const SUPERVISED_COMMAND = section(
  'A supervised command',
  paragraph(
    'confetd can run a service as its child. Put the command after `--`, or into `[exec]` in confd.toml. It starts when every file is up to date, or is blocked but exists. If no keys arrive within `--timeout`, it starts with the files in place, provided that all exist and pass their checks.',
  ),
  paragraph(
    'It is the service of all files that have neither `service` nor `reload_cmd`. When those change, it is signalled or restarted, at most once a second, and not with `--sync-only`. If it then exits within `healthy_for`, or fails its `probe`, they are rolled back and it is started again. A signal proves no reload, so it leaves the files up to date with a warning.',
  ),
  paragraph(
    'If standard input is a terminal, the command shares it, and gets Ctrl-C directly. Its descendants then take the place of its process group. Ctrl-S stops the command when it prints, but never confetd, which keeps 4 MB of output and then counts the lines that it drops.',
  ),
  paragraph(
    'When either process exits, so does the other. confetd exits with the command’s exit code, or with 0 if the command dies of its `kill_signal`.',
  ),
  terms([
    [
      'command',
      'the command; required, unless given after `--`. A text that only runs one program replaces its shell',
    ],
    [
      'reload_signal',
      'sent when files have changed: to the main process of a `service` that the command runs, or else to the command; `"none"` leaves the command alone; default: restart it',
    ],
    ['kill_signal', `sent to its process group to end it; default ${EXEC_DEFAULTS.killSignal}`],
    [
      'kill_timeout',
      `time until its process group gets SIGKILL; default ${formatDuration(EXEC_DEFAULTS.killTimeoutMs)}`,
    ],
    ['splay', `maximum random delay before a reload; default ${formatDuration(EXEC_DEFAULTS.splayMs)}`],
    [
      'healthy_for',
      `how long it must keep running after a reload; default ${formatDuration(EXEC_DEFAULTS.healthyForMs)}`,
    ],
    ['probe', 'what it must answer after that, written like the `probe` of a resource'],
  ]),
  code(
    '[exec]\ncommand = ["nginx", "-g", "daemon off;"]\nreload_signal = "SIGHUP"\nkill_signal = "SIGQUIT"\nkill_timeout = "10s"',
    'toml',
  ),
  section(
    'Render once, then run a command',
    paragraph(
      '`confetd --onetime -- COMMAND` becomes the command, as with `exec` in a shell, and ignores `[exec]`. If a file fails, or conf.d has no resource, it exits with 1 instead. The exit code is 127 if the command isn’t found, and 126 if it can’t be executed.',
    ),
    paragraph(
      'The command’s soft limit of open files is raised to the hard limit. Inherited descriptors other than the standard streams may be closed.',
    ),
  ),
);

const SIGNALS = section(
  'Signals',
  terms([
    ['SIGHUP', 'reads conf.d, templates, helpers, services and polled inputs again'],
    [
      'SIGTERM, SIGINT',
      'shuts down, and gives a running reload --shutdown-timeout. An interrupted reload stays due. A second signal ends confetd immediately',
    ],
    [FORWARDED_SIGNALS.join(', '), 'forwarded to the supervised command; SIGQUIT to its process group'],
  ]),
  paragraph('SIGUSR1 doesn’t open the inspector of Node.js: use `NODE_OPTIONS=--inspect`.'),
);

const ENVIRONMENT = section(
  'Environment',
  terms([
    [
      'CONFETD_X, ETCD_X, CONFD_X',
      'set a flag: `CONFETD_DATA_DIR` is --data-dir. Precedence: the command line, these variables in this order, then --config-file. A value that another overrides gets a warning, as does a flag that is given twice. No variable stands for --version, --help, --diff, --check-config, --validate or --preflight. The variables that Kubernetes sets for a service, such as `ETCD_PORT`, are ignored',
    ],
    [
      'CONFD_X',
      'has no effect if --backend, --node or the file selects another store, as in confd 0.16.0, which reads only `CONFD_CLIENT_CAKEYS`, `CONFD_CLIENT_CERT` and `CONFD_CLIENT_KEY`. With the backend as the first argument, all count',
    ],
    [
      'CONFETD_RUNTIME_DIR',
      'an existing directory for the socket of `confetctl render`, instead of /run, /tmp or /dev/shm; confetctl needs the same value',
    ],
    [
      'CONFETD_DEFAULT_X',
      'replaces the default of a flag, for the authors of images: every other setting overrides it, without a warning',
    ],
    [
      'ETCDCTL_ENDPOINTS',
      'the cluster for `render` and `validate`, unless --node or another backend is given',
    ],
    [
      'NODE_TLS_REJECT_UNAUTHORIZED, NODE_DEBUG, NODE_DEBUG_NATIVE, OPENSSL_CONF, SSLKEYLOGFILE, GRPC_X',
      'have no effect on confetd and confetctl, but templates and commands get them. The same goes for `NODE_OPTIONS`, in the npm package only if it has an option for TLS',
    ],
    ['NODE_EXTRA_CA_CERTS', 'more CAs to trust, only for connections for which no CA is named'],
    ['NOTIFY_SOCKET, WATCHDOG_USEC, STATE_DIRECTORY', 'set by systemd'],
  ]),
);

const FILES = section(
  'Files',
  terms([
    ['/etc/confetd/confetd.yaml', 'the settings of confetd.service'],
    ['/etc/confetd/confd.toml', 'the default of --config-file; optional; also looked for in /etc/confd'],
    ['/etc/confetd/conf.d/', 'the resources: which files to render, and which services load them'],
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

async function commands(): Promise<readonly Block[]> {
  const sections: Block[] = [];
  for (const [name, entry] of Object.entries(SUBCOMMANDS)) {
    const { usage, flags } = await entry.load();
    const { main, others } = splitFlags(flags);
    const isShared = (flag: string) => flag === 'backend' || main[flag] === FLAGS[flag];
    const own = Object.fromEntries(Object.entries(main).filter(([flag]) => !isShared(flag)));
    const blocks = [...helpText(usage.replace(/^Usage:\n/m, '')), terms(flagRows(own))];
    if (Object.keys(others).length > 0)
      blocks.push(paragraph('It also takes the daemon’s flags for conf.d and the backend: see --help-all.'));
    sections.push(section(`confetd ${name}`, ...blocks));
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
      terms(aliases),
      paragraph(
        '--batch-interval of confd’s fork is accepted too. It is like --debounce, but further changes don’t prolong the wait.',
      ),
    ),
    section(
      'Flags without effect',
      paragraph(
        'These are accepted, so that existing command lines keep working. A warning says why they have no effect.',
      ),
      paragraph(`Of etcd, also with \`experimental-\` before the name: ${ignored[0]}.`),
      paragraph(
        `In --feature-gates: ${Object.keys(FEATURE_GATES)
          .map((gate) => `\`${gate}\``)
          .join(', ')}.`,
      ),
      paragraph(
        `Of confd and its fork: ${ignored[1]}. Without a warning: --template-cache, --systemd-notify.`,
      ),
    ),
    section(
      'Flags that are refused',
      paragraph(
        '--discovery-token, --discovery-endpoints, --ca-file, --peer-ca-file. The error says what to use instead.',
      ),
      paragraph(
        `Of unsupported backends: ${flagList(Object.keys(UNSUPPORTED_BACKEND_FLAGS))}. In a file or the environment, these only get a warning, except with --strict.`,
      ),
    ),
  ];
}

export async function confetdManual(): Promise<Manual> {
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
      FILES,
      EXIT_STATUS,
      section('Examples', terms(EXAMPLES)),
    ],
    seeAlso: ['confetctl(1)', 'confetd-conf.d(5)', 'confetd-setup(8)'],
  };
}
