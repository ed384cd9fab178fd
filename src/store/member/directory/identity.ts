import { ConfetdError } from '../../../lib/index.ts';
import { formatId } from '../../cluster/index.ts';
import type { Backend, Write } from '../../mvcc/index.ts';

const IDENTITY_ROW = 'identity';

/** The identity of a running member. */
export interface MemberIdentity extends Pick<DirectoryIdentity, 'memberId' | 'clusterId' | 'directoryId'> {
  readonly name: string;
}

/**
 * The identity of the member that a data directory belongs to. Written when the directory is created, and never
 * changed.
 */
export interface DirectoryIdentity {
  readonly memberId: bigint;
  readonly clusterId: bigint;
  /** Chosen at random when the directory was created. Unlike the member ID, which the peer URLs determine, it is unique. */
  readonly directoryId: bigint;
  /** Whether the member was added to a running cluster, rather than being one of its initial members. */
  readonly joinedExistingCluster: boolean;
  /** SHA-256 of --initial-cluster-token, or of the discovery URL that takes its place. */
  readonly clusterTokenDigest: Buffer;
}

/** A {@link DirectoryIdentity} as it is stored in JSON, with IDs and the digest in hex. */
interface StoredIdentity {
  readonly memberId: string;
  readonly clusterId: string;
  /** The directory ID. */
  readonly instance: string;
  readonly joined: boolean;
  readonly tokenDigest: string;
}

export function identityRow(identity: DirectoryIdentity): Write {
  const { memberId, clusterId, directoryId, joinedExistingCluster, clusterTokenDigest } = identity;
  const stored: StoredIdentity = {
    memberId: formatId(memberId),
    clusterId: formatId(clusterId),
    instance: formatId(directoryId),
    joined: joinedExistingCluster,
    tokenDigest: clusterTokenDigest.toString('hex'),
  };
  return { table: 'meta', key: IDENTITY_ROW, value: Buffer.from(JSON.stringify(stored)) };
}

/**
 * Reads the identity from the state.
 *
 * @throws `data_dir` if there is none.
 */
export function readIdentity(directory: string, backend: Backend): DirectoryIdentity {
  const row = backend.get('meta', IDENTITY_ROW);
  if (row === undefined) {
    throw new ConfetdError(
      'data_dir',
      `${directory}/member/snap contains no member identity: it is damaged or was not created by confetd; restore it, or give --data-dir another directory`,
    );
  }
  const stored = JSON.parse(row.toString()) as StoredIdentity;
  return {
    memberId: BigInt(`0x${stored.memberId}`),
    clusterId: BigInt(`0x${stored.clusterId}`),
    directoryId: BigInt(`0x${stored.instance}`),
    joinedExistingCluster: stored.joined,
    clusterTokenDigest: Buffer.from(stored.tokenDigest, 'hex'),
  };
}
