import type { FleetHost } from '../hosts.js';
import type { HostReport } from '../report.js';
import type { Rollout } from './record.js';

/**
 * Whether a rollout is recorded as halted, but no longer affects any host. That happens when its change is rolled back: the
 * hosts still have the right files, so none of them asks for a slot, which would replace the record.
 */
export function isObsoleteHalt(
  { name, state, revision, failed, slotHolders }: Rollout,
  hosts: readonly FleetHost[],
): boolean {
  if (state !== 'halted' || slotHolders.length > 0) return false;
  // Reports lag behind the record, so it takes a newer one to show that the failure is over.
  const hasRecovered = hosts.some(
    ({ name: host, report }) =>
      (failed === '' || host === failed) &&
      report !== undefined &&
      report.revision > revision &&
      isHealthy(report),
  );
  return hasRecovered && !hosts.some(({ isAlive, report }) => isAlive && mayWaitFor(name, report));
}

function isHealthy({ problemCount, pending, warnings = [] }: HostReport): boolean {
  return problemCount + pending === 0 && !warnings.some(({ reason }) => reason.code === 'Unverified');
}

/** A report that is unreadable or truncated may omit a file that waits. */
function mayWaitFor(rollout: string, report: HostReport | undefined): boolean {
  if (report === undefined) return true;
  const listed = [...report.files, ...report.waiting];
  return (
    listed.length < report.problemCount + report.pending ||
    listed.some(({ reason }) => reason.rollout === rollout)
  );
}
