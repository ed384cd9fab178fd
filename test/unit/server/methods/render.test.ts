import { beforeEach, describe, expect, test } from 'vitest';
import { ConfetdError } from '../../../../src/lib/errors.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { DeleteRangeRequest, PutRequest } from '../../../../src/proto/generated/etcd_rpc.ts';
import {
  FileCheck_Result,
  RenderPreviewResponse,
  RenderStatusResponse,
  RenderWaitRequest,
  RenderWaitResponse,
  RenderWhyResponse,
  ResourceStatus,
} from '../../../../src/proto/generated/render.ts';
import { renderReadiness } from '../../../../src/server/methods/http-paths.ts';
import { MemberGate } from '../../../../src/server/methods/method.ts';
import { type RenderMethods, renderMethods } from '../../../../src/server/methods/render.ts';
import {
  localRenderAuthorizer,
  memberRenderAuthorizer,
} from '../../../../src/server/methods/render-authorizer.ts';
import type { RenderControl } from '../../../../src/server/methods/render-control.ts';
import { ANONYMOUS_CALLER, type Caller } from '../../../../src/store/auth/types.ts';
import { briefOf } from '../../../support/brief-status.ts';
import { failed } from '../../../support/file-status.ts';
import { HIDDEN_FROM_USER, ROOT_ONLY } from '../../../support/messages.ts';
import { FakeMember } from '../fake-member.ts';

const FILES = { '/etc/web': ['/web'], '/etc/db': ['/db'], '/etc/all': [''], '/etc/none': [] };
let paused: (string | undefined)[];
const render: RenderControl = {
  async briefStatus() {
    return briefOf(await this.status());
  },
  async status() {
    const resources = Object.entries(FILES).map(([dest, subtrees]) =>
      ResourceStatus.fromPartial({ dest, subtrees }),
    );
    return RenderStatusResponse.fromPartial({
      resources,
      configErrors: ['db.toml:1: wrong'],
      warnings: ['db.toml:1: for_each skips the key "/db/a b"'],
    });
  },
  async wait() {
    const failed = { code: 'CheckFailed', message: 'exit 1', output: 'secret' };
    const problems = [
      { subject: '/etc/web', reason: failed },
      { subject: '/etc/db', reason: failed },
      // A line of conf.d that looks like a problem of a file isn't one.
      { subject: '', reason: { code: 'ConfigInvalid', message: '/etc/web: wrong' } },
    ];
    const files = ['/etc/db', '/etc/web'].map((dest) => ({ dest, latencyMs: 1 }));
    return RenderWaitResponse.fromPartial({ files, problems, notices: problems });
  },
  async why(dest) {
    const subtrees = FILES[dest as keyof typeof FILES];
    if (subtrees === undefined) throw new ConfetdError('not_found', `no resource has dest ${dest}`);
    return RenderWhyResponse.fromPartial({ subtrees });
  },
  host: () => Promise.reject(new Error('not used')),
  origins: async () => ({
    files: new Map(Object.entries(FILES).map(([dest, subtrees]) => [dest, { subtrees, groups: [] }])),
    groups: new Map(),
  }),
  async pause(dest) {
    paused.push(dest);
    return { keptIn: '' };
  },
  async resume() {},
  refresh: async () => ({ revision: 0, beganAt: 0 }),
  turn: async () => ({ isHeld: false, isWaiting: false }),
  validate: async ({ keys, runsNoCommands }) =>
    Object.entries(keys.length === 0 ? {} : FILES).map(([dest, subtrees]) => ({
      dest,
      template: 't',
      key: '',
      code: runsNoCommands ? 'TemplateFailed' : 'CheckFailed',
      problem: 'secret',
      origin: { subtrees, isPrivate: false },
      quotesNothing: true,
    })),
  accept: async (dest = 'all') => ({ dests: [dest], effect: '' }),
  retry: async (dest = 'all') => [dest],
  async describeChange({ mayRead, requester, purpose }) {
    if (purpose === 'preview') {
      const files = Object.entries(FILES).map(([dest, subtrees]) => ({
        dest,
        subtrees,
        diff: '+1',
        diffIsPrivate: dest === '/etc/db',
      }));
      return RenderPreviewResponse.fromPartial({ files, errors: ['db.toml:1: wrong'] });
    }
    const isReadable = await mayRead?.(Object.values(FILES));
    const files = Object.entries(FILES)
      .filter((_file, index) => isReadable?.[index] ?? true)
      .map(([dest, subtrees]) => ({
        dest,
        subtrees,
        diff: '+secret',
        diffIsPrivate: dest === '/etc/db',
        check: { result: FileCheck_Result.FAILED, detail: 'secret' },
      }));
    return RenderPreviewResponse.fromPartial({
      files,
      errors: ['db.toml:1: wrong'],
      host: requester?.user ?? '',
    });
  },
};

