import type { Client } from '../../../client/index.js';
import { type FleetHost, parseHosts, type ReportedReason } from '../../../fleet/index.js';
import { ConfetdError, RESERVED_DIRECTORY, toBytes } from '../../../lib/index.js';
import { byteText, type GoJson } from '../../../lib/text/index.js';
import type { KeyValue } from '../../../proto/generated/etcd_kv.js';
import { failure } from '../../exit-error.js';
import { prefixRange } from '../arguments.js';

/** The key range in which confetd stores the status reports of hosts, and rollouts. */
export const RESERVED_RANGE = prefixRange(toBytes(RESERVED_DIRECTORY));

/** Reads the last status report of every host. */
export async function readHosts(client: Pick<Client, 'range'>): Promise<readonly FleetHost[]> {
  const { kvs } = await client.range(RESERVED_RANGE).catch(explainCorruption).catch(explainDenial);
  return parseHostReports(kvs);
}

/** Under the CORRUPT alarm, reports can be neither written nor read. Rethrows any other error. */
function explainCorruption(error: unknown): never {
  if (!(error instanceof ConfetdError && error.code === 'data_loss')) throw error;
  throw failure(
    'the CORRUPT alarm is raised, so the files of all members are blocked, and no host can report: replace the member that confetctl alarm list names, then run confetctl alarm disarm',
  );
}

/** Extracts the hosts from the keys of {@link RESERVED_RANGE}. */
export function parseHostReports(kvs: readonly KeyValue[]): readonly FleetHost[] {
  return parseHosts(new Map(kvs.map(({ key, value }) => [byteText(key), byteText(value)])));
}

/**
 * Explains `permission_denied`, and rethrows any other error. A user who may change some keys often can't read all the
 * keys from which a host's files are rendered.
 */
export function explainDenial(error: unknown): never {
  if (!(error instanceof ConfetdError && error.code === 'permission_denied')) throw error;
  throw failure(
    `this user may not see what other hosts have applied: that takes permission to read ${RESERVED_DIRECTORY} and all keys of their files`,
  );
}

export function reportedReasonJson({ rolledBack, ...reason }: ReportedReason): GoJson {
  return { ...reason, rolled_back: rolledBack };
}

export const NO_HOSTS =
  'no host has reported: a single member without other hosts writes no reports, and others begin a few seconds after their start; see confetctl render status';
