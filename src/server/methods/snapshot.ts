import { ConfetdError } from '../../lib/index.js';
import type { SnapshotResponse } from '../../proto/generated/etcd_rpc.js';
import type { Snapshots } from '../../store/snapshot/index.js';
import type { ApiVersions } from './versions.js';

/** Size of one message: smaller ones are less efficient, and many clients accept at most 4 MiB. */
const BLOB_BYTES = 128 * 1024;

/** The file of a snapshot in blobs, including the digest at its end. */
export async function* snapshotBlobs(
  snapshots: Pick<Snapshots, 'open'> | undefined,
  { storage: version = '' }: Pick<ApiVersions, 'storage'>,
  signal: AbortSignal,
): AsyncGenerator<SnapshotResponse, void> {
  if (snapshots === undefined)
    throw new ConfetdError('unimplemented', 'confetd: this member does not serve snapshots');
  const snapshot = await snapshots.open(signal);
  try {
    let remainingBytes = snapshot.bytes;
    for await (const chunk of snapshot.chunks()) {
      for (let at = 0; at < chunk.length; at += BLOB_BYTES) {
        const blob = chunk.subarray(at, at + BLOB_BYTES);
        remainingBytes -= blob.length;
        yield { header: undefined, remainingBytes, blob, version };
      }
    }
  } finally {
    snapshot.close();
  }
}
