import { expect, test } from 'vitest';
import { describeHost } from '../../../../src/fleet/daemon/host.ts';
import { HostDetailsSchema } from '../../../../src/fleet/hosts/details.ts';
import { listHosts, startingHost } from '../../../../src/fleet/hosts/list.ts';
import { describeMismatch, PROTOCOL } from '../../../../src/fleet/hosts/protocol.ts';
import { buildReport } from '../../../../src/fleet/hosts/report.ts';
import { HostResourcesSchema } from '../../../../src/fleet/hosts/resources.ts';
import { HostSummarySchema } from '../../../../src/fleet/hosts/summary.ts';
import { recordsOf } from '../../../../src/fleet/hosts/writer.ts';
import { IgnoredRecord, parseRecord } from '../../../../src/fleet/records/parse.ts';
import { SCHEMAS } from '../../../../src/fleet/requests/records.ts';
import { RenderStatusResponse } from '../../../../src/proto/generated/render.ts';
import { fakeRecords } from '../../../support/fleet-records.ts';

const entry = (key: string, value: string, modRevision: number) => ({ key, value, lease: 1n, modRevision });

test('a host states its release in its summary, and when it is asked for its name', async () => {
  const release = { version: '1.2.3', protocol: PROTOCOL };
  const report = buildReport(RenderStatusResponse.fromPartial({}));
  const records = recordsOf('a', report, { version: '1.2.3', digest: '' });
  expect(listHosts(records.map(({ key, value }) => entry(key, value, 9))).hosts).toMatchObject([{ release }]);
  const own = { name: 'a', claimId: '', reports: true, isRenderOnly: true, version: '1.2.3' };
  const described = await describeHost({ ...own, member: undefined, storeFlags: [] });
  expect(startingHost(described)).toMatchObject({ release });
});

test('the protocol of a process that has ended is no mismatch, because the host may have been upgraded', () => {
  const summary = { state: 'up_to_date', revision: 1, digest: '', version: '9.0.0', protocol: PROTOCOL + 1 };
  const report = entry('/_confetd/hosts/a', JSON.stringify(summary), 5);
  const mismatch = (...aliveAt: number[]) =>
    describeMismatch(
      listHosts([report, ...aliveAt.map((at) => entry('/_confetd/alive/a', 'id', at))]).hosts,
      'x',
    );
  expect([mismatch(4), mismatch(6), mismatch()]).toEqual([
    expect.stringContaining('9.0.0'),
    undefined,
    undefined,
  ]);
});

const reason = { code: 'CheckFailed', message: 'no' };
const { host, details, resources } = fakeRecords({
  name: 'a',
  files: ['/f'],
  details: { warnings: [{ dest: '/f', reason }] },
});
const wait = { revision: 1, change: { keys: ['/a'], since: 1 } };
const applied = { state: 'failed', problems: [{ dest: '/f', state: 'failed', reason }] };

test.each([
  ['a summary', HostSummarySchema, host.summary],
  ['details', HostDetailsSchema, details],
  ['resources', HostResourcesSchema, resources],
  ['a wait', SCHEMAS.wait.request, wait],
  ['its answer', SCHEMAS.wait.answer, applied],
  ['a drain', SCHEMAS.drain.request, { ...wait, addresses: ['10.0.0.1:80'] }],
  ['its answer', SCHEMAS.drain.answer, { state: 'unapplied', applied }],
  ["a hook's question", SCHEMAS.files.request, wait],
  ['its answer', SCHEMAS.files.answer, { state: 'applied' }],
  ['a control', SCHEMAS.control.request, { action: 'pause', target: { argument: 'f', path: '/f' } }],
  ['its answer', SCHEMAS.control.answer, { state: 'done', text: '' }],
] as const)('unknown fields are ignored at every depth of %s', (_name, schema, record) => {
  const extended = JSON.stringify(record, (_key, value: unknown) =>
    typeof value === 'object' && !Array.isArray(value) ? { ...value, ofLaterRelease: 1 } : value,
  );
  const parsed = parseRecord(schema, entry('key', extended, 9));
  expect(parsed).not.toBeInstanceOf(IgnoredRecord);
  expect(parsed).toEqual(parseRecord(schema, entry('key', JSON.stringify(record), 9)));
});