beforeEach(() => {
  paused = [];
});

const DENIED = 'etcdserver: permission denied';

describe('in a cluster with users', () => {
  let methods: RenderMethods;
  let member: FakeMember;
  const as = (token: string): Caller => ({ ...ANONYMOUS_CALLER, credentials: { token, certificate: '' } });
  beforeEach(() => {
    member = new FakeMember();
    member.authRules.set('root', []);
    member.authRules.set('web', ['/web/', '/_confetd/']);
    member.authRules.set('server', ['/web/', '/_confetd/answers/']);
    methods = renderMethods(
      render,
      memberRenderAuthorizer(new MemberGate(member, new NodeClock(), 1_000), member),
    );
  });

  test('the brief status needs no scan of the disk, and hides the same files', async () => {
    const whole = await render.status();
    const { status } = renderMethods(
      {
        ...render,
        status: () => Promise.reject(new Error('not used')),
        briefStatus: async () => ({ ...briefOf(whole), notableFiles: whole.resources.slice(0, 2) }),
      },
      memberRenderAuthorizer(new MemberGate(member, new NodeClock(), 1_000), member),
    );
    const response = await status({ brief: true }, as('web'));
    expect(response).toMatchObject({ resources: [{ dest: '/etc/web' }], hidden: 1 });
    expect(JSON.stringify(response)).not.toContain('db');
  });

  test('a user who may write a key learns which files would fail, but why only if they may see them', async () => {
    const validate = (key: string) =>
      methods.validate(
        { key: Buffer.from(key), value: Buffer.from('x'), keys: [], reveal: false },
        as('web'),
      );
    const { rejections } = await validate('/web/a');
    expect(rejections).toHaveLength(4);
    expect(rejections.filter(({ problem }) => problem === 'secret')).toMatchObject([{ dest: '/etc/web' }]);
    await expect(validate('/db/a')).rejects.toThrow(DENIED);
  });

  test('users see the files whose keys they may read', async () => {
    const { resources, hidden, configErrors, warnings } = await methods.status({}, as('web'));
    expect(warnings).toEqual([]);
    expect(hidden).toBe(3);
    expect(resources.map(({ dest }) => dest)).toEqual(['/etc/web']);
    expect(configErrors).toEqual([]);
    expect((await methods.status({}, as('root'))).resources).toHaveLength(4);
    expect(
      await methods.wait(
        {
          revision: 1,
          timeoutMs: 1,
          keys: [],
          since: 0,
          reveal: false,
          includesEarlier: false,
          skipsHooks: false,
          awaitsServers: false,
        },
        as('web'),
      ),
    ).toMatchObject({
      files: [{ dest: '/etc/db' }, { dest: '/etc/web' }],
      problems: [
        { subject: '/etc/web', reason: { output: 'secret' } },
        {
          subject: '/etc/db',
          reason: {
            code: '',
            output: '',
            message: `there is an error, ${HIDDEN_FROM_USER}`,
          },
        },
        {
          subject: '',
          reason: {
            code: '',
            message: `conf.d or a template has an error, ${HIDDEN_FROM_USER}`,
          },
        },
      ],
      notices: [{ subject: '/etc/web' }],
    });
    await expect(
      methods.why({ dest: '/etc/db', resource: '', limit: 1, reveal: false, texts: false }, as('web')),
    ).rejects.toThrow(DENIED);
    await methods.why({ dest: '/etc/web', resource: '', limit: 1, reveal: false, texts: false }, as('web'));
  });

  describe('no method shows output that may quote', () => {
    const reason = {
      code: 'ServiceRejected',
      message: 'secret',
      output: 'secret',
      rolledBack: true,
    };
    const service = { reason: 'secret', output: 'secret', steps: [{ text: 'secret' }] };
    const file = ResourceStatus.fromPartial({
      dest: '/etc/web',
      subtrees: ['/web'],
      status: {
        reason: { ...reason, cause: reason },
        warnings: [{ ...reason, code: 'Unverified' }],
      },
      reload: { outcome: 'secret' },
      service: { ...service, restored: service },
    });
    const problems = [{ subject: file.dest, reason }];
    const control = (isPrivate: boolean, members: readonly (readonly string[])[]): RenderControl => ({
      ...render,
      status: async () => RenderStatusResponse.fromPartial({ resources: [file] }),
      wait: async () => RenderWaitResponse.fromPartial({ problems, notices: problems }),
      why: async () =>
        RenderWhyResponse.fromPartial({
          status: file,
          subtrees: file.subtrees,
          caused: { problem: reason },
          reconciles: [{ problem: reason }],
        }),
      origins: async () => ({
        files: new Map([[file.dest, { subtrees: file.subtrees, isPrivate, groups: ['nginx'] }]]),
        groups: new Map([['nginx', members]]),
      }),
    });
    /** For `status`, `wait` and `why`, whether the response has the output. */
    const shown = async (served: RenderControl, by: FakeMember, caller: Caller) => {
      const gate = new MemberGate(by, new NodeClock(), 1_000);
      const { status, wait, why } = renderMethods(served, memberRenderAuthorizer(gate, by));
      const waited = await wait(
        {
          revision: 1,
          timeoutMs: 1,
          keys: [],
          since: 0,
          reveal: false,
          includesEarlier: false,
          skipsHooks: false,
          awaitsServers: false,
        },
        caller,
      );
      expect(waited.problems).toMatchObject([{ reason: { code: reason.code, rolledBack: true } }]);
      const explained = await why(
        { dest: file.dest, resource: '', limit: 1, reveal: false, texts: false },
        caller,
      );
      return [await status({}, caller), waited, explained].map((one) =>
        JSON.stringify(one).includes('"secret"'),
      );
    };

    test('a hidden file of the same service', async () => {
      const shared = control(false, [['/web'], ['/db']]);
      expect(await shown(shared, member, as('web'))).toEqual([false, false, false]);
      expect(await shown(shared, member, as('root'))).toEqual([true, true, true]);
      expect(await shown(control(false, [['/web']]), member, as('web'))).toEqual([true, true, true]);
    });

    test('any file, to a user who may not read the reports', async () => {
      expect(await shown(control(false, [['/web']]), member, as('server'))).toEqual([false, false, false]);
    });

    test('what a template reads on the host, except to a user or to root on that host', async () => {
      const [served, open] = [control(true, [['/web']]), new FakeMember()];
      expect(await shown(served, open, ANONYMOUS_CALLER)).toEqual([false, false, false]);
      expect(await shown(served, open, { ...ANONYMOUS_CALLER, account: async () => 0 })).toEqual([
        true,
        true,
        true,
      ]);
      expect(await shown(served, member, as('web'))).toEqual([true, true, true]);
    });
  });

  test('users resume, accept and retry only the files whose keys they may write', async () => {
    for (const method of [methods.resume, methods.accept, methods.retry]) {
      await method({ dest: '/etc/web' }, as('web'));
      for (const dest of ['/etc/db', '/etc/unknown', ''])
        await expect(method({ dest }, as('web')), dest).rejects.toThrow(DENIED);
    }
  });

  test('a user who may not read the reports controls no file, and sees no text', async () => {
    const grant = 'role grant-permission ROLE read /_confetd/ --prefix';
    for (const method of [methods.pause, methods.resume, methods.accept, methods.retry])
      await expect(method({ dest: '/etc/web', forMs: 0 }, as('server'))).rejects.toThrow(grant);
    const request = { keys: [{ key: Buffer.from('/web/a'), value: undefined }], reveal: false, revision: 0 };
    expect((await methods.preview(request, as('server'))).files).toMatchObject([{ diff: '' }]);
    expect((await methods.check(request, as('server'))).files).toMatchObject([
      { diff: '', check: { result: FileCheck_Result.FAILED, detail: expect.stringContaining(grant) } },
    ]);
    const { rejections } = await methods.validate(
      { key: Buffer.from('/web/a'), value: Buffer.from('x'), keys: [], reveal: false },
      as('server'),
    );
    expect(rejections.filter(({ problem }) => problem === 'secret')).toHaveLength(1);
  });

  test('users pause the files whose keys they may write', async () => {
    await methods.pause({ dest: '/etc/web', forMs: 0 }, as('web'));
    for (const dest of ['/etc/db', '/etc/all', '/etc/none', ''])
      await expect(methods.pause({ dest, forMs: 0 }, as('web')), dest).rejects.toThrow(DENIED);
    await methods.pause({ dest: '', forMs: 0 }, as('root'));
    expect(paused).toEqual(['/etc/web', undefined]);
  });

  test('a preview requires permission to write the keys, and shows files whose keys the user may read', async () => {
    const preview = (...names: readonly string[]) => ({
      keys: names.map((name) => ({ key: Buffer.from(name), value: undefined })),
      reveal: false,
      revision: 0,
    });
    const { files, errors } = await methods.preview(preview('/web/a'), as('web'));
    expect([files.map(({ dest }) => dest), errors]).toEqual([['/etc/web'], []]);
    await expect(methods.preview(preview('/web/a', '/db'), as('web'))).rejects.toThrow(DENIED);
    expect((await methods.preview(preview('/db'), as('root'))).files).toHaveLength(4);
    expect(() => methods.preview(preview(), as('root'))).toThrow('key is not provided');
    expect(() => methods.preview(preview(''), as('root'))).toThrow('key is not provided');
    expect(() => methods.preview(preview(...Array(129).fill('/a')), as('root'))).toThrow('at most 128 keys');
  });

  test('only a user who may write a template may propose it, even beside a key of their own', async () => {
    member.authRules.set('author', ['/_templates/prod/']);
    const keysOf = (...names: readonly string[]) =>
      names.map((name) => ({ key: Buffer.from(name), value: Buffer.from('x') }));
    const template = { keys: keysOf('/_templates/prod/a'), reveal: false, revision: 0 };
    const mixed = { ...template, keys: keysOf('/web/a', '/_templates/prod/a') };
    const empty = { key: Buffer.alloc(0), value: Buffer.alloc(0) };
    for (const request of [template, mixed]) {
      await expect(methods.preview(request, as('web'))).rejects.toThrow(DENIED);
      await expect(methods.check(request, as('web'))).rejects.toThrow(DENIED);
      await expect(methods.validate({ ...empty, ...request }, as('web'))).rejects.toThrow(DENIED);
    }
    for (const revision of [0, 7])
      expect(await methods.preview({ ...template, revision }, as('author'))).toMatchObject({ files: [] });
  });

  test('no call passes an oversized key to the renderer', async () => {
    const key = Buffer.from(`/web${'/a'.repeat(1_000)}`);
    const proposal = { keys: [{ key, value: undefined }], reveal: false, revision: 0 };
    const wait = (keys: Buffer[]) => methods.wait(RenderWaitRequest.fromPartial({ keys }), as('web'));
    expect(() => wait([key])).toThrow('2000 bytes each');
    expect(() => wait(Array(1_000).fill(key.subarray(0, 501)))).toThrow('500000 in all');
    expect(() => methods.preview(proposal, as('web'))).toThrow('more than 2000 bytes');
    await expect(async () => methods.check(proposal, as('web'))).rejects.toThrow('more than 2000 bytes');
    expect(
      await methods.validate({ key, value: Buffer.from('x'), keys: [], reveal: false }, as('web')),
    ).toEqual({
      rejections: [],
      mayReveal: false,
    });
  });

  test('a check requires permission to write exactly its keys, however many, and covers readable files only', async () => {
    const proposal = (...names: readonly string[]) => ({
      keys: names.map((name) => ({ key: Buffer.from(name), value: undefined })),
      reveal: false,
      revision: 0,
    });
    const many = Array.from({ length: 5_000 }, (_, index) => `/web/${index}`);
    expect(await methods.check(proposal(...many), as('web'))).toMatchObject({
      host: 'web',
      files: [{ dest: '/etc/web', check: { detail: 'secret' } }],
      errors: [expect.stringContaining(HIDDEN_FROM_USER)],
    });
    for (const other of ['/db', '/web'])
      await expect(methods.check(proposal('/web/a', other), as('web'))).rejects.toThrow(DENIED);
    expect((await methods.check(proposal('/db'), as('root'))).errors).toEqual(['db.toml:1: wrong']);
    expect(() => methods.check(proposal(), as('root'))).toThrow('key is not provided');
    expect(() => methods.check({ ...proposal('/db'), revision: 3 }, as('root'))).toThrow('no revision');
  });

  test('without users, a check shows what a template reads on the host only to root on that host', async () => {
    const open = new FakeMember();
    const { check } = renderMethods(
      render,
      memberRenderAuthorizer(new MemberGate(open, new NodeClock(), 1_000), open),
    );
    const request = { keys: [{ key: Buffer.from('/db'), value: undefined }], reveal: false, revision: 0 };
    const privateFile = async (caller: Caller) => (await check(request, caller)).files[1];
    const redacted = await privateFile(ANONYMOUS_CALLER);
    expect(redacted).toMatchObject({ diff: '', check: { result: FileCheck_Result.FAILED } });
    expect(redacted?.check?.detail).not.toBe('secret');
    expect(await privateFile({ ...ANONYMOUS_CALLER, account: async () => 0 })).toMatchObject({
      diff: '+secret',
      check: { detail: 'secret' },
    });
  });

  test('a user who may read a key may preview its earlier changes', async () => {
    const changed = (key: string) => ({
      keys: [{ key: Buffer.from(key), value: undefined }],
      reveal: false,
      revision: 7,
    });
    const { files } = await methods.preview(changed('/web/a'), as('web'));
    expect(files.map(({ dest }) => dest)).toEqual(['/etc/web']);
    await expect(methods.preview(changed('/db'), as('web'))).rejects.toThrow(DENIED);
  });

  test('without users, nobody sees the diff of an earlier change', async () => {
    const open = new FakeMember();
    const authorizer = memberRenderAuthorizer(new MemberGate(open, new NodeClock(), 1_000), open);
    const { preview } = renderMethods(render, authorizer);
    const request = { keys: [{ key: Buffer.from('/web'), value: undefined }], reveal: false, revision: 0 };
    await expect(preview(request, ANONYMOUS_CALLER)).rejects.toThrow('it requires users');
    const { files } = await preview({ ...request, revision: 7 }, ANONYMOUS_CALLER);
    expect(files).toMatchObject(Array(4).fill({ diff: '', diffIsPrivate: true }));
  });

  test('without users, a client with its own certificate sees diffs, but only where it may read the keys', async () => {
    const open = new FakeMember();
    const request = { keys: [{ key: Buffer.from('/web'), value: undefined }], reveal: false, revision: 7 };
    const diffs = async (methods: RenderMethods, caller: Partial<Caller>) =>
      (await methods.preview(request, { ...ANONYMOUS_CALLER, ...caller })).files.map(({ diff }) => diff);
    const ofMember = renderMethods(
      render,
      memberRenderAuthorizer(new MemberGate(open, new NodeClock(), 1_000), open),
    );
    expect(await diffs(ofMember, { hasOwnCertificate: true })).toEqual(Array(4).fill('+1'));
    expect(await diffs(ofMember, { certificate: 'proxy' })).toEqual(Array(4).fill(''));
    const renderOnly = renderMethods(render, localRenderAuthorizer(false));
    expect(await diffs(renderOnly, { hasOwnCertificate: true })).toEqual(Array(4).fill(''));
  });

  test('the token of --demo allows a preview without users, and nothing else', async () => {
    const request = { keys: [{ key: Buffer.from('/db'), value: undefined }], reveal: false, revision: 0 };
    const preview = async (serving: FakeMember, caller: Caller) => {
      const authorizer = memberRenderAuthorizer(new MemberGate(serving, new NodeClock(), 1_000), serving);
      return await renderMethods(render, authorizer, 'right').preview(request, caller);
    };
    const open = new FakeMember();
    const { files } = await preview(open, { ...ANONYMOUS_CALLER, pageToken: 'right' });
    expect(files.map(({ diff }) => diff)).toEqual(['+1', '', '+1', '+1']);
    const own = await preview(open, { ...ANONYMOUS_CALLER, pageToken: 'right', account: async () => 0 });
    expect(own.files.map(({ diff }) => diff)).toEqual(['+1', '+1', '+1', '+1']);
    for (const pageToken of ['wrong', '', undefined])
      await expect(preview(open, { ...ANONYMOUS_CALLER, pageToken })).rejects.toThrow('it requires users');
    await expect(preview(member, { ...as('web'), pageToken: 'right' })).rejects.toThrow(DENIED);
    const outsider = { ...ANONYMOUS_CALLER, pageToken: 'right', restriction: 'not in the admin group' };
    await expect(preview(open, outsider)).rejects.toThrow('not in the admin group');
  });

  test("permission for a file's keys doesn't cover the lines of an edit by hand", async () => {
    const why: typeof render.why = async (...args) => ({ ...(await render.why(...args)), edit: '+typed' });
    const request = { dest: '/etc/web', resource: '', limit: 1, reveal: false, texts: false };
    const editFor = async (authorizer: ReturnType<typeof localRenderAuthorizer>, caller: Caller) =>
      (await renderMethods({ ...render, why }, authorizer).why(request, caller)).edit;
    const withUsers = memberRenderAuthorizer(new MemberGate(member, new NodeClock(), 1_000), member);
    const asAccount = (uid: number) => ({ ...ANONYMOUS_CALLER, account: async () => uid });
    expect(await editFor(withUsers, { ...as('web'), account: async () => 0 })).toBe('');
    expect(await editFor(localRenderAuthorizer(false), asAccount(54_321))).toBe('');
    expect(await editFor(localRenderAuthorizer(false), asAccount(0))).toBe('+typed');
  });

  test('without users, only the token of --demo gets whole files and their templates', async () => {
    const open = new FakeMember();
    const authorizer = memberRenderAuthorizer(new MemberGate(open, new NodeClock(), 1_000), open);
    const text = { text: Buffer.from('stats auth admin:secret') };
    const why: typeof render.why = async (_dest, _resource, _limit, _reveal, texts) =>
      RenderWhyResponse.fromPartial(texts ? { content: text, templates: [text] } : {});
    const request = { dest: '/etc/web', resource: '', limit: 1, reveal: false, texts: true };
    const sizes = async (caller: Partial<Caller>) => {
      const methods = renderMethods({ ...render, why }, authorizer, 'right');
      const { content, templates } = await methods.why(request, { ...ANONYMOUS_CALLER, ...caller });
      return [content, ...templates].map((file) => file?.text.length);
    };
    for (const stranger of [{}, { pageToken: 'wrong' }, { account: async () => 54_321 }])
      expect(await sizes(stranger)).toEqual([0]);
    expect(await sizes({ pageToken: 'right' })).toEqual([23, 23]);
  });

  test('a file is hidden if it may contain a key without a leading slash that the user may not read', async () => {
    await member.put(PutRequest.fromPartial({ key: Buffer.from('web/password') }));
    expect((await methods.status({}, as('web'))).resources).toEqual([]);
  });

  test('access to keys without a leading slash gives no access to a file', async () => {
    member.authRules.set('other', ['web', '/_confetd/']);
    expect((await methods.status({}, as('other'))).resources).toEqual([]);
    await expect(methods.pause({ dest: '/etc/web', forMs: 0 }, as('other'))).rejects.toThrow(DENIED);
  });

  test('access to one key is enough for a file only while the history has no others', async () => {
    for (const user of ['key', 'below']) member.authRules.set(user, []);
    member.authRules.allows = (user, accesses) =>
      accesses.every(
        (access) =>
          'key' in access && access.key.startsWith('/db') && (access.end === '') === (user === 'key'),
      );
    const dests = async (user: string) =>
      (await methods.status({}, as(user))).resources.map(({ dest }) => dest);
    const put = (key: string) => member.put(PutRequest.fromPartial({ key: Buffer.from(key) }));
    expect([await dests('key'), await dests('below')]).toEqual([['/etc/db'], ['/etc/db']]);
    await put('/db/password');
    expect([await dests('key'), await dests('below')]).toEqual([[], ['/etc/db']]);
    // The diffs of earlier changes would still show the password.
    await member.deleteRange(DeleteRangeRequest.fromPartial({ key: Buffer.from('/db/password') }));
    expect(await dests('key')).toEqual([]);
    await put('/db');
    expect([await dests('key'), await dests('below')]).toEqual([[], []]);
  });

  test('callers without a user see nothing', () => {
    expect(() => methods.status({}, ANONYMOUS_CALLER)).toThrow('etcdserver: user name is empty');
  });
});

