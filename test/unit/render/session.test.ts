import { once } from 'node:events';
import { describe, expect, test, vi } from 'vitest';
import { buildReport, buildReportFromBrief } from '../../../src/fleet/hosts/report.ts';
import { fails, keysMeantForUnloadable } from '../../../src/grading/index.ts';
import { Status_State } from '../../../src/proto/generated/render.ts';
import type { FileSelection } from '../../../src/proto/index.ts';
import { type Configuration, type Hook, NO_DEFINITIONS } from '../../../src/render/confdir/index.ts';
import { NO_COORDINATOR } from '../../../src/render/hooks/index.ts';
import {
  HOOK_GRACE_MS,
  RendererSession,
  type SessionDeps,
  type SessionWaitOptions,
} from '../../../src/render/session.ts';
import type { WaitOptions } from '../../../src/render/status/index.ts';
import { formatRenderReadiness } from '../../../src/server/http/render-readiness.ts';
import { briefOf } from '../../support/brief-status.ts';
import { hook } from './hooks/rig.ts';
import { Rig, resource, sourceOf } from './scenarios/support/rig.ts';
import { SimulatedService, SPEC } from './scenarios/support/simulated-service.ts';

async function startSession(rig: Rig, read: () => Promise<Partial<Configuration>>, digest = async () => '') {
  const deps: SessionDeps = {
    ...rig.deps,
    send: async () => undefined,
    coordinator: NO_COORDINATOR,
    storePosition: async () => undefined,
    confdir: {
      digest,
      watch: async () => ({ close: async () => {} }),
      parseCopies: () => [],
      read: async () => ({ ...NO_DEFINITIONS, problems: [], ...(await read()) }),
    },
  };
  const session = new RendererSession(rig.source, deps, {
    templates: '/c/templates',
    stateDirectory: '/state',
    intervalMs: 0,
  });
  await session.start();
  return session;
}

/** Lets a second pass. */
async function settle({ clock }: Rig): Promise<void> {
  for (let step = 0; step < 20; step++) {
    clock.advance(50);
    await new Promise(setImmediate);
  }
}

/** Shuts an empty session down while it reads a conf.d with a new hook, and while a caller waits for a key of that hook. */
async function shutDownDuringLoad() {
  let hooks = Promise.resolve<readonly Hook[]>([]);
  const session = await startSession(new Rig(), async () => ({ hooks: await hooks }));
  let endRead = (): void => {};
  hooks = new Promise((resolve) => {
    endRead = () => resolve([hook('new', ['/jobs'])]);
  });
  const reloaded = session.reload();
  const waited = session.wait(1, 1_000, { keys: ['/jobs/1'] });
  await session.shutdown(0);
  endRead();
  await reloaded;
  await new Promise(setImmediate);
  return { session, waited };
}

describe('a pause stays with its hook', () => {
  const at = (number: number, key: string, more: Partial<Hook> = {}) =>
    hook(`h#${number}`, [key], { target: key, ...more });
  const pausedIn = ({ hooks }: RendererSession) =>
    hooks.reports().flatMap(({ hook, state }) => (state.is === 'Paused' ? hook.name : []));

  test.each([false, true])(
    'if one is inserted above it, or it gains a name (source reached: %s)',
    async (isUp) => {
      const rig = new Rig({ source: sourceOf({}) });
      let hooks = [at(1, '/a')];
      const start = async () => {
        const started = await startSession(rig, async () => ({ hooks }));
        await settle(rig);
        if (isUp) rig.source.sendSnapshot();
        await settle(rig);
        return started;
      };
      const first = await start();
      await first.renderer.controls.pause('h#1', 0);
      hooks = [at(1, '/b'), at(2, '/a')];
      await first.reload();
      await settle(rig);
      expect(pausedIn(first)).toEqual(['h#2']);
      await expect(first.renderer.controls.resume('h#1')).rejects.toThrow('h#1 is not paused');
      await first.shutdown(0);

      hooks = [at(1, '/c'), at(2, '/b'), at(3, '/a', { name: 'purge' })];
      const second = await start();
      expect(pausedIn(second)).toEqual(['purge']);
      await second.renderer.controls.resume('purge');
      expect(pausedIn(second)).toEqual([]);
    },
  );
});

