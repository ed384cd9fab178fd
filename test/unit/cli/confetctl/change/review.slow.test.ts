import { type ServerUnaryCall, type sendUnaryData, status } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import {
  ClusterService,
  KVService,
  MemberListResponse,
  RangeResponse,
  type TxnRequest,
  TxnResponse,
} from '../../../../../src/proto/generated/etcd_rpc.ts';
import {
  type DeepPartial,
  PreviewedFile_Effect as Effect,
  RenderHostResponse,
  RenderPreviewResponse,
  RenderService,
  RenderStatusResponse,
  RenderWaitResponse,
  FileCheck_Result as Result,
  Status_State,
} from '../../../../../src/proto/generated/render.ts';
import { confetctl } from '../../../../support/confetctl.ts';
import { judgeChange } from '../../../../support/judged-wait.ts';
import { closeLater, serve } from '../../../client/servers.ts';

type Checked = DeepPartial<RenderPreviewResponse>;

interface Daemon {
  /** The response to Check, or the status with which it fails. */
  readonly check: Checked | status;
  readonly sensitiveSubtrees?: string[];
  readonly hidesReports?: boolean;
}

/** Applies two keys to a daemon of a cluster whose store is empty, and whose files fail once the keys are stored. */
async function apply({ check, sensitiveSubtrees = [], hidesReports }: Daemon, ...flags: readonly string[]) {
  let writes = 0;
  const respond = (response: object | status) => (_call: unknown, callback: sendUnaryData<object>) =>
    typeof response === 'number'
      ? callback({ code: response, details: 'confetd: no' })
      : callback(null, response);
  const txn = (
    { request }: ServerUnaryCall<TxnRequest, TxnResponse>,
    callback: sendUnaryData<TxnResponse>,
  ) => {
    const [first] = request.success;
    const isReserved =
      first?.request?.$case === 'requestRange' && first.request.value.key.includes('/_confetd/');
    if (hidesReports && isReserved)
      return callback({ code: status.PERMISSION_DENIED, details: 'confetd: no' });
    if (request.compare.length > 0) writes++;
    callback(null, TxnResponse.fromPartial({ header: { revision: 7 + writes }, succeeded: true }));
  };
  const problems = [
    { subject: '/etc/a', state: Status_State.FAILED, reason: { message: 'the port is taken' } },
  ];
  const server = await serve([
    [
      KVService,
      { txn, range: respond(hidesReports ? status.PERMISSION_DENIED : RangeResponse.fromPartial({})) },
    ],
    [
      ClusterService,
      { memberList: respond(MemberListResponse.fromPartial({ members: hidesReports ? [{}, {}] : [{}] })) },
    ],
    [
      RenderService,
      {
        check: respond(
          typeof check === 'number' ? check : RenderPreviewResponse.fromPartial({ host: 'web1', ...check }),
        ),
        status: respond(RenderStatusResponse.fromPartial({ sensitiveSubtrees })),
        host: respond(RenderHostResponse.fromPartial({ isOnly: !hidesReports })),
        wait: respond(judgeChange(RenderWaitResponse.fromPartial({ problems }))),
      },
    ],
  ]);
  closeLater(server);
  const run = await confetctl(
    ['apply', '-', '--endpoints', server.endpoint, ...flags],
    'app: {port: 80, db: {url: hunter2}}',
  );
  return { ...run, writes };
}

const changed = (dest: string, result: Result, detail = '') => ({
  dest,
  effect: Effect.CHANGED,
  diff: `--- ${dest}\n+++ ${dest}\n@@ -1 +1 @@\n-a\n+b\n`,
  check: { result, detail },
});

test('shows each file, the host that has checked it, and what stayed unchecked', async () => {
  const files = [changed('/etc/a', Result.PASSED), changed('/etc/b', Result.UNCHECKED, 'it has no check')];
  expect(await apply({ check: { files, more: 3, moreUnchecked: 1, hidden: 1 } })).toEqual({
    exitCode: 0,
    writes: 1,
    stderr: '',
    stdout: `+ /app/port  "80"
+ /app/db/url  "hunter2"

/etc/a would change
    @@ -1 +1 @@
    -a
    +b
    check passed

/etc/b would change
    @@ -1 +1 @@
    -a
    +b
    not checked: it has no check

3 more files would change
1 file may change whose other keys this user may not read: a resource needs \`keys\` that the user may read
checked on web1: 1 passed, 2 more checked, 3 not checked; other hosts were not asked
revision 8: 2 added, 0 changed, 0 deleted, 0 unchanged
`,
  });
});

test.each([
  [{}, 'nothing was checked: no file on web1 would change'],
  [{ files: [changed('/etc/a', Result.UNCHECKED)] }, 'nothing was checked: web1 has run no check'],
])('says so if no check has run', async (check, message) => {
  expect(await apply({ check })).toMatchObject({ writes: 1, stdout: expect.stringContaining(message) });
});

test.each<[string, Checked | status, string]>([
  ['a check fails', { files: [changed('/etc/a', Result.FAILED, 'bad port')] }, 'check FAILED: bad port'],
  [
    'a template fails',
    { files: [{ dest: '/etc/a', effect: Effect.FAILED, problem: { message: 'no key' } }] },
    'no key',
  ],
  ['a file would be blocked', { files: [{ dest: '/etc/a', effect: Effect.BLOCKED }] }, 'would be blocked'],
  ['an item of a for_each is invalid', { errors: ['bad item'] }, 'bad item'],
  ['the host is busy', status.RESOURCE_EXHAUSTED, 'could not be checked: confetd: no'],
  ['the user may not run the checks', status.PERMISSION_DENIED, 'could not be checked: confetd: no'],
])('writes nothing if %s', async (_name, check, message) => {
  const { exitCode, writes, stdout, stderr } = await apply({ check });
  expect([exitCode, writes]).toEqual([1, 0]);
  expect(stdout + stderr).toContain(message);
});