test('without a member, only the host itself changes what is rendered', async () => {
  const methods = renderMethods(render, localRenderAuthorizer(false));
  expect((await methods.status({}, ANONYMOUS_CALLER)).resources).toHaveLength(4);
  await expect(methods.pause({ dest: '/etc/web', forMs: 0 }, ANONYMOUS_CALLER)).rejects.toThrow(
    'run the command there',
  );
  await methods.pause({ dest: '/etc/web', forMs: 0 }, { ...ANONYMOUS_CALLER, address: '127.0.0.1' });
  expect(paused).toEqual(['/etc/web']);
});

test('a daemon that logs in to its store shows its files only to root and its own account', async () => {
  const { status, why, wait, pause } = renderMethods(render, localRenderAuthorizer(true));
  const remote = { ...ANONYMOUS_CALLER, address: '10.0.0.1' };
  expect(await status({}, remote)).toMatchObject({ resources: [], hidden: 4, configErrors: [] });
  await expect(
    why({ dest: '/etc/db', resource: '', limit: 1, reveal: false, texts: false }, remote),
  ).rejects.toThrow(DENIED);
  const waited = await wait(
    {
      revision: 1,
      timeoutMs: 1,
      keys: [],
      since: 0,
      reveal: false,
      includesEarlier: false,
      skipsHooks: false,
      awaitsServers: false,
    },
    remote,
  );
  expect(JSON.stringify(waited)).not.toMatch(/exit 1|secret|wrong/);
  const local = (account: number | undefined) => ({
    ...ANONYMOUS_CALLER,
    address: '127.0.0.1',
    account: async () => account,
  });
  for (const caller of [local(54_321), local(undefined), { ...local(0), address: '10.0.0.1' }]) {
    expect((await status({}, caller)).resources).toEqual([]);
    await expect(pause({ dest: '/etc/web', forMs: 0 }, caller)).rejects.toThrow(ROOT_ONLY);
  }
  for (const account of [0, process.geteuid?.()])
    expect((await status({}, local(account))).resources).toHaveLength(4);
});

