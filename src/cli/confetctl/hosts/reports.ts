import type { Client } from '../../../client/index.ts';
import {
  type Fleet,
  fleetOfOne,
  type IgnoredRecord,
  type ReportedProblem,
  readFleet,
} from '../../../fleet/index.ts';
import { codeOf, lacksPermission, RESERVED_DIRECTORY } from '../../../lib/index.ts';
import { type GoJson, plural, printableLine } from '../../../lib/text/index.ts';
import { failure } from '../../exit-error.ts';
import { snakeCaseExcept } from '../../output/json-line.ts';
import { stepsJson } from '../files/json.ts';
import type { Invocation } from '../invocation/command.ts';
import { hostAt } from './endpoint.ts';

const MAX_IGNORED = 5;

/** Reads the summary of every host. That of a single member without other hosts comes from the member itself. */
export async function readHosts(client: Client): Promise<Fleet> {
  const fleet = await readStoredHosts(client).catch((error: unknown) => {
    if (!lacksPermission(error)) throw error;
    throw reportsDenied();
  });
  if (fleet.hosts.length > 1 || (await hostAt(client))?.isOnly !== true) return fleet;
  const { isOnly, records } = await client.renderHost(true);
  return isOnly
    ? { ...fleetOfOne(records, fleet.revision), ignored: fleet.ignored }
    : await readStoredHosts(client);
}

export function reportsDenied(): Error {
  return failure(`this user may not see other hosts: that takes permission to read ${RESERVED_DIRECTORY}`);
}

export function readStoredHosts(client: Client): Promise<Fleet> {
  return readFleet(client).catch((error: unknown) => {
    if (codeOf(error) !== 'data_loss') throw error;
    throw failure(
      'the CORRUPT alarm is raised, so the files of all members are blocked, and no host can report: replace the member that confetctl alarm list names, then run confetctl alarm disarm',
    );
  });
}

/** Warns of records that make no sense, on standard error. */
export async function printIgnored({ deps }: Invocation, ignored: readonly IgnoredRecord[]): Promise<void> {
  const more = ignored.length - MAX_IGNORED;
  const lines = [
    ...ignored.slice(0, MAX_IGNORED).map(({ message }) => message),
    ...(more > 0 ? [`${plural(more, 'more record')} ignored`] : []),
  ];
  for (const line of lines) await deps.stderr(`warning: ${printableLine(line)}\n`);
}

export function reportedReasonJson({ steps, ...others }: ReportedProblem['reason']): GoJson {
  return { ...snakeCaseExcept(others), ...stepsJson(steps) };
}

export const NO_HOSTS =
  'no host has reported: start a confetd that renders files from this store, without --report=false';
