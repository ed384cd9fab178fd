import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ConfetdError, parseDuration } from '../lib/index.ts';
import { type InitialCluster, parseInitialCluster } from '../store/cluster/index.ts';
import type { CompactionPolicy } from '../store/index.ts';
import type { Config } from './config.ts';
import { dataDirectory, quotaBytes } from './data-directory.ts';
import type { DaemonFlags } from './flags.ts';

export interface MemberConfig {
  readonly directory: string;
  /** Whether the directory has no member yet. */
  readonly isNew: boolean;
  /** The members that bootstrap the cluster. Ignored if the data directory already has a member. */
  readonly cluster: InitialCluster;
  readonly peerUrlsGiven: boolean;
  readonly quotaBytes: number;
  readonly autoCompaction: CompactionPolicy;
}

/**
 * The member that the flags describe. As in etcd, --initial-cluster, its state and its token apply only to the first
 * start and are ignored once there is data. Separate from `readConfig`, so that a one-shot run doesn't spend 20 ms on
 * loading the protobuf code.
 */
export function memberConfig(
  { flags, peerUrlsGiven }: Config,
  hasMember: (directory: string) => boolean = (directory) => existsSync(join(directory, 'member')),
): MemberConfig {
  const directory = dataDirectory(flags);
  const isNew = !hasMember(directory);
  if (isNew && flags['force-new-cluster']) {
    throw new ConfetdError(
      'usage',
      `--force-new-cluster needs the data of an existing member, but ${directory} holds none: set --data-dir to the data directory of the most recent surviving member`,
    );
  }
  const advertisePeerUrls = flags['initial-advertise-peer-urls'];
  const singleMember = advertisePeerUrls.map((url) => `${flags.name}=${url}`).join(',');
  const cluster = parseInitialCluster({
    initialCluster: (isNew && flags['initial-cluster']) || singleMember,
    token: flags['initial-cluster-token'],
    name: flags.name,
    advertisePeerUrls,
  });
  const hasMemberList = flags['initial-cluster'] !== '' || flags['discovery-srv'] !== '';
  if (isNew && flags['initial-cluster-state'] === 'existing' && !hasMemberList) {
    throw new ConfetdError(
      'usage',
      '--initial-cluster-state existing needs --initial-cluster: the NAME=PEER-URL of all members, as `confetctl member add` prints them',
    );
  }
  return {
    directory,
    isNew,
    cluster,
    peerUrlsGiven,
    quotaBytes: quotaBytes(flags),
    autoCompaction: compactionPolicy(flags),
  };
}

const HOUR_MS = 3_600_000;
const DEFAULT_RETENTION_MS = 7 * 24 * HOUR_MS;
/** Share of the quota that history may use by default. */
const DEFAULT_QUOTA_SHARE = 0.25;

/** The compaction policy set by --auto-compaction-mode and --auto-compaction-retention, in etcd's formats. */
function compactionPolicy(flags: DaemonFlags): CompactionPolicy {
  const { 'auto-compaction-mode': mode, 'auto-compaction-retention': retention } = flags;
  if (retention === '') {
    return {
      mode: 'periodic',
      retentionMs: DEFAULT_RETENTION_MS,
      maxBytes: quotaBytes(flags) * DEFAULT_QUOTA_SHARE,
    };
  }
  const integer = /^\+?\d+$/.test(retention) ? Number(retention) : undefined;
  const amount =
    integer === undefined ? parseDuration(retention) : mode === 'revision' ? integer : integer * HOUR_MS;
  if (amount === 0) return { mode: 'off' };
  if (mode === 'revision') {
    if (integer === undefined || !Number.isSafeInteger(integer))
      throw invalidRetention(retention, 'a number of revisions, because --auto-compaction-mode is revision');
    return { mode, revisions: integer };
  }
  if (amount === undefined || amount < 0 || !Number.isSafeInteger(Math.ceil(amount)))
    throw invalidRetention(retention, 'hours, or a duration such as 30m or 72h; 0: no automatic compaction');
  return { mode: 'periodic', retentionMs: amount };
}

function invalidRetention(retention: string, expected: string): ConfetdError {
  return new ConfetdError(
    'usage',
    `invalid value ${JSON.stringify(retention)} for --auto-compaction-retention: expected ${expected}`,
  );
}