test('the status has no errors of the source for those who may not read the keys', async () => {
  const all = RenderStatusResponse.fromPartial({
    sourceError: 'no access to /secret',
  });
  const { status } = renderMethods({ ...render, status: async () => all }, localRenderAuthorizer(true));
  expect(JSON.stringify(await status({}, ANONYMOUS_CALLER))).not.toContain('secret');
  expect(await status({}, { ...ANONYMOUS_CALLER, address: '127.0.0.1', account: async () => 0 })).toEqual(
    all,
  );
});

test('an unauthenticated caller sees no diff', async () => {
  const diff = '@@ -1 +1 @@\n-a\n+b\n';
  const explain = async (diffIsPrivate: boolean, address: string) => {
    const control = { ...render, why: async () => RenderWhyResponse.fromPartial({ diff, diffIsPrivate }) };
    const request = { dest: '/etc/web', resource: '', limit: 1, reveal: false, texts: false };
    return (
      await renderMethods(control, localRenderAuthorizer(false)).why(request, {
        ...ANONYMOUS_CALLER,
        address,
      })
    ).diff;
  };
  expect(await explain(false, '10.0.0.1')).toBe('');
  expect(await explain(true, '10.0.0.1')).toBe('');
  // Any account on the host can connect from there, also one that may not read the file.
  expect(await explain(true, '127.0.0.1')).toBe('');
});