test('no hook starts after a shutdown', async () => {
  const { session } = await shutDownDuringLoad();
  expect(session.hooks.reports()).toEqual([]);
});

test("a wait doesn't succeed if a shutdown keeps a changed conf.d from being loaded", async () => {
  const { waited } = await shutDownDuringLoad();
  expect(await waited).toMatchObject({ timedOut: true });
});

describe('a wait for a key that only a hook reads', () => {
  const jobs = hook('jobs', ['/jobs']);

  async function waitWith(configuration: Partial<Configuration>, options: SessionWaitOptions = {}) {
    const rig = new Rig({ source: sourceOf({ '/jobs/1': '' }) }).template('x', 'BROKEN');
    const session = await startSession(rig, async () => ({ hooks: [jobs], ...configuration }));
    rig.source.sendSnapshot();
    await settle(rig);
    const waited = session.wait(rig.source.put({ '/jobs/1': 'new' }), 5_000, {
      keys: ['/jobs/1'],
      ...options,
    });
    await settle(rig);
    return await waited;
  }

  test("succeeds beside a template that can't be loaded", async () => {
    const answer = await waitWith({ resources: [resource('x')] });
    expect(answer).toMatchObject({ verdict: { findings: [] }, possibleReads: { keys: ['/jobs/1'] } });
    expect(keysMeantForUnloadable(answer.possibleReads, answer)).toBeUndefined();
  });

  test('fails if the hook runs in its last valid version, except in a drain', async () => {
    const { file } = jobs.position;
    const broken = {
      problems: [{ ...jobs.position, severity: 'error' as const, message: 'unknown key' }],
      files: [{ file, name: 'jobs.toml', text: '', env: {}, resources: [], hooks: [jobs] }],
      drafts: [{ file, isHook: true, subtrees: ['/jobs'], declaresKeys: true }],
    };
    expect(await waitWith(broken)).toMatchObject({ problems: [{ subject: 'jobs' }], notices: [] });
    expect(await waitWith(broken, { skipsHooks: true })).toMatchObject({
      problems: [],
      notices: [{ subject: '' }],
    });
  });
});

test('the brief status only counts the files that are up to date, and leaves the disk to the whole status', async () => {
  const rig = new Rig({ source: sourceOf({ '/a': '1' }) })
    .template('good', '$/a')
    .template('edited', '$/a')
    .template('bad', '$/missing');
  const resources = ['good', 'edited', 'bad'].map((name) => resource(name));
  const session = await startSession(rig, async () => ({ resources }));
  rig.source.sendSnapshot();
  await session.renderer.idle();
  const unready = async () => (await session.briefStatus('unready')).notableFiles.map(({ name }) => name);
  expect(await unready()).toEqual(['bad']);
  rig.files.put('/out/edited', 'by hand');

  const accesses = [vi.spyOn(rig.files, 'version'), vi.spyOn(rig.files, 'read')];
  expect(await session.briefStatus()).toMatchObject({ fileCount: 3, notableFiles: [{ name: 'bad' }] });
  expect(session.summary().text).toContain('2 up to date');
  expect((await session.briefStatus('all')).notableFiles).toHaveLength(3);
  for (const access of accesses) expect(access).not.toHaveBeenCalled();

  const whole = await session.status();
  const brief = await session.briefStatus();
  expect(brief.notableFiles).toHaveLength(2);
  expect(await unready()).toEqual(['edited', 'bad']);
  expect(brief).toEqual(briefOf(whole));
  expect(buildReportFromBrief(brief)).toEqual(buildReport(whole));
  await session.shutdown(0);
});

