import { type FlagSet, flag } from '../lib/flags/index.ts';
import { BUILT_IN_DEFAULTS } from '../render/confdir/index.ts';
import { under } from './headings.ts';

/** Accepted so that existing command lines keep working; not listed in --help. */
const hidden = true;

/** Flags of confd's active fork (abtreece/confd) that confd itself doesn't have. */
export const CONFD_FORK_FLAGS = {
  ...under('Rendering', {
    'failure-mode': flag.string('fail-fast: with --onetime, stop at the first resource that fails', {
      default: 'best-effort',
      oneOf: ['best-effort', 'fail-fast'],
    }),
    debounce: flag.seconds(
      'render only once the keys have been unchanged for this long, but wait at most four times as long; the default for the setting `wait` of a resource',
    ),
    'batch-interval': flag.seconds('render the changes of this period together', 0, { hidden }),
    'check-cmd-timeout': flag.seconds(
      'time limit for check and verify commands, unless the resource sets one',
      BUILT_IN_DEFAULTS.checkTimeoutMs / 1_000,
    ),
    'reload-cmd-timeout': flag.seconds(
      'time limit for reload commands, unless the resource sets one',
      BUILT_IN_DEFAULTS.reloadTimeoutMs / 1_000,
    ),
  }),
  ...under("confd's spellings of render and validate", {
    'check-config': flag.boolean('alias of confetd validate --check-dest', { isAction: true }),
    validate: flag.boolean('alias of confetd validate --sync-only', { isAction: true }),
    'mock-data': flag.list('with --validate: alias of confetd validate --mock'),
    resource: flag.string('only check this file of conf.d; needs --check-config or --validate'),
    preflight: flag.boolean('alias of confetd validate --check-backend', { isAction: true }),
    'preflight-timeout': flag.seconds('how long --preflight waits for the backend', 10),
  }),
  ...under('Logs and monitoring', {
    'log-format': flag.string(
      "text (confd's format) or json; default: text, but json for a member, except in the journal",
      {
        oneOf: ['', 'text', 'json'],
      },
    ),
    'watchdog-interval': flag.seconds(
      "interval between keep-alives to systemd's watchdog; at most, and by default (0), half of WatchdogSec",
    ),
    'metrics-addr': flag.string(
      'address, such as :9100, on which to serve /metrics, /health, /ready and /readyz/render',
    ),
  }),
  ...under('Backend', {
    'dial-timeout': flag.seconds('time limit for connecting to a backend node; 0: 2 s (etcd) or 5 s'),
    'read-timeout': flag.seconds(
      'time limit for a request to etcd or Vault, or for reading all keys of another backend; 0: 15 s',
      0,
      { synonyms: ['command-timeout'] },
    ),
    'retry-max-attempts': flag.integer(
      'connection attempts with --onetime; 0: as many as fit into --timeout; a daemon retries forever',
      { min: 0 },
    ),
    'retry-base-delay': flag.seconds(
      'delay before the first retry of the backend; doubles with each retry',
      0.1,
    ),
    'retry-max-delay': flag.seconds('upper limit of the retry delay', 5),
  }),
  'write-timeout': flag.seconds('no effect', 0, { hidden }),
  'watch-error-backoff': flag.seconds('no effect', 0, { hidden }),
  'template-cache': flag.boolean('no effect', { default: true, hidden }),
  'no-template-cache': flag.boolean('no effect', { hidden }),
  'stat-cache-ttl': flag.seconds('no effect', 0, { hidden }),
  // systemd is always notified if $NOTIFY_SOCKET is set.
  'systemd-notify': flag.boolean('no effect', { hidden }),
} satisfies FlagSet;

/** Why an accepted flag has no effect; logged as a warning if the flag is set. */
export const CONFD_IGNORED_REASONS: Readonly<Record<string, string>> = {
  'write-timeout': 'confetd never writes to a backend; --read-timeout limits a request and its response',
  'watch-error-backoff':
    'a broken watch is retried after --retry-base-delay, doubled up to --retry-max-delay',
  'no-template-cache': 'a template is always recompiled when its files change',
  'stat-cache-ttl': 'templates are watched for changes',
};
