import { ETCD_API_VERSION } from '../cli/index.ts';
import { type FlagSet, type FlagValues, flag } from '../lib/flags/index.ts';
import { CONFD_FLAGS } from './confd-flags.ts';
import { CONFD_FORK_FLAGS } from './confd-fork-flags.ts';
import { DISCOVERY_FLAGS, ETCD_FLAGS, PROXY_FLAGS } from './etcd-flags.ts';
import { under } from './headings.ts';
import type { Layer } from './layers.ts';
import { SNAPSHOT_FLAGS } from './snapshot-flags.ts';
import { TLS_FLAGS } from './tls-flags.ts';
import { UNSUPPORTED_BACKEND_FLAGS } from './unsupported-backends.ts';

const GiB = 2 ** 30;

/** The daemon's flags. They have the names of etcd's and confd's flags wherever the meaning is the same. */
export const DAEMON_FLAGS = {
  ...under('Member and cluster', {
    // The aliases of the URL flags are the names in etcd 0.4.
    name: flag.string("this member's name, unique in the cluster", { default: 'default' }),
    'data-dir': flag.string('data directory; default NAME.etcd, under systemd in $STATE_DIRECTORY'),
    'listen-client-urls': flag.values('URLs to listen on for clients', {
      aliases: ['bind-addr'],
      default: ['http://localhost:2379'],
    }),
    'advertise-client-urls': flag.values('client URLs to advertise to the rest of the cluster', {
      aliases: ['addr'],
      default: ['http://localhost:2379'],
    }),
    'listen-peer-urls': flag.values('URLs to listen on for other members; empty: none, for a lone member', {
      aliases: ['peer-bind-addr'],
      mayBeEmpty: true,
      default: ['http://localhost:2380'],
    }),
    'initial-advertise-peer-urls': flag.values('peer URLs to advertise to the rest of the cluster', {
      aliases: ['peer-addr'],
      default: ['http://localhost:2380'],
    }),
    'initial-cluster': flag.string('initial members as NAME=PEER-URL; default: only this member'),
    'initial-cluster-token': flag.string('token that distinguishes clusters with the same initial members', {
      default: 'etcd-cluster',
    }),
    'initial-cluster-state': flag.string('new, or existing to join a cluster after `member add`', {
      default: 'new',
      oneOf: ['new', 'existing'],
    }),
    'force-new-cluster': flag.boolean(
      "start a one-member cluster from this member's data, removing all other members",
    ),
    'strict-reconfig-check': flag.boolean('reject membership changes that could lose the quorum', {
      default: true,
    }),
    'heartbeat-interval': flag.milliseconds('interval between heartbeats of the leader', 100),
    'election-timeout': flag.milliseconds('time without a leader before an election starts', 1_000),
  }),
  ...DISCOVERY_FLAGS,
  ...TLS_FLAGS,
  ...under('Serving clients', {
    'reported-version': flag.string(
      'etcd version to report to clients that require a particular one, such as 3.4.23',
      { default: ETCD_API_VERSION },
    ),
    'max-txn-ops': flag.integer('maximum operations in a transaction', { min: 1, default: 128 }),
    'max-request-bytes': flag.integer('maximum size of a request in bytes', { min: 1, default: 1_572_864 }),
    'admin-group': flag.string(
      "while authentication is disabled, serve the accounts in this Unix group, besides root and confetd's own account; '*': all accounts of this host",
    ),
    'root-password-file': flag.string('reset the password of the user root to the one in this file'),
  }),
  ...under('History, storage and snapshots', {
    'corrupt-check-time': flag.seconds(
      "interval between comparisons of the members' states; 0: never",
      3_600,
      {
        aliases: ['experimental-corrupt-check-time'],
      },
    ),
    'snapshot-count': flag.integer('applied log entries to keep for lagging members', {
      min: 0,
      default: 5000,
    }),
    'quota-backend-bytes': flag.integer('storage size that raises the NOSPACE alarm; 0: 2 GiB', { min: 0 }),
    'auto-compaction-mode': flag.string('unit of --auto-compaction-retention: periodic (time) or revision', {
      default: 'periodic',
      oneOf: ['periodic', 'revision'],
    }),
    'auto-compaction-retention': flag.string(
      'history to keep: hours, a duration such as 30m, or a number of revisions; 0: all; default 7 days, or less if history would exceed a quarter of the quota',
    ),
  }),
  ...SNAPSHOT_FLAGS,
  ...ETCD_FLAGS,
  ...PROXY_FLAGS,
  ...CONFD_FLAGS,
  ...CONFD_FORK_FLAGS,
  ...UNSUPPORTED_BACKEND_FLAGS,
  ...under('Rendering', {
    strict: flag.boolean(
      'exit at startup if conf.d or a template has a problem; with --onetime, any warning is a failure',
    ),
    demo: flag.boolean('render the samples; commands are skipped if their service is not installed'),
    'accept-source': flag.boolean(
      'at startup, release the files and hooks that are blocked because their keys seem lost or outdated; see `confetctl accept`',
    ),
    'no-render': flag.boolean('only run the store, without rendering'),
    'watch-files': flag.boolean('reload conf.d and templates when they change', { default: true }),
    report: flag.boolean("report this host's render status to the cluster, for `confetctl status`", {
      default: true,
    }),
    'report-ttl': flag.seconds(
      'how long a host that has stopped or vanished stays in `confetctl status`, and drains wait for it; a shorter time also ends the wait for a host that is only cut off; a member that has managed files stays until `confetctl forget`',
      3_600,
    ),
    ephemeral: flag.boolean(
      "this host won't come back with its files, as a pod or an autoscaled machine: when it stops after its services, no command waits for it any more; not for members",
    ),
    'state-dir': flag.string(
      'directory in which confetd records what it has written and reloaded, or none; default DATA-DIR/render for a member, else one below /var/lib/confetd-state or ~/.local/state/confetd',
    ),
    'pass-env': flag.list(
      "variable with one of confetd's own passwords or tokens, such as VAULT_TOKEN, that commands, hooks and the program after -- inherit nevertheless; may be repeated",
      { separator: ',' },
    ),
    'shutdown-timeout': flag.seconds('how long a shutdown waits for a running reload command or hook', 10),
  }),
  ...under('Backend', {
    timeout: flag.seconds(
      'how long --onetime waits for the backend, and for another confetd that uses its files (for another one-shot only if this is set); how long a supervised command waits for the keys',
      10,
      {
        // The name of this flag in the fork abtreece/confd.
        aliases: ['backend-timeout'],
      },
    ),
  }),
  ...under('Store proxy', {
    'proxy-restrict-render': flag.boolean(
      "apply --admin-group to this host's files and checks even with authentication, so that the cluster can't admit another local account",
    ),
  }),
  ...under('Logs and monitoring', {
    'log-level': flag.string('debug, info, warn or error; panic and fatal mean error', { default: 'info' }),
    debug: flag.boolean('same as --log-level debug'),
  }),
  version: flag.boolean('print the version', { isAction: true }),
} satisfies FlagSet;

export type DaemonFlags = Omit<FlagValues<typeof DAEMON_FLAGS>, 'backend'> & {
  /** The backends, lowest first. There is at least one. */
  readonly layers: readonly Layer[];
  /** Set if the backend was the first argument, as in confd's fork, whose backend `etcd` is the v3 API. */
  readonly forkSyntax?: true;
};

export const DEFAULT_QUOTA_BYTES = 2 * GiB;