test('reports and health checks count many pending files, and describe only the first ones', async () => {
  const names = Array.from({ length: 50 }, (_, index) => `file${index}`);
  const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('zbad', '$/missing');
  for (const name of names) rig.template(name, '$/a');
  const resources = [...names.map((name) => resource(name, { reloadCmd: 'reload' })), resource('zbad')];
  const session = await startSession(rig, async () => ({ resources }));
  const reloaded = new AbortController();
  rig.onRun = () => once(reloaded.signal, 'abort').then(() => 0);
  rig.source.sendSnapshot();
  await settle(rig);

  const brief = await session.briefStatus('reported');
  expect([brief.notableFiles.length, brief.unlistedPending]).toEqual([21, 30]);
  expect(brief.notableFiles.map(({ name }) => name)).toContain('zbad');
  expect(buildReportFromBrief(brief)).toEqual(buildReport(await session.status()));
  expect(session.summary().text).toContain('files: 1 failed, 50 pending');
  const { body } = formatRenderReadiness(await session.briefStatus('unready'), new URLSearchParams());
  expect(String(body).trimEnd().split('\n').slice(21)).toEqual(['more pending files\t30']);
  rig.onRun = async () => 0;
  reloaded.abort();
  await session.shutdown(0);
});

test('a brief status lists the selected files, and the counters of a for_each include its removed items', async () => {
  const forEach = { glob: '/sites/*', root: '/sites', subtrees: [''], prune: true };
  const rig = await new Rig({ source: sourceOf({ '/sites/a': '1', '/sites/b': '1', '/sites/c': '1' }) })
    .template('site', 'site')
    .template('good', 'good')
    .template('bad', '$/missing')
    .start(resource('site', { dest: '/out/{{name}}', forEach }), resource('good'), resource('bad'));
  await rig.renderer.controls.pause('/out/b', 0);
  await rig.renderer.idle();
  const listed = (files: FileSelection) =>
    rig.renderer
      .briefStatus(files)
      .notableFiles.map(({ dest }) => dest.slice('/out/'.length))
      .sort();
  expect(listed('none')).toEqual([]);
  expect(listed('unready')).toEqual(['b', 'bad']);
  expect(listed('monitored')).toEqual(['b', 'bad', 'good']);
  expect([listed({ dest: '/out/a' }), listed({ dest: '/out/z' })]).toEqual([['a'], []]);

  const swaps = () =>
    Object.fromEntries(
      rig.renderer.briefStatus('monitored').counters?.map(({ dest, swaps }) => [dest, swaps]) ?? [],
    );
  expect(swaps()).toEqual({ '/out/{{name}}': 3, '/out/good': 1, '/out/bad': 0 });
  await rig.put({ '/sites/c': null });
  expect(listed('all')).toEqual(['a', 'b', 'bad', 'good']);
  expect(swaps()['/out/{{name}}']).toBeGreaterThanOrEqual(3);
});