test("a diff that doesn't exist isn't said to be withheld", async () => {
  const control = { ...render, why: async () => RenderWhyResponse.fromPartial({ diffIsPrivate: true }) };
  const request = { dest: '/etc/web', resource: '', limit: 1, reveal: false, texts: false };
  const root = { ...ANONYMOUS_CALLER, address: '127.0.0.1', account: async () => 0 };
  const { why } = renderMethods(control, localRenderAuthorizer(false));
  expect((await why(request, root)).diffIsPrivate).toBe(false);
});

test('without a member, nobody can read files through a preview', async () => {
  const { preview } = renderMethods(render, localRenderAuthorizer(false));
  const request = {
    keys: [{ key: Buffer.from('/db/a'), value: Buffer.from('1') }],
    reveal: false,
    revision: 0,
  };
  await expect(preview(request, { ...ANONYMOUS_CALLER, address: '127.0.0.1' })).rejects.toThrow(
    'it requires users',
  );
});

test('health checks learn which files are not ready, but not why', async () => {
  const status = RenderStatusResponse.fromPartial({
    resources: [
      { dest: '/etc/web', status: failed({ message: 'exit 1: password=secret', output: 'secret' }) },
    ],
    configErrors: ['db.toml:1: wrong'],
  });
  const ready = renderReadiness({ briefStatus: async () => briefOf(status) }, new NodeClock());
  const shown = await ready(new URLSearchParams());
  expect(shown).toMatchObject({ notableFiles: [{ dest: '/etc/web', status: { state: failed().state } }] });
  expect(JSON.stringify(shown)).not.toMatch(/secret|db.toml/);
});

