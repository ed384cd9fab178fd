import { type ByteString, toBytes } from '../../lib/index.ts';
import { revisionAt, revisionBytes } from '../mvcc/index.ts';

/*
 * The schema of etcd's database. Bucket `key` has a row for each change that isn't compacted: revision →
 * mvccpb.KeyValue, which for a delete has only the key. `lease`: ID → leasepb.Lease. `meta`: the applied index, its term
 * (which etcd 3.5 and later use to recognize their own databases) and the last compaction.
 */
export const BUCKETS = [
  'alarm',
  'auth',
  'authRoles',
  'authUsers',
  'cluster',
  'key',
  'lease',
  'members',
  'members_removed',
  'meta',
] as const;

/** Buckets whose rows are the same as those of our tables. */
export const AUTH_BUCKETS = { auth: 'auth', authRoles: 'roles', authUsers: 'users' } as const;

/*
 * Our own buckets, which etcd ignores; each exists only if it has rows. The directories of the v2 API and the authors
 * of revisions are as the state stores them. ORIGINS: revision → the fields of its first StoredEvent that etcd's rows
 * don't have.
 */
export const AUTHORS = 'confetdAuthors';
export const DIRECTORIES = 'confetdDirectories';
export const ORIGINS = 'confetdOrigins';

export const FINISHED_COMPACTION = 'finishedCompactRev';
export const SCHEDULED_COMPACTION = 'scheduledCompactRev';

/** Length of a revision: 8 bytes, `_`, 8 bytes. A delete has a `t` appended. */
const REVISION_BYTES = 17;
const TOMBSTONE_MARK = 't';

export interface EtcdRevision {
  readonly revision: number;
  /** Position of the change within its revision. */
  readonly sub: number;
  readonly isDelete: boolean;
}

export function writeRevision({ revision, sub, isDelete }: EtcdRevision): Buffer {
  return toBytes(`${revisionBytes(revision)}_${revisionBytes(sub)}${isDelete ? TOMBSTONE_MARK : ''}`);
}

/** Returns undefined if the key isn't a revision. */
export function readRevision(key: Buffer): EtcdRevision | undefined {
  const text: ByteString = key.toString('latin1');
  const mark = text.slice(REVISION_BYTES);
  if (text.length < REVISION_BYTES || text[8] !== '_' || (mark !== '' && mark !== TOMBSTONE_MARK))
    return undefined;
  const revision = revisionAt(text, 0);
  const sub = revisionAt(text, 9);
  if (!Number.isSafeInteger(revision) || !Number.isSafeInteger(sub)) return undefined;
  return { revision, sub, isDelete: mark !== '' };
}
