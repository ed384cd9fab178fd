import * as v from 'valibot';
import { ConfetdError, crc32c } from '../../lib/index.ts';
import { KeyValue } from '../../proto/generated/etcd_kv.ts';
import type { BoltReader } from './bbolt/reader.ts';
import { readRevision } from './etcd-schema.ts';

const MemberRow = v.object({ name: v.optional(v.string(), ''), peerURLs: v.array(v.string()) });

/** The output of `etcdutl snapshot status`. */
export interface SnapshotStatus {
  /** CRC32C of all buckets: their names, keys and values. */
  readonly hash: number;
  readonly revision: number;
  /** Number of keys that exist at that revision. */
  readonly totalKey: number;
  /** Size in bytes without the digest. */
  readonly totalSize: number;
  /** Storage version of the database, set since etcd 3.6; '' for older ones. */
  readonly version: string;
}

/**
 * Reads the whole database.
 *
 * @throws `data_loss` if it is corrupt.
 */
export async function snapshotStatus(database: BoltReader): Promise<SnapshotStatus> {
  let hash = 0;
  let revision = 0;
  let version = '';
  const keys = new Set<string>();
  for (const bucket of database.buckets) {
    hash = crc32c(hash, Buffer.from(bucket, 'latin1'));
    for await (const pairs of database.pairs(bucket)) {
      for (const { key, value } of pairs) {
        hash = crc32c(crc32c(hash, key), value);
        if (bucket === 'meta' && key.toString() === 'storageVersion') version = value.toString();
        if (bucket !== 'key') continue;
        const change = readRevision(key);
        if (change === undefined)
          throw new ConfetdError('data_loss', 'its bucket "key" has a row without a revision');
        revision = change.revision;
        const changedKey = decodeKey(value);
        if (change.isDelete) keys.delete(changedKey);
        else keys.add(changedKey);
      }
    }
  }
  return { hash, revision, totalKey: keys.size, totalSize: database.bytes, version };
}

/** The members of the cluster when the snapshot was saved. One that had never started has no name. */
export async function snapshotMembers(database: BoltReader): Promise<{ name: string; peerURLs: string[] }[]> {
  const members = [];
  for await (const pairs of database.pairs('members')) {
    for (const { value } of pairs) members.push(v.parse(MemberRow, JSON.parse(value.toString())));
  }
  return members;
}

function decodeKey(value: Buffer): string {
  try {
    return KeyValue.decode(value).key.toString('latin1');
  } catch (error) {
    throw new ConfetdError('data_loss', 'its bucket "key" has a row that can\'t be read', { cause: error });
  }
}
