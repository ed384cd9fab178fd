import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { ConfetdError, parseDuration } from '../../lib/index.js';
import { type InitialCluster, parseInitialCluster } from '../../store/cluster/index.js';
import type { CompactionPolicy } from '../../store/index.js';
import type { Config } from './config.js';
import { type DaemonFlags, DEFAULT_QUOTA_BYTES } from './flags.js';

/** The member's configuration. */
export interface MemberConfig {
  readonly directory: string;
  /** Whether the directory holds no member yet. */
  readonly isNew: boolean;
  /** The members that bootstrap the cluster. Ignored if the data directory already holds a member. */
  readonly cluster: InitialCluster;
  readonly peerUrlsGiven: boolean;
  readonly quotaBytes: number;
  readonly autoCompaction: CompactionPolicy;
}

/** Where a member or a proxy keeps its data. */
export function dataDirectory(flags: DaemonFlags): string {
  return resolve(flags['data-dir'] || `${flags.name}.etcd`);
}

export function quotaBytes(flags: DaemonFlags): number {
  return flags['quota-backend-bytes'] || DEFAULT_QUOTA_BYTES;
}

/**
 * The member that the flags describe. As in etcd, --initial-cluster, its state and its token apply only to the first
 * start and are ignored once there is data. Separate from `readConfig`, so that a one-shot run doesn't spend 20 ms on
 * loading the protocol.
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
  const alone = advertisePeerUrls.map((url) => `${flags.name}=${url}`).join(',');
  const cluster = parseInitialCluster({
    initialCluster: (isNew && flags['initial-cluster']) || alone,
    token: flags['initial-cluster-token'],
    name: flags.name,
    advertisePeerUrls,
  });
  const listed = flags['initial-cluster'] !== '' || flags['discovery-srv'] !== '';
  if (isNew && flags['initial-cluster-state'] === 'existing' && !listed) {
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
const DEFAULT_SHARE = 0.25;

/** The compaction policy set by --auto-compaction-mode and --auto-compaction-retention, in etcd's formats. */
function compactionPolicy(flags: DaemonFlags): CompactionPolicy {
  const { 'auto-compaction-mode': mode, 'auto-compaction-retention': retention } = flags;
  if (retention === '') {
    return {
      mode: 'periodic',
      retentionMs: DEFAULT_RETENTION_MS,
      maxBytes: quotaBytes(flags) * DEFAULT_SHARE,
    };
  }
  const bare = /^\+?\d+$/.test(retention) ? Number(retention) : undefined;
  const kept = bare === undefined ? parseDuration(retention) : mode === 'revision' ? bare : bare * HOUR_MS;
  if (kept === 0) return { mode: 'off' };
  if (mode === 'revision') {
    if (bare === undefined || !Number.isSafeInteger(bare))
      throw invalid(retention, 'a number of revisions, because --auto-compaction-mode is revision');
    return { mode, revisions: bare };
  }
  if (kept === undefined || kept < 0 || !Number.isSafeInteger(Math.ceil(kept)))
    throw invalid(retention, 'hours, or a duration such as 30m or 72h; 0: no automatic compaction');
  return { mode: 'periodic', retentionMs: kept };
}

function invalid(retention: string, expected: string): ConfetdError {
  return new ConfetdError(
    'usage',
    `invalid value ${JSON.stringify(retention)} for --auto-compaction-retention: expected ${expected}`,
  );
}
