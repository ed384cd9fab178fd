import { expect, test } from 'vitest';
import { NO_DETAILS } from '../../../../src/fleet/hosts/details.ts';
import { joinHosts } from '../../../../src/fleet/hosts/join.ts';
import { RenderStatusResponse, Status_State } from '../../../../src/proto/generated/render.ts';
import { reportedFile } from '../../../support/file-status.ts';
import { fakeRecords } from '../../../support/fleet-records.ts';

const reason = (code: string) => ({ code, message: code, severity: 'warning' });
const status = RenderStatusResponse.fromPartial({
  host: 'a',
  filesKnown: true,
  resources: [{ dest: '/x', status: { state: Status_State.BLOCKED, reason: reason('Modified') } }],
  problems: [
    { subject: '/x', reason: reason('Modified'), more: 3 },
    { scope: 'member', reason: reason('BackupFailed') },
  ],
});
const problemFiles = [reportedFile('/x', 'failed', 'CheckFailed', 'bad')];
const reports = [
  fakeRecords({ name: 'a', problemFiles }),
  fakeRecords({ name: 'b', problemFiles }),
  fakeRecords({ name: 'c', problemFiles, presence: 'stopped' }),
];
const view = { name: 'm', problems: status.problems.slice(1) };

test.each([
  ['replaces its report', {}, ['a BackupFailed', 'a Modified', 'b CheckFailed']],
  [
    "leaves its member's entries to the members",
    { members: [view] },
    ['m BackupFailed', 'a Modified', 'b CheckFailed'],
  ],
  [
    'limits its report to what it shows, if it hides a file',
    { status: { ...status, hidden: 1 } },
    ['a BackupFailed', 'a Modified', 'b CheckFailed'],
  ],
  ['is all that counts without a majority', { areOutdated: true }, ['a BackupFailed', 'a Modified']],
])("the endpoint's status %s", (_name, sources, expected) => {
  const { problems } = joinHosts({ reports, status, ownName: 'a', ...sources });
  expect(problems.map(({ host, reason }) => `${host} ${reason.code}`)).toEqual(expected);
});

test('a healthy endpoint shares its details with the other healthy hosts, and so its line in the status', () => {
  const stored = { ...fakeRecords({ name: 'a' }), details: NO_DETAILS };
  const healthy = { ...status, resources: [], problems: [] };
  expect(joinHosts({ reports: [stored], status: healthy, ownName: 'a' }).hosts[0]?.details).toBe(NO_DETAILS);
});

test.each([
  ['failed', ['failed']],
  ['blocked', ['failed']],
  ['paused', []],
] as const)(
  "of a hidden file that is %s, the endpoint's report only tells whether it fails",
  (state, states) => {
    const stored = fakeRecords({
      name: 'a',
      problemFiles: [reportedFile('/secret', state, 'Any', 'secret')],
    });
    const hiding = { ...status, resources: [], problems: [], hidden: 1 };
    const { hosts, problems } = joinHosts({ reports: [stored], status: hiding, ownName: 'a' });
    expect(problems.map((one) => one.state)).toEqual(states);
    expect(JSON.stringify([problems, hosts[0]?.details])).not.toContain('secret');
  },
);

test("a template that doesn't load hides nothing, so the endpoint's status still replaces its report", () => {
  const broken = { ...status, configErrorCount: 1 };
  const { problems } = joinHosts({ reports: [fakeRecords({ name: 'a' })], status: broken, ownName: 'a' });
  expect(problems.map(({ reason }) => reason.code)).toContain('Modified');
});