test('does not say that nothing was checked when it has found a template error', async () => {
  const { stdout } = await apply({ check: { files: [{ dest: '/etc/a', effect: Effect.FAILED, diff: '' }] } });
  expect(stdout).toMatch(/can't be rendered\n$/);
});

test('a masked value is in no diff and no message of another file', async () => {
  const file = (dest: string, read: string) => ({
    ...changed(dest, Result.PASSED),
    diff: `--- ${dest}\n+++ ${dest}\n@@ -1 +1 @@\n-a\n+${read === '/app/port' ? 80 : btoa('hunter2')}\n`,
    warnings: read === '/app/port' ? [] : ['"hunter2" is odd'],
    subtrees: [''],
    keys: { read: [read] },
  });
  const secret = { dest: '/etc/c', sensitive: true, subtrees: [''], keys: { masked: ['/app/db'] } };
  const check = { files: [file('/etc/a', '/app/port'), file('/etc/b', '/app/db'), secret] };
  for (const format of ['simple', 'json'])
    expect((await apply({ check }, '-w', format)).stdout).not.toMatch(/hunter2|aHVudGVy/);
  expect((await apply({ check })).stdout).toMatch(/port {2}"80".*\+80.*\(sensitive\) is odd/s);
});

test.each<[string, Daemon]>([
  ['a sensitive file reads it', { check: {}, sensitiveSubtrees: ['/app/db'] }],
  [
    'a new sensitive file would',
    { check: { files: [{ dest: '/etc/a', sensitive: true, subtrees: ['/app/db'] }] } },
  ],
  ["the user can't see the files of other hosts", { check: {}, hidesReports: true }],
])('masks a value if %s', async (_name, daemon) => {
  const { stdout } = await apply(daemon);
  expect(stdout).toContain('+ /app/db/url  (sensitive)\n');
  expect(stdout).not.toContain('hunter2');
  expect(JSON.parse((await apply(daemon, '-w', 'json')).stdout).keys[1]).toEqual({
    type: 'put',
    key: btoa('/app/db/url'),
    sensitive: true,
  });
});

test('batches are checked as a whole', async () => {
  const check = { files: [changed('/etc/a', Result.FAILED)] };
  expect(await apply({ check }, '--batches', '--max-txn-ops=1')).toMatchObject({ exitCode: 1, writes: 0 });
});

test('--wait writes nothing if the user may not see the hosts', async () => {
  expect(await apply({ check: {}, hidesReports: true }, '--wait')).toMatchObject({ exitCode: 1, writes: 0 });
});

test('--wait says how to undo a change that fails, and -w json is one document even then', async () => {
  const { exitCode, stdout, stderr } = await apply({ check: {} }, '--wait', '-w', 'json');
  expect(exitCode).toBe(1);
  expect(stderr).toMatch(
    /the port is taken\n.*\nTo undo.*\n {4}confetctl --endpoints=\S+ rollback --revision 7 \/app\/\n$/,
  );
  expect(JSON.parse(stdout)).toMatchObject({
    check: { host: 'web1' },
    revisions: [8],
    wait: { hosts: [{ errors: [{ dest: '/etc/a' }] }] },
  });
});

test('--check=false writes keys whose check would fail, and says that nothing was checked', async () => {
  const daemon = { check: { files: [changed('/etc/a', Result.FAILED, 'no such socket')] } };
  expect(await apply(daemon)).toMatchObject({ writes: 0, stderr: expect.stringContaining('--check=false') });
  expect(await apply(daemon, '--check=false')).toMatchObject({
    exitCode: 0,
    writes: 1,
    stdout: expect.stringContaining('nothing was checked: --check is false'),
  });
});

test.each<[string, Checked | status]>([
  ['the server is an etcd', status.UNIMPLEMENTED],
  ['a file is hidden from the user', { hidden: 1 }],
  [
    "a check can't run",
    { files: [{ dest: '/etc/a', check: { result: Result.UNCHECKED, unavailable: true } }] },
  ],
])('only --check and --strict write nothing if %s', async (_name, check) => {
  expect(await apply({ check })).toMatchObject({ exitCode: 0, writes: 1 });
  for (const flag of ['--check', '--strict'])
    expect(await apply({ check }, flag)).toMatchObject({ exitCode: 1, writes: 0 });
});

test('diffs with the same changed lines share an entry, unless anything else differs', async () => {
  const files = Array.from({ length: 200 }, (_, index) => ({
    ...changed(`/t/${index}`, index === 70 ? Result.FAILED : Result.PASSED),
    diff: `--- a/t/${index}\n+++ b/t/${index}\n@@ -${index},2 +${index},2 @@\n name ${index}\n-a\n+${index === 90 ? 'c' : 'b'}\n`,
  }));
  const { stdout } = await apply({ check: { files } });
  expect(stdout).toContain(`
198 files would change
    /t/0, /t/1, /t/2 and 195 more (-w json has each file)
    the same lines change in each, as in /t/0:
    @@ -0,2 +0,2 @@
     name 0
    -a
    +b
    check passed
`);
  expect(stdout.match(/^\S.* would change$/gm)).toEqual(
    ['198 files', '/t/70', '/t/90'].map((name) => `${name} would change`),
  );
  const json = await apply({ check: { files } }, '-w', 'json');
  expect(JSON.parse(json.stdout).check.files).toHaveLength(200);
});
