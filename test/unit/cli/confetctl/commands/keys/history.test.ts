import type { sendUnaryData } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import {
  ChangeOrigin,
  type ChangesRequest,
  ChangesResponse,
  HistoryService,
  KeyChange,
  KeyChange_Kind,
} from '../../../../../../src/proto/generated/history.ts';
import { confetctl } from '../../../../../support/confetctl.ts';
import { serve } from '../../../../client/servers.ts';

const bytes = (text: string): Buffer => Buffer.from(text);
const origin = ChangeOrigin.fromPartial({
  timeMs: new Date(2026, 11, 23, 3, 12, 7).getTime(),
  member: 0xabcn,
  memberName: 'm1',
});
const put = KeyChange.fromPartial({ key: bytes('/a'), revision: 7, value: bytes('new'), origin });

/** Runs the command against a server that returns these pages, one after the other. */
async function history(pages: readonly Partial<ChangesResponse>[], ...args: readonly string[]) {
  const requests: ChangesRequest[] = [];
  const respond = (call: { request: ChangesRequest }, done: sendUnaryData<ChangesResponse>): void => {
    const page = pages[requests.length] ?? {};
    requests.push(call.request);
    done(null, { ...ChangesResponse.fromPartial({}), ...page });
  };
  const server = await serve([[HistoryService, { changes: respond }]]);
  try {
    const { stdout } = await confetctl(['history', '--reveal', ...args, '--endpoints', server.endpoint]);
    return { stdout: Buffer.from(stdout, 'latin1').toString(), requests };
  } finally {
    server.stop();
  }
}

test('shows the author, time and content of each change', async () => {
  const changes = [
    { ...put, previousValue: bytes('old'), origin: { ...origin, user: 'alice', certificate: 'web-1' } },
    { ...put, revision: 6, origin: { ...origin, certificate: 'web-1' } },
    { ...put, kind: KeyChange_Kind.LEASE_END, revision: 5, value: undefined, previousValue: bytes('x') },
    { ...put, kind: KeyChange_Kind.DELETE, revision: 4, value: undefined, origin: undefined },
  ];
  if (changes[2]?.origin)
    changes[2] = { ...changes[2], origin: { ...origin, byMember: true, memberName: '' } };
  const { stdout, requests } = await history([{ changes, compactRevision: 3 }], '/a', '--rev', '9');
  expect(stdout).toBe(
    [
      '7  2026-12-23 03:12:07  alice              "old" → "new"',
      '6  2026-12-23 03:12:07  certificate web-1  created: "new"',
      '5  2026-12-23 03:12:07  the store          deleted (lease ended): "x"',
      '4  unknown time         unknown author     deleted',
      'older changes were compacted at revision 3',
      '',
    ].join('\n'),
  );
  expect(requests).toMatchObject([{ key: bytes('/a'), rangeEnd: bytes(''), revision: 9, limit: 100 }]);
});

test('aligns the changes by the columns that their authors take', async () => {
  const changes = ['alice', '李明'].map((user) => ({ ...put, origin: { ...origin, user } }));
  expect((await history([{ changes }], '/a')).stdout.split('\n').slice(0, 2)).toEqual([
    '7  2026-12-23 03:12:07  alice  created: "new"',
    '7  2026-12-23 03:12:07  李明   created: "new"',
  ]);
});

test('reads page after page, up to the limit', async () => {
  const pages = [8, 7, 6].map((revision) => ({
    changes: [{ ...put, revision }],
    next: { revision, sub: 0 },
  }));
  const { stdout, requests } = await history(pages, '/a', '--prefix', '--limit', '2');
  expect(stdout.split('\n')).toEqual([
    '8  2026-12-23 03:12:07  anonymous  /a  created: "new"',
    '7  2026-12-23 03:12:07  anonymous  /a  created: "new"',
    'there may be older changes: --limit 0 shows all',
    '',
  ]);
  expect(requests).toMatchObject([
    { rangeEnd: bytes('/b'), limit: 2 },
    { limit: 1, next: { revision: 8 } },
  ]);
});

test('reads all pages without a limit', async () => {
  const next = { revision: 7, sub: 0 };
  const pages = [{ changes: [put], next }, { changes: [put], next }, { changes: [put] }];
  const { stdout, requests } = await history(pages, '/a', '--limit', '0');
  expect(stdout.split('\n')).toHaveLength(4);
  expect(requests.map(({ limit }) => limit)).toEqual([0, 0, 0]);
});

test('shows where long values differ', async () => {
  const same = 'ä'.repeat(1_000);
  const change = { ...put, previousValue: bytes(`${same}1`), value: bytes(`${same}2${same}`) };
  const { stdout } = await history([{ changes: [change] }], '/a');
  expect(stdout).toContain(
    `…"${'ä'.repeat(8)}1" (2001 bytes) → …"${'ä'.repeat(8)}2${'ä'.repeat(21)}"… (4001 bytes)`,
  );
});

test('JSON output has the complete values', async () => {
  const { stdout } = await history([{ changes: [put], compactRevision: 3 }], '/a', '-w', 'json');
  expect(JSON.parse(stdout)).toEqual({
    changes: [
      {
        revision: 7,
        type: 'put',
        key: 'L2E=',
        value: 'bmV3',
        time: new Date(origin.timeMs).toISOString(),
        user: '',
        certificate: '',
        member: 'abc',
        member_name: 'm1',
        by_member: false,
      },
    ],
    more: false,
    compact_revision: 3,
  });
});

test.each(['simple', 'table', 'json'])(
  'masks all values in %s if the sensitive keys are unknown',
  async (format) => {
    const changes = [{ ...put, previousValue: bytes('hunter2') }];
    const { stdout } = await history([{ changes }], '/a', '--reveal=false', '-w', format);
    expect(stdout).toContain('sensitive');
    expect(stdout).not.toMatch(/new|hunter2|bmV3|aHVudGVy/);
  },
);
