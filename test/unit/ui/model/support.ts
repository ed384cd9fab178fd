import type { HostReport, ProblemFile } from '../../../../src/fleet/report.js';
import { toHostView } from '../../../../src/ui/model/host.js';
import { reportedFile } from '../../../support/file-status.js';

/** Creates the view of a live host that has reported revision 7. */
export const host = (
  name: string,
  files: readonly string[],
  problemFiles: readonly ProblemFile[] = [],
  overrides: object = {},
) =>
  toHostView({
    name,
    isAlive: true,
    files,
    report: {
      revision: 7,
      total: files.length,
      subtrees: [''],
      files: problemFiles,
      problemCount: problemFiles.length,
      waiting: [],
      pending: 0,
      errors: [],
    },
    ...overrides,
  });

/** Creates the report of a file that has failed and is at revision 3. */
export const failed = (dest: string, message = 'broken') =>
  reportedFile(dest, 'failed', 'CheckFailed', message);

/** Creates a host whose file /web.conf waits for a rollout slot. */
export const waitingHost = (name: string, pending = 1) => {
  const view = host(name, ['/a', '/b', '/db.conf', '/web.conf']);
  const waiting = [
    {
      dest: '/web.conf',
      name: 'web',
      revision: 3,
      reason: { code: 'RolloutWait', message: 'waits for a slot' },
    },
  ];
  return toHostView({ ...view.host, report: { ...view.host.report, waiting, pending } as HostReport });
};