test.each([
  { item: '/sites/a', sensitive: undefined, isHidden: true },
  { item: '/sites/a', sensitive: false, isHidden: false },
  { item: undefined, sensitive: undefined, isHidden: false },
])("a hook's output is hidden while a for_each may turn out to be sensitive: %o", async (one) => {
  const source = sourceOf({ [one.item ?? '/other']: 'secret', '/key': '1' });
  let assess = (): void => {};
  const isReadable = new Promise<boolean>((resolve) => {
    assess = () => resolve(true);
  });
  const rig = new Rig({ source, deps: { isWorldReadable: () => isReadable } }).template('site', 'site');
  rig.output = () => 'secret';
  const forEach = { glob: '/sites/*', root: '/sites', subtrees: [''], prune: true };
  const session = await startSession(rig, async () => ({
    resources: [resource('site', { dest: '/out/{{name}}', forEach, sensitive: one.sensitive })],
    hooks: [hook('h', [''], { onStart: 'run', sensitive: undefined })],
  }));
  const output = async () => {
    await settle(rig);
    return session.hooks.reports()[0]?.lastRun?.result.output;
  };
  await settle(rig);
  source.sendSnapshot();
  expect(await output()).toMatch(one.isHidden ? /^\[redacted/ : /^secret$/);
  assess();
  await settle(rig);
  source.put({ '/key': '2' });
  expect(await output()).toBe('secret');
  await session.shutdown(0);
});

test.each([
  { skipsHooks: false, limitMs: 1_000, timedOut: true },
  { skipsHooks: true, limitMs: HOOK_GRACE_MS, timedOut: false },
])(
  'a wait ends in time while the hooks are being replaced: %o',
  async ({ skipsHooks, limitMs, timedOut }) => {
    const rig = new Rig();
    const session = await startSession(rig, async () => ({}));
    void session.hooks.setHooks([hook('new', ['/jobs'])], new Promise(() => {}));
    const onAnswer = vi.fn();
    void session.wait(1, 1_000, { keys: ['/jobs/1'], skipsHooks }).then(onAnswer);
    for (const stepMs of [0, limitMs, 1]) {
      rig.clock.advance(stepMs);
      await new Promise(setImmediate);
    }
    expect(onAnswer.mock.calls).toMatchObject([[{ timedOut, hooks: [], unread: false, unreadKeys: [] }]]);
  },
);

test('a deployment is confirmed only if it was loaded before the wait, and still is', async () => {
  const rig = new Rig();
  let onDisk = 'old';
  const session = await startSession(
    rig,
    async () => ({}),
    async () => onDisk,
  );
  const wait = async (options: SessionWaitOptions) =>
    (await Promise.all([session.wait(0, 900, { includesEarlier: true, ...options }), settle(rig)]))[0];
  const deploy = (digest: string) => {
    onDisk = digest;
    return session.reload();
  };
  const repeatLookups = vi.spyOn(session.renderer, 'repeatLookups');
  const pending = { timedOut: true, verdict: { state: Status_State.PENDING } };

  expect(await wait({ digest: 'new', refreshes: true })).toMatchObject(pending);
  expect(repeatLookups).not.toHaveBeenCalled();
  const [early] = await Promise.all([wait({ digest: 'new' }), deploy('new')]);
  expect(early).toMatchObject({ ...pending, otherDigest: 'old' });

  expect((await wait({ digest: 'new', refreshes: true })).verdict?.state).toBe(Status_State.UP_TO_DATE);
  repeatLookups.mockRejectedValueOnce(new Error('no answer'));
  expect(await wait({ digest: 'new', refreshes: true })).toMatchObject(pending);
  const waitForFiles = session.renderer.wait.bind(session.renderer);
  vi.spyOn(session.renderer, 'wait').mockImplementationOnce((...args) =>
    waitForFiles(...args).finally(() => deploy('newer')),
  );
  expect(await wait({ digest: 'new' })).toMatchObject({ ...pending, otherDigest: 'newer' });
  await session.shutdown(0);
});

test("a value that didn't fit into a hook's environment is reported only to its own change", async () => {
  const rig = new Rig();
  const session = await startSession(rig, async () => ({ hooks: [hook('a', ['/jobs'], { batch: false })] }));
  rig.source.sendSnapshot();
  await settle(rig);
  const revision = rig.source.put({ '/jobs/1': 'a\0b' });
  const codes = async (options: WaitOptions) => {
    const [{ notices }] = await Promise.all([session.wait(revision, 900, options), settle(rig)]);
    return notices.map(({ reason }) => reason?.code);
  };
  expect(await codes({ keys: ['/jobs/1'] })).toEqual(['HookValueOmitted']);
  expect(await codes({ includesEarlier: true })).toEqual([]);
});

test('a paused hook is ready until it has a change to deliver', async () => {
  const rig = new Rig();
  const session = await startSession(rig, async () => ({ hooks: [hook('a', ['/jobs'])] }));
  const answer = async () => {
    await settle(rig);
    const [{ status } = {}] = (await session.briefStatus()).hooks;
    return [status?.reason?.code, fails({ ...status, isOfHook: true }, 'ready')];
  };
  rig.source.sendSnapshot();
  await settle(rig);
  await session.renderer.controls.pause(undefined, 0, 'alice');
  expect(await answer()).toEqual(['Paused', false]);
  rig.source.put({ '/jobs/1': 'a' });
  expect(await answer()).toEqual(['Paused', true]);
});

describe('the next answer', () => {
  async function site(hooks: readonly Hook[] = []) {
    const host = { isLinked: true, isBroken: false };
    const service = new SimulatedService().withIncludes(() => host.isLinked);
    service.checks = 'beside';
    const rig = new Rig({ service, source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.onRun = () => Number(host.isBroken);
    const settings = {
      service: { ...SPEC, driver: 'nginx', deferrableCheck: 'verify' },
      verifyCmd: 'verify',
    } as const;
    const session = await startSession(rig, async () => ({ resources: [resource('x', settings)], hooks }));
    const put = async (value: string): Promise<void> => {
      rig.source.put({ '/a': value });
      await session.renderer.wait(rig.source.revision, 60_000, { keys: ['/a'] });
      await session.renderer.idle();
    };
    const status = async () => {
      const [file] = (await session.status()).resources;
      return { warnings: file?.status?.warnings.map(({ code }) => code), loaded: file?.loaded === true };
    };
    rig.source.sendSnapshot();
    await session.renderer.idle();
    expect(await status()).toEqual({ warnings: [], loaded: true });
    return { rig, host, session, put, status };
  }

  test('of the status knows that a link was removed', async () => {
    const { host, status } = await site();
    host.isLinked = false;
    expect(await status()).toEqual({ warnings: ['NotIncluded'], loaded: false });
  });

  test.each([
    ['runs', { warnings: [], loaded: true }],
    ['shows nothing', { warnings: ['Unverified'], loaded: false }],
  ] as const)(
    'of the status is as before a failed check that was repaired (the service %s)',
    async (state, expected) => {
      const { rig, host, put, status } = await site();
      rig.service.status = state;
      await put('2');
      host.isBroken = true;
      await put('3');
      await put('2');
      expect((await status()).warnings).toContain('StartWouldFail');
      host.isBroken = false;
      expect(await status()).toEqual(expected);
    },
  );

  test('to a poll repeats no failed check', async () => {
    const { rig, host, session, put } = await site();
    host.isBroken = true;
    await put('2');
    rig.onRun = vi.fn(() => 1);
    await session.status(true);
    expect(rig.onRun).not.toHaveBeenCalled();
    await session.status();
    expect(rig.onRun).toHaveBeenCalled();
  });

  test('of the status says that a hook is held only until its file is repaired', async () => {
    const { rig, host, session, put } = await site([hook('h', ['/a'], { afterFiles: true })]);
    const reason = async () => (await session.status()).hooks[0]?.status?.reason?.code;
    await settle(rig);
    host.isBroken = true;
    await put('2');
    await settle(rig);
    expect(await reason()).toBe('HookHeld');
    host.isBroken = false;
    expect(await reason()).toBe('HookAwaitsFiles');
    await session.renderer.idle();
    expect(await reason()).not.toBe('HookHeld');
  });

  test('to a hook with after_files knows that the service has crashed', async () => {
    const { rig, session, put } = await site();
    await put('2');
    rig.service.running = undefined;
    const { revision } = rig.source;
    const verdict = await session.renderer.forHooks.verdict(['/a'], { from: revision, to: revision });
    expect(verdict).toMatchObject({ is: 'rejected', by: '/out/x' });
  });
});