test("without a member, only root and the daemon's account may run checks", async () => {
  const { check } = renderMethods(render, localRenderAuthorizer(false));
  const request = { keys: [{ key: Buffer.from('/web'), value: undefined }], reveal: false, revision: 0 };
  const from = (address: string, uid?: number): Caller => ({
    ...ANONYMOUS_CALLER,
    address,
    account: async () => uid,
  });
  expect((await check(request, from('127.0.0.1', 0))).files).toHaveLength(4);
  for (const caller of [from('127.0.0.1', 61_001), from('127.0.0.1'), from('10.0.0.1')])
    await expect(check(request, caller)).rejects.toThrow(ROOT_ONLY);
});

test("without a member, a wait has checks run only for root and the daemon's account", async () => {
  const { validate } = renderMethods(render, localRenderAuthorizer(false));
  const request = { key: Buffer.from('/web'), value: Buffer.from('x'), keys: [], reveal: false };
  const codeFor = async (uid: number) =>
    (await validate(request, { ...ANONYMOUS_CALLER, address: '127.0.0.1', account: async () => uid }))
      .rejections[0]?.code;
  expect([await codeFor(0), await codeFor(61_001)]).toEqual(['CheckFailed', 'TemplateFailed']);
});

test("without a member, only root and the daemon's account may propose a template", async () => {
  const { validate, preview } = renderMethods(render, localRenderAuthorizer(false), 'right');
  const proposed = { key: Buffer.from('/_templates/prod/a'), value: Buffer.from('x') };
  const request = { ...proposed, keys: [proposed], reveal: false, revision: 0 };
  const from = (uid: number): Caller => ({
    ...ANONYMOUS_CALLER,
    address: '127.0.0.1',
    pageToken: 'right',
    account: async () => uid,
  });
  for (const call of [validate, preview]) {
    await expect(call(request, from(61_001))).rejects.toThrow(ROOT_ONLY);
    await expect(call(request, from(0))).resolves.toBeDefined();
  }
});
