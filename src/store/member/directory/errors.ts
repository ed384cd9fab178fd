import { ConfetdError } from '../../../lib/index.ts';
import { formatId } from '../../cluster/index.ts';

/** Instructions for replacing a member whose data directory the cluster no longer accepts. */
export function replacementAdvice(id: bigint): string {
  return `\`confetctl member remove ${formatId(id)}\` and \`confetctl member add --auto-promote\` at another member, then start here with an empty --data-dir and --initial-cluster-state existing`;
}

/** The error with which a removed member stops. */
export function removedError(id: bigint): ConfetdError {
  return new ConfetdError(
    'data_dir',
    `this member (${formatId(id)}) was removed from the cluster, and its data directory can't join again: to bring the host back, add it again with \`confetctl member add --auto-promote\` and start with an empty --data-dir and --initial-cluster-state existing`,
  );
}

/**
 * The error of a member whose data directory lacks something that it has acknowledged. `symptom` says how that is
 * known.
 */
export function staleDirectoryError(id: bigint, symptom: string): ConfetdError {
  return new ConfetdError(
    'data_dir',
    `the data directory is older than what this member (${formatId(id)}) has acknowledged: ${symptom}. It was restored from an earlier copy, or the disk has lost confirmed writes; continuing could lose data. The other members have everything: ${replacementAdvice(id)}`,
  );
}
