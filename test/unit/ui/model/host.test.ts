import { expect, test } from 'vitest';
import type { HostReport } from '../../../../src/fleet/report.js';
import { displayedRevision } from '../../../../src/ui/model/host.js';
import { failed, host } from './support.js';

const change = (key: string, revision: number) =>
  ({ key, revision, kind: 'put', value: '', previous: '', at: 0, author: undefined }) as const;

test('hosts that are up to date show the same revision', () => {
  const changes = [change('/other', 9), change('/web/a', 5)];
  const at = (revision: number, isBehind = false) => {
    const view = host('a', ['/x']);
    const report = { ...view.host.report, revision, subtrees: ['/web'] } as HostReport;
    return displayedRevision({ ...view, isBehind, host: { ...view.host, report } }, changes);
  };
  expect([at(4), at(5), at(40), at(3, true), at(8, true)]).toEqual([4, 9, 9, 3, 5]);
});

test('a host shows the revision of its oldest file that has failed or is blocked', () => {
  const changes = [change('/web/a', 7), change('/web/a', 2)];
  const at = (revision: number) =>
    displayedRevision(host('a', ['/x'], [{ ...failed('/x'), revision }]), changes);
  // Revision 0: there is no file yet.
  expect([at(3), at(1), at(0)]).toEqual([2, 1, 7]);
});
