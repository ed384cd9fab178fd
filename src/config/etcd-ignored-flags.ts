import { type FlagSet, flag, parseFlagValue } from '../lib/flags/index.ts';
import { ConfetdError } from '../lib/index.ts';
import { closestMatch } from '../lib/text/index.ts';

const V3_DISCOVERY = "it is for etcd's discovery with the v3 API: use --discovery";

/** Boolean flags, and why they have no effect here. */
const BOOLEAN_FLAGS = {
  'initial-election-tick-advance':
    'a member that is alone is elected at once, and others after one --election-timeout',
  'pre-vote': 'members always use pre-votes',
  'enable-pprof': 'confetd is not a Go program',
  'enable-log-rotation': 'rotate the files of --log-outputs with logrotate and copytruncate',
  'discovery-insecure-transport': V3_DISCOVERY,
  'discovery-insecure-skip-tls-verify': V3_DISCOVERY,
  'enable-distributed-tracing': 'confetd sends no traces: use the histograms in /metrics',
  'memory-mlock': 'the kernel decides which pages of the state stay in memory',
  'socket-reuse-address': 'ports can always be used again immediately',
  'socket-reuse-port': 'a port belongs to one process',
  'unsafe-no-fsync': 'writes are always synced to disk',
  'peer-skip-client-san-verification': 'members may always connect from other addresses than their own',
  'next-cluster-version-compatible': 'members of different versions work together',
  'experimental-initial-corrupt-check': "a member always compares its state with the leader's after a start",
  'experimental-compact-hash-check-enabled': 'members compare their states every --corrupt-check-time',
  'experimental-enable-lease-checkpoint': 'a new leader renews all leases',
  'experimental-enable-lease-checkpoint-persist': 'a new leader renews all leases',
  'experimental-stop-grpc-service-on-defrag': 'members keep serving while they defragment',
  'experimental-txn-mode-write-with-shared-buffer': "the state isn't stored in bbolt",
} as const;

/** Flags with a value, and why they have no effect here. */
const VALUE_FLAGS = {
  'max-snapshots': 'there are no snapshot files: the state is kept in a database',
  'max-wals': 'WAL files are deleted as soon as no member needs them; see --snapshot-count',
  'max-learners': 'a cluster has at most one learner at a time',
  'snapshot-catchup-entries':
    'use --snapshot-count, the number of log entries that are kept for other members',
  'discovery-cacert': V3_DISCOVERY,
  'discovery-cert': V3_DISCOVERY,
  'discovery-key': V3_DISCOVERY,
  'discovery-user': V3_DISCOVERY,
  'discovery-password': V3_DISCOVERY,
  'discovery-dial-timeout': V3_DISCOVERY,
  'discovery-request-timeout': V3_DISCOVERY,
  'discovery-keepalive-time': V3_DISCOVERY,
  'discovery-keepalive-timeout': V3_DISCOVERY,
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
  'backend-bbolt-freelist-type': "the state isn't stored in bbolt",
  'bootstrap-defrag-threshold-megabytes': 'run confetctl defrag: members keep serving meanwhile',
  'compact-hash-check-time': 'members compare their states every --corrupt-check-time',
  'compaction-batch-limit': 'compaction runs in small steps automatically',
  'compaction-sleep-interval': 'compaction runs in small steps automatically',
  'downgrade-check-time': 'downgrade is unsupported',
  'v2-deprecation': 'the v2 and v3 APIs use the same keys; --enable-v2=false turns off the v2 API',
  'experimental-enable-v2v3': 'v2 and v3 always use the same keys',
} as const;

/** Why an accepted flag of etcd has no effect, and what to use instead; logged as a warning if the flag is set. */
export const ETCD_IGNORED_REASONS: Readonly<Record<string, string>> = { ...BOOLEAN_FLAGS, ...VALUE_FLAGS };

/** Flags of etcd that are accepted and ignored, so that existing command lines and unit files keep working. */
export const ETCD_IGNORED_FLAGS = {
  ...declareIgnored(BOOLEAN_FLAGS, flag.boolean),
  ...declareIgnored(VALUE_FLAGS, flag.string),
} satisfies FlagSet;

/** etcd 3.6 dropped the prefix `experimental-` from most flags, and accepts both names. */
function declareIgnored<Name extends string, Flag>(
  reasons: Readonly<Record<Name, string>>,
  declare: (usage: string, options: { hidden: boolean; aliases: readonly string[] }) => Flag,
) {
  const aliases = (name: string) =>
    name.startsWith('experimental-')
      ? []
      : [`experimental-${name}`, ...(name === 'max-snapshots' ? ['max-snapshot'] : [])];
  const names = Object.keys(reasons) as Name[];
  const entries = names.map((name) => [name, declare('no effect', { hidden: true, aliases: aliases(name) })]);
  return Object.fromEntries(entries) as Readonly<Record<Name, Flag>>;
}

/** The features that can be turned on or off in etcd 3.6, and what confetd does instead. */
export const FEATURE_GATES: Readonly<Record<string, string>> = {
  AllAlpha: 'confetd has no experimental features',
  AllBeta: 'confetd has no experimental features',
  CompactHashCheck: 'members compare their states every --corrupt-check-time',
  InitialCorruptCheck: "a member always compares its state with the leader's after a start",
  LeaseCheckpoint: 'a new leader renews all leases',
  LeaseCheckpointPersist: 'a new leader renews all leases',
  SetMemberLocalAddr: 'the kernel chooses the address from which a member connects to others',
  StopGRPCServiceOnDefrag: 'members keep serving while they defragment',
  TxnModeWriteWithSharedBuffer: "the state isn't stored in bbolt",
};

/**
 * Parses --feature-gates.
 * @throws `usage` if there is no such feature, as etcd does.
 */
export function parseFeatureGates(text: string): ReadonlyMap<string, boolean> {
  const gates = text.split(',').filter((gate) => gate.trim() !== '');
  return new Map(
    gates.map((gate) => {
      const [name = '', value = ''] = gate.split('=').map((part) => part.trim());
      if (!Object.hasOwn(FEATURE_GATES, name)) {
        const known = Object.keys(FEATURE_GATES);
        const suggestion = closestMatch(name, known);
        const hint =
          suggestion === undefined ? `expected some of ${known.join(', ')}` : `did you mean ${suggestion}?`;
        throw new ConfetdError(
          'usage',
          `--feature-gates: there is no feature ${JSON.stringify(name)}: ${hint}`,
        );
      }
      return [name, parseFlagValue(flag.boolean(''), value, `for ${name} in --feature-gates`) === true];
    }),
  );
}
