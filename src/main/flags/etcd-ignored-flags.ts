import { type FlagSet, flag, parseFlagValue } from '../../lib/flags/index.js';
import { ConfetdError } from '../../lib/index.js';
import { closestMatch } from '../../lib/text/index.js';

const DISCOVERY = 'it is for etcd’s discovery with the v3 API: use --discovery';

/** Flags that are on or off, and why they have no effect here. */
const SWITCHES = {
  'initial-election-tick-advance':
    'a member that is alone is elected at once, and others after one --election-timeout',
  'pre-vote': 'members always use pre-votes',
  'enable-pprof': 'use the inspector of Node.js: NODE_OPTIONS=--inspect',
  'enable-log-rotation': 'rotate the files of --log-outputs with logrotate and copytruncate',
  'discovery-insecure-transport': DISCOVERY,
  'discovery-insecure-skip-tls-verify': DISCOVERY,
  'enable-distributed-tracing': 'confetd sends no traces: use the histograms in /metrics',
  'memory-mlock': 'the kernel decides which pages of the state stay in memory',
  'socket-reuse-address': 'ports can always be used again immediately',
  'socket-reuse-port': 'a port belongs to one process',
  'unsafe-no-fsync': 'writes are always synced to disk',
  'peer-skip-client-san-verification': 'members may always connect from other addresses than their own',
  'next-cluster-version-compatible': 'members of different versions work together',
  'experimental-initial-corrupt-check': 'a member always compares its state with the leader’s after a start',
  'experimental-compact-hash-check-enabled': 'members compare their states every --corrupt-check-time',
  'experimental-enable-lease-checkpoint': 'a new leader renews all leases',
  'experimental-enable-lease-checkpoint-persist': 'a new leader renews all leases',
  'experimental-stop-grpc-service-on-defrag': 'members keep serving while they defragment',
  'experimental-txn-mode-write-with-shared-buffer': 'the state isn’t stored in bbolt',
} as const;

/** Flags with a value, and why they have no effect here. */
const VALUES = {
  'max-snapshots': 'there are no snapshot files: the state is kept in a database',
  'max-wals': 'WAL files are deleted as soon as no member needs them; see --snapshot-count',
  'max-learners': 'a cluster has at most one learner at a time',
  'snapshot-catchup-entries':
    'use --snapshot-count, the number of log entries that are kept for other members',
  'discovery-cacert': DISCOVERY,
  'discovery-cert': DISCOVERY,
  'discovery-key': DISCOVERY,
  'discovery-user': DISCOVERY,
  'discovery-password': DISCOVERY,
  'discovery-dial-timeout': DISCOVERY,
  'discovery-request-timeout': DISCOVERY,
  'discovery-keepalive-time': DISCOVERY,
  'discovery-keepalive-timeout': DISCOVERY,
  'grpc-keepalive-min-time': 'clients may ping as often as they like',
  'raft-read-timeout': 'members find broken connections with pings',
  'raft-write-timeout': 'members find broken connections with pings',
  logger: 'use --log-format',
  'log-package-levels': 'there is one level for all messages: use --log-level',
  'log-rotation-config-json': 'rotate the files of --log-outputs with logrotate and copytruncate',
  metrics: '/metrics always contains all metrics, including histograms',
  'warning-apply-duration': 'use the histograms in /metrics',
  'warning-unary-request-duration': 'use the histograms in /metrics',
  'distributed-tracing-address': 'confetd sends no traces',
  'distributed-tracing-service-name': 'confetd sends no traces',
  'distributed-tracing-instance-id': 'confetd sends no traces',
  'distributed-tracing-sampling-rate': 'confetd sends no traces',
  'backend-batch-interval': 'writes are batched automatically',
  'backend-batch-limit': 'writes are batched automatically',
  'backend-bbolt-freelist-type': 'the state isn’t stored in bbolt',
  'bootstrap-defrag-threshold-megabytes': 'run confetctl defrag: members keep serving meanwhile',
  'compact-hash-check-time': 'members compare their states every --corrupt-check-time',
  'compaction-batch-limit': 'compaction runs in small steps automatically',
  'compaction-sleep-interval': 'compaction runs in small steps automatically',
  'downgrade-check-time': 'the end of a downgrade is checked once per election timeout',
  'v2-deprecation': 'the v2 and v3 APIs use the same keys; --enable-v2=false turns off the v2 API',
  'experimental-enable-v2v3': 'v2 and v3 always use the same keys',
} as const;

/** Why an accepted flag of etcd has no effect, and what to use instead; logged as a warning if the flag is set. */
export const ETCD_WITHOUT_EFFECT: Readonly<Record<string, string>> = { ...SWITCHES, ...VALUES };

/** For existing command lines and unit files. */
export const ETCD_IDLE_FLAGS = {
  ...declared(SWITCHES, flag.boolean),
  ...declared(VALUES, flag.string),
} satisfies FlagSet;

/** etcd 3.6 has given most of its experimental flags a name without this word, and accepts both. */
function declared<Name extends string, Flag>(
  reasons: Readonly<Record<Name, string>>,
  declare: (usage: string, more: { hidden: boolean; aliases: readonly string[] }) => Flag,
) {
  const aliasesOf = (name: string) =>
    name.startsWith('experimental-')
      ? []
      : [`experimental-${name}`, ...(name === 'max-snapshots' ? ['max-snapshot'] : [])];
  const names = Object.keys(reasons) as Name[];
  const entries = names.map((name) => [
    name,
    declare('no effect', { hidden: true, aliases: aliasesOf(name) }),
  ]);
  return Object.fromEntries(entries) as Readonly<Record<Name, Flag>>;
}

/** The features that can be turned on or off in etcd 3.6, and what confetd does instead. */
export const FEATURE_GATES: Readonly<Record<string, string>> = {
  AllAlpha: 'confetd has no experimental features',
  AllBeta: 'confetd has no experimental features',
  CompactHashCheck: 'members compare their states every --corrupt-check-time',
  InitialCorruptCheck: 'a member always compares its state with the leader’s after a start',
  LeaseCheckpoint: 'a new leader renews all leases',
  LeaseCheckpointPersist: 'a new leader renews all leases',
  SetMemberLocalAddr: 'the kernel chooses the address from which a member connects to others',
  StopGRPCServiceOnDefrag: 'members keep serving while they defragment',
  TxnModeWriteWithSharedBuffer: 'the state isn’t stored in bbolt',
};

/** Reads --feature-gates. Fails with `usage` if there is no such feature, as etcd does. */
export function featureGates(text: string): ReadonlyMap<string, boolean> {
  const gates = text.split(',').filter((gate) => gate.trim() !== '');
  return new Map(
    gates.map((gate) => {
      const [name = '', value = ''] = gate.split('=').map((part) => part.trim());
      if (!Object.hasOwn(FEATURE_GATES, name)) {
        const known = Object.keys(FEATURE_GATES);
        const near = closestMatch(name, known);
        const hint = near === undefined ? `expected some of ${known.join(', ')}` : `did you mean ${near}?`;
        throw new ConfetdError(
          'usage',
          `--feature-gates: there is no feature ${JSON.stringify(name)}: ${hint}`,
        );
      }
      return [name, parseFlagValue(flag.boolean(''), value, `for ${name} in --feature-gates`) === true];
    }),
  );
}
