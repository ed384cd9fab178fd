import { createHash } from 'node:crypto';

/** The first 8 bytes of a SHA-1, big-endian: etcd derives both kinds of ID this way. */
function hashToId(inputs: readonly (string | Buffer)[]): bigint {
  const hash = createHash('sha1');
  for (const input of inputs) hash.update(input);
  return hash.digest().readBigUInt64BE(0);
}

/**
 * etcd's member ID, derived from the sorted peer URLs, the cluster token and, for a member added to a running cluster,
 * the Unix time in seconds, so that a member that is removed and added again gets a new ID.
 */
export function memberId(peerUrls: readonly string[], token: string, addedAtSeconds?: number): bigint {
  const inputs = [...peerUrls].sort();
  inputs.push(token);
  if (addedAtSeconds !== undefined) inputs.push(String(addedAtSeconds));
  return hashToId(inputs);
}

/** etcd's cluster ID, derived from the sorted IDs of the members it was bootstrapped with. */
export function clusterId(memberIds: readonly bigint[]): bigint {
  const sorted = [...memberIds].sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
  return hashToId(
    sorted.map((member) => {
      const bytes = Buffer.alloc(8);
      bytes.writeBigUInt64BE(member);
      return bytes;
    }),
  );
}

/** Formats an ID as etcd prints it: lower-case hex without leading zeros. */
export function formatId(value: bigint): string {
  return value.toString(16);
}

/** The SHA-256 of the cluster token, which members compare instead of the token itself. */
export function hashClusterToken(token: string): Buffer {
  return createHash('sha256').update(token).digest();
}
