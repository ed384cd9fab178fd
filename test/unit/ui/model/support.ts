import type { ListEntry } from '../../../../src/fleet/hosts/entries.ts';
import { type HostRecords, joinHosts, type ProblemSources } from '../../../../src/fleet/hosts/join.ts';
import { type HostView, toHostView } from '../../../../src/ui/model/host.ts';
import { type Findings, findingsOf } from '../../../../src/ui/model/problems.ts';
import { reportedFile } from '../../../support/file-status.ts';
import { type FakeHost, fakeRecords } from '../../../support/fleet-records.ts';

export const viewsOf = (sources: ProblemSources): readonly HostView[] =>
  joinHosts(sources).hosts.map((one) => toHostView(one, { hasMajority: !sources.areOutdated }));

export const viewOf = (records: HostRecords) => viewsOf({ reports: [records] })[0] as HostView;

/** The findings of hosts that have only their reports. */
export const findingsIn = (views: readonly HostView[]): Findings =>
  findingsOf(joinHosts({ reports: views }).problems, views);

/** Creates the view of a running host that has reported revision 7, and whose files may read every key. */
export const host = (
  name: string,
  files: readonly string[],
  problemFiles: readonly ListEntry[] = [],
  overrides: Partial<FakeHost> = {},
) => viewOf(fakeRecords({ name, files, problemFiles, revision: 7, subtrees: [''], ...overrides }));

/** Creates the report of a file that has failed and is at revision 3. */
export const failed = (dest: string, message = 'broken') =>
  reportedFile(dest, 'failed', 'CheckFailed', message);

/** Creates a host whose file /web.conf waits for a rollout slot. Further pending files aren't listed. */
export const waitingHost = (name: string, pending = 1) =>
  host(
    name,
    ['/a', '/b', '/db.conf', '/web.conf'],
    [reportedFile('/web.conf', 'pending', 'RolloutWait', 'waits for a slot', { subtrees: ['/web'] })],
    { details: { counts: { failed: 0, blocked: 0, paused: 0, pending }, unlisted: { count: pending - 1 } } },
  );

/** Creates the report of a file whose rollout was halted at the host `at`. */
export const halted = (dest: string, at: string) =>
  reportedFile(dest, 'blocked', '', '', {
    reason: { code: 'RolloutHalted', message: 'halted', rollout: 'nginx', host: at },
  });
