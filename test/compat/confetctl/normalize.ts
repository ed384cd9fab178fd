import type { Run } from '../../support/confetctl.ts';
import { maskDurations } from '../../support/durations.ts';

/** Masks what differs between two runs: revisions, Raft indexes, times, lease IDs, and etcdctl's log lines. */
export function normalize({ exitCode, stdout, stderr }: Run): Run {
  return {
    exitCode,
    stdout: normalizeText(stdout),
    stderr: normalizeText(stderr.replace(/^\{"level":.*\n/gm, '')),
  };
}

function normalizeText(text: string): string {
  return (
    maskDurations(text)
      // The size of the database may change between the two calls.
      .replace(/ *\d+(?:\.\d+)? [kM]B */g, ' SIZE ')
      .replace(/ *\d+% */g, ' N% ')
      .replace(
        /("(?:revision|create_revision|mod_revision|raftIndex|raftAppliedIndex|dbSize|dbSizeInUse|version|hash)":)\d+/g,
        '$1N',
      )
      .replace(
        /^("(?:Prev)?(?:\w*Revision|Version|RaftIndex|RaftAppliedIndex|DBSize|DBSizeInUse|Hash)" : )\d+$/gm,
        '$1N',
      )
      .replace(/ {2,}TOOK {2,}/g, ' TOOK ')
      .replace(/-{8,16}/g, '--------')
      .replace(/"(TTL|ttl)"( ?: ?)\d+/g, '"$1"$2N')
      .replace(/^(lease )[0-9a-f]{16}( granted)/gm, '$1ID$2')
      .replace(/"ID"( ?: ?)\d{15,20}/g, '"ID"$1N')
      .replace(/(, |\| +)\d+(?=, | +\|)/g, '$1N')
  );
}
