// What confetd says about a service comes from its latest look: nothing hides a problem, and none outlasts its cause.
import { assert, describe, expect, test, vi } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import { renderOnce } from '../../../../../src/render/once.ts';
import type { Probe } from '../../../../../src/services/types.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { both, pair, started, WEB } from '../support/service-pair.ts';
import { SimulatedService, SPEC } from '../support/simulated-service.ts';

const ONCE = { templates: '/c/templates', stateDirectory: '/state', signal: new AbortController().signal };

/** The codes of a file's reason and warnings. */
function codesOf(rig: Rig, name: string): readonly string[] {
  const { reason, warnings = [] } = rig.status(name).status ?? {};
  return [...(reason === undefined ? [] : [reason]), ...warnings].map(({ code }) => code);
}

/** Waits for a key as a command does that has written it at the newest revision, or has found it as it should be. */
async function waitFor(rig: Rig, key: string, kind: 'written' | 'repeated' = 'repeated') {
  const { revision } = rig.source;
  const since = kind === 'written' ? revision : revision + 1;
  const { problems, notices, timedOut } = await rig.renderer.wait(revision, 60_000, { keys: [key], since });
  expect(timedOut).toBe(false);
  return { problems, codes: [...problems, ...notices].map(({ reason }) => reason?.code) };
}

/** Lets the daemon poll for a minute. */
async function pollForAMinute(rig: Rig): Promise<void> {
  for (let poll = 0; poll < 12; poll++) await rig.advance(5_000);
}

async function restart(rig: Rig, resources: readonly Resource[]): Promise<Rig> {
  await rig.renderer.shutdown();
  const next = new Rig({ source: rig.source, service: rig.service, files: rig.files.reboot('all') });
  next.onRun = rig.onRun;
  return next.start(...resources);
}

/** Begins a reload for x, and resolves with the function that lets it end. */
function reloadSlowly(rig: Rig, meanwhile = (): void => {}): Promise<() => void> {
  return new Promise((onBegun) => {
    rig.service.during = () =>
      new Promise<void>((end) => {
        meanwhile();
        onBegun(end);
      });
    rig.source.put({ '/a': '2' });
  });
}

describe('during the reload of another file', () => {
  test('a stopped service stays known as stopped', async () => {
    const rig = await started();
    rig.service.status = 'is stopped';
    const end = await reloadSlowly(rig);
    await rig.renderer.look('cheap');
    expect(codesOf(rig, 'y')).toEqual(['NotRunning']);
    const waited = waitFor(rig, '/b');
    await rig.clock.yield();
    end();
    expect((await waited).codes).toEqual(['NotRunning']);
  });

  test.each([
    ['comes back', 'runs', []],
    ['stays down', 'is stopped', ['NotRunning']],
  ] as const)('a wait outlasts the restart of a service that %s', async (_, status, codes) => {
    const rig = await started();
    const end = await reloadSlowly(rig, () => {
      rig.service.running = undefined;
    });
    const waited = waitFor(rig, '/b');
    await rig.renderer.look('cheap');
    expect(codesOf(rig, 'y')).toEqual(['Unverified']);
    await rig.clock.yield();
    rig.service.status = status;
    end();
    expect((await waited).codes).toEqual(codes);
    expect(rig.events.filter(({ type }) => type === 'service')).toEqual([]);
  });
});

describe('a crash', () => {
  test('is the reason of a paused file, and fails its wait beside the pause', async () => {
    const rig = await started();
    await rig.renderer.controls.pause('/out/x', 0);
    await rig.put({ '/a': '2' });
    rig.service.running = undefined;
    expect((await waitFor(rig, '/a')).codes).toEqual(['Paused', 'ServiceCrashed']);
    expect(codesOf(rig, 'x')).toEqual(['ServiceCrashed', 'Paused']);
  });

  test('is named beside a failed check', async () => {
    const rig = await started({}, { verifyCmd: 'verify' });
    rig.onRun = () => Number(rig.out('x') === '2');
    await rig.put({ '/a': '2' });
    rig.service.running = undefined;
    await rig.renderer.look('cheap');
    expect(codesOf(rig, 'x')).toEqual(['VerifyFailed', 'ServiceCrashed']);
  });

  test.each([
    [true, 'error'],
    [false, 'warn'],
  ])('is logged once by a one-shot run that changes nothing (strict: %s)', async (strict, level) => {
    const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }) })
      .template('x', '$/a')
      .template('y', '$/b');
    const signal = new AbortController().signal;
    const settings = { templates: '/c/templates', stateDirectory: undefined, options: { strict }, signal };
    await renderOnce(pair(), rig.source, rig.deps, settings);
    rig.service.running = undefined;
    rig.lines.length = 0;
    expect((await renderOnce(pair(), rig.source, rig.deps, settings)).ok).toBe(!strict);
    expect(rig.lines).toMatchObject([{ level, message: expect.stringContaining('web has crashed') }]);
  });

  test.each([
    [true, true],
    [false, false],
  ])('that outlasts the change of a one-shot run (starts a command: %s)', async (startsCommand, ok) => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    rig.service.status = 'is stopped';
    rig.service.reportedHealth = { status: 'crashed', reason: 'its PID file names no process' };
    const settings = { ...ONCE, options: { startsCommand } };
    expect((await renderOnce([resource('x', WEB)], rig.source, rig.deps, settings)).ok).toBe(ok);
  });
});

describe('a probe', () => {
  const probe: Probe = { http: 'http://x/', tcp: undefined, command: undefined, timeoutMs: 1000 };
  const sites = [resource('x', { ...WEB, probe }), resource('y', WEB)];

  /** Only x has a probe, which fails if x says 503, or while its backend is down. */
  async function probed() {
    const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }) })
      .template('x', '$/a')
      .template('y', '$/b');
    const backend = { isUp: true };
    rig.service.passesProbe = ({ x }) => backend.isUp && x !== '503';
    return { rig: await rig.start(...sites), backend };
  }

  async function changedDuringOutage() {
    const { rig, backend } = await probed();
    backend.isUp = false;
    await rig.put({ '/a': '2' });
    await pollForAMinute(rig);
    expect([rig.out('x'), codesOf(rig, 'x')]).toEqual(['2', ['Unverified']]);
    return { rig, backend };
  }

  test('that fails as it did before is repeated until it passes, without a reload', async () => {
    const { rig, backend } = await changedDuringOutage();
    const { reloads } = rig.service;
    backend.isUp = true;
    await pollForAMinute(rig);
    expect([codesOf(rig, 'x'), rig.status('x').loaded, rig.service.reloads]).toEqual([[], true, reloads]);
  });

  test('is repeated for a wait that would report it, also after a restart', async () => {
    const outage = await changedDuringOutage();
    const rig = await restart(outage.rig, sites);
    expect((await waitFor(rig, '/a')).codes).toEqual(['Unverified']);
    outage.backend.isUp = true;
    expect((await waitFor(rig, '/a')).codes).toEqual([]);
  });

  test.each([true, false])(
    'still leaves its doubt after a change that was rejected (after a reload: %s)',
    async (isNotified) => {
      const { rig, backend } = await changedDuringOutage();
      const apply = rig.service.apply.bind(rig.service);
      if (!isNotified)
        rig.service.apply = async () => ({
          status: 'rejected',
          reason: 'its check has failed',
          output: '',
          steps: [],
          notified: false,
        });
      await rig.put({ '/a': 'bad' });
      rig.service.apply = apply;
      await rig.put({ '/a': '2' });
      expect([(await waitFor(rig, '/a', 'written')).codes, rig.status('x').loaded]).toEqual([
        ['Unverified'],
        undefined,
      ]);
      backend.isUp = true;
      expect((await waitFor(rig, '/a')).codes).toEqual([]);
    },
  );

  test('is shared by the waits that ask for it at the same time', async () => {
    const { rig } = await changedDuringOutage();
    const repeatProbes = vi.spyOn(rig.service, 'repeatProbes');
    await Promise.all(Array.from({ length: 20 }, () => waitFor(rig, '/a')));
    expect(repeatProbes.mock.calls.length).toBeLessThanOrEqual(2);
  });

  test('that hangs delays only the look that has started it', async () => {
    const { rig, backend } = await changedDuringOutage();
    let answer = (): void => {};
    const answered = new Promise<void>((resolve) => {
      answer = resolve;
    });
    const probe = rig.service.repeatProbes.bind(rig.service);
    const repeatProbes = vi
      .spyOn(rig.service, 'repeatProbes')
      .mockImplementation((probes) => answered.then(() => probe(probes)));
    const first = rig.renderer.look('all');
    await vi.waitFor(() => expect(repeatProbes).toHaveBeenCalled());
    rig.clock.advance(1_000);
    await first;
    // The clock stands still, so this look would never end if it waited for the probe.
    await rig.renderer.look('all');
    expect([codesOf(rig, 'x'), repeatProbes.mock.calls.length]).toEqual([['Unverified'], 1]);
    backend.isUp = true;
    answer();
    await vi.waitFor(() => expect(codesOf(rig, 'x')).toEqual([]));
  });

  test("is repeated although confetd can't look the service up", async () => {
    const { rig, backend } = await changedDuringOutage();
    rig.service.reportedHealth = { status: 'unknown', reason: 'no /proc' };
    backend.isUp = true;
    await pollForAMinute(rig);
    expect(rig.status('x').status?.warnings).toMatchObject([{ message: 'unverified: web: no /proc' }]);
  });

  test('leaves no doubt once conf.d no longer has it', async () => {
    const { rig } = await changedDuringOutage();
    await rig.configure(...pair());
    await pollForAMinute(rig);
    expect(codesOf(rig, 'x')).toEqual([]);
  });

  test.each([
    ['alone', { '/b': '2' }],
    ['together with that site', { '/a': '2', '/b': '2' }],
  ])('of a site that is down says nothing about a file that changes %s', async (_, keys) => {
    const { rig, backend } = await probed();
    backend.isUp = false;
    await rig.put(keys);
    expect([rig.out('y'), (await waitFor(rig, '/b', 'written')).codes]).toEqual(['2', []]);
  });

  test('that was failing already only leaves a doubt about a file that is merely reloaded', async () => {
    const { rig, backend } = await probed();
    backend.isUp = false;
    rig.renderer.controls.retry('/out/x');
    await rig.renderer.idle();
    expect([rig.service.reloads, codesOf(rig, 'x')]).toEqual([2, ['Unverified']]);
  });

  test("that was failing already doesn't roll back another file whose reload its own file shares", async () => {
    const { rig, backend } = await probed();
    backend.isUp = false;
    rig.renderer.controls.retry('/out/x');
    await rig.put({ '/b': '2' });
    expect([rig.out('y'), codesOf(rig, 'x'), codesOf(rig, 'y')]).toEqual(['2', ['Unverified'], []]);
  });

  test('that another file borrows rejects that file if it has passed before', async () => {
    const { rig } = await probed();
    rig.service.passesProbe = ({ y }) => y !== '2';
    await rig.put({ '/b': '2' });
    expect([rig.out('y'), codesOf(rig, 'y')]).toEqual(['1', ['ServiceRejected']]);
  });

  test('that fails a transaction rolls all of it back, and then keeps only its owner out', async () => {
    const { rig } = await probed();
    await rig.put({ '/a': '503', '/b': '2' });
    expect(rig.service.applied.slice(1)).toEqual(['change x=503 y=2', 'rollback x=1 y=1', 'change x=1 y=2']);
    expect([codesOf(rig, 'x'), codesOf(rig, 'y')]).toEqual([['ServiceRejected'], []]);
  });
});

describe("a file that the service didn't include", () => {
  const sites = pair({ service: { ...SPEC, driver: 'nginx' }, verifyCmd: 'verify' });

  async function excluded() {
    const linked = new Set(['/out/y']);
    const service = new SimulatedService().withIncludes((dest) => linked.has(dest));
    const rig = new Rig({ service, source: sourceOf({ '/a': '1', '/b': '1' }) });
    await rig
      .template('x', '$/a')
      .template('y', '$/b')
      .start(...sites);
    expect([codesOf(rig, 'x'), service.running]).toEqual([['NotIncluded'], { y: '1' }]);
    return { rig, link: () => linked.add('/out/x') };
  }

  test('is loaded if it was linked while confetd was stopped', async () => {
    const { rig: before, link } = await excluded();
    link();
    const rig = await restart(before, sites);
    await rig.advance(1_000);
    expect([rig.service.running, codesOf(rig, 'x')]).toEqual([{ x: '1', y: '1' }, []]);
  });

  test('is checked first', async () => {
    const { rig: before, link } = await excluded();
    link();
    before.onRun = () => 1;
    const rig = await restart(before, sites);
    await rig.advance(1_000);
    expect([rig.service.running, codesOf(rig, 'x')]).toEqual([{ y: '1' }, ['CheckFailed', 'StartWouldFail']]);
  });

  test("isn't taken for included by a run with --sync-only, which doesn't look", async () => {
    const { rig } = await excluded();
    await rig.renderer.shutdown();
    await renderOnce(sites, rig.source, rig.deps, { ...ONCE, options: { syncOnly: true } });
    expect(rig.log).not.toContain('web now includes /out/x');
  });

  test('stays excluded while the configuration is only partly examined', async () => {
    const { rig, link } = await excluded();
    const { configuration } = rig.service;
    if (configuration === undefined) throw new Error('the service has no configuration');
    const findUses = configuration.findUses?.bind(configuration);
    configuration.findUses = async () => ({ maybeUnused: new Set(['/out/x']) });
    expect((await waitFor(rig, '/a')).codes).toEqual(['NotIncluded']);
    await rig.put({ '/b': '2' });
    expect(codesOf(rig, 'x')).toEqual(['NotIncluded']);
    configuration.findUses = findUses;
    link();
    expect((await waitFor(rig, '/a')).codes).toEqual([]);
  });

  test('costs no reload at a restart while it stays excluded', async () => {
    const rig = await restart((await excluded()).rig, sites);
    await pollForAMinute(rig);
    expect([rig.service.reloads, codesOf(rig, 'x'), rig.status('x').loaded]).toEqual([
      1,
      ['NotIncluded'],
      undefined,
    ]);
  });

  test("shares the reload of another file's change after the link", async () => {
    const { rig, link } = await excluded();
    link();
    await rig.put({ '/b': '2' });
    await pollForAMinute(rig);
    expect([rig.service.reloads, rig.service.running, codesOf(rig, 'x')]).toEqual([
      2,
      { x: '1', y: '2' },
      [],
    ]);
  });

  test('is reloaded again if the link may have come after a reload', async () => {
    const { rig, link } = await excluded();
    rig.service.onTaken = link;
    await rig.put({ '/b': '2' });
    await pollForAMinute(rig);
    expect([rig.service.running, codesOf(rig, 'x')]).toEqual([{ x: '1', y: '2' }, []]);
  });

  test("isn't excluded again by a slow look from before the link, which delays no wait either", async () => {
    const { rig, link } = await excluded();
    const { configuration } = rig.service;
    assert(configuration !== undefined);
    const findUses = configuration.findUses.bind(configuration);
    const [reached, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    configuration.findUses = async (files) => {
      configuration.findUses = findUses;
      const uses = await findUses(files);
      reached.resolve();
      await released.promise;
      return uses;
    };
    rig.service.restart();
    const slow = rig.renderer.wait(1, 60_000, { includesEarlier: true });
    await reached.promise;
    link();
    const waiting = waitFor(rig, '/a');
    // Each look gives the service one second.
    await vi.waitFor(() => {
      rig.clock.advance(1_000);
      expect(rig.service.running).toEqual({ x: '1', y: '1' });
    });
    expect((await waiting).codes).toEqual([]);
    released.resolve();
    expect([(await slow).notices, codesOf(rig, 'x')]).toEqual([[], []]);
  });

  test('is loaded by a repeated change of its own keys, but not of other keys', async () => {
    const { rig, link } = await excluded();
    link();
    await waitFor(rig, '/b');
    expect(rig.service.reloads).toBe(1);
    expect([(await waitFor(rig, '/a')).codes, rig.service.running]).toEqual([[], { x: '1', y: '1' }]);
  });
});

describe.each([
  ['VerifyFailed', { verifyCmd: 'verify' }],
  ['CheckFailed', { checkCmd: 'check {{.src}}' }],
])('%s with the previous files too', (code, checks) => {
  const options = { options: { storeFlags: [] } };

  async function broken() {
    const rig = await started(options, checks);
    const host = { isBroken: true };
    rig.onRun = () => Number(host.isBroken);
    await rig.put({ '/a': '2' });
    return { rig, host };
  }

  test('says so, advises no rollback, and warns about all files of the service', async () => {
    const { rig } = await broken();
    const { problems, codes } = await waitFor(rig, '/a', 'written');
    expect(codes).toEqual([code, 'StartWouldFail']);
    expect(problems[0]?.reason?.message).toContain('fails with the previous files too');
    expect(problems[0]?.reason?.steps.map(({ command }) => command)).not.toContain('rollback');
    expect(codesOf(rig, 'y')).toEqual(['StartWouldFail']);
  });

  test('unlike a bad value, whose rollback is advised', async () => {
    const rig = await started(options, checks);
    rig.onRun = () => Number(rig.files.paths('/out').some((path) => rig.files.text(path) === '2'));
    await rig.put({ '/a': '2' });
    const { problems, codes } = await waitFor(rig, '/a', 'written');
    expect(codes).toEqual([code]);
    expect(problems[0]?.reason?.steps.map(({ command }) => command)).toContain('rollback');
  });

  test("is found by a further change, although the file's own error hides it", async () => {
    const rig = await started(options, checks);
    rig.output = () => 'error: invalid value in /out/x:1';
    rig.onRun = () => Number(rig.files.paths('/out').some((path) => rig.files.text(path) === '2'));
    await rig.put({ '/a': '2' });
    expect((await waitFor(rig, '/a', 'written')).codes).toEqual([code]);
    rig.onRun = () => 1;
    await rig.put({ '/a': '3' });
    expect((await waitFor(rig, '/a', 'written')).codes).toEqual([code, 'StartWouldFail']);
  });

  test('the warning outlasts a rollback and a restart, and ends within a minute of the repair', async () => {
    const { rig: before, host } = await broken();
    await before.put({ '/a': '1' });
    await before.advance(3_600_000);
    expect(codesOf(before, 'x')).toEqual(['StartWouldFail']);
    const rig = await restart(before, pair(checks));
    for (let minute = 0; minute < 10; minute++) await pollForAMinute(rig);
    expect(codesOf(rig, 'x')).toEqual(['StartWouldFail']);
    host.isBroken = false;
    await pollForAMinute(rig);
    expect(codesOf(rig, 'x')).toEqual([]);
  });

  test.each(['written', 'repeated'] as const)(
    'the same change succeeds at once after the repair (%s)',
    async (kind) => {
      const { rig, host } = await broken();
      await pollForAMinute(rig);
      host.isBroken = false;
      if (kind === 'written') await rig.put({ '/a': '2' });
      expect([(await waitFor(rig, '/a', kind)).codes, both(rig)]).toEqual([[], ['2', '1']]);
    },
  );
});

describe('a new file', () => {
  const verifyCmd = 'verify';

  /** Adds x beside y, which has no checks. All commands fail, and take some time. */
  async function added(settings: Partial<Resource>) {
    const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }) });
    await rig.template('x', '$/a').template('y', '$/b').start(resource('y', WEB));
    rig.onRun = () => {
      rig.clock.advance(1);
      return 1;
    };
    await rig.configure(resource('x', { ...WEB, ...settings }), resource('y', WEB));
    await rig.renderer.idle();
    return rig;
  }

  test.each([
    ['VerifyFailed', { verifyCmd, ownCommands: [verifyCmd] }],
    ['CheckFailed', { checkCmd: 'check {{.src}}', verifyCmd: 'verify {{.dest}}' }],
  ])("with %s isn't excused by a command that fails because the file is missing", async (code, settings) => {
    const rig = await added(settings);
    expect([codesOf(rig, 'x'), codesOf(rig, 'y')]).toEqual([[code], []]);
    expect(rig.status('x').status?.reason?.message).not.toContain('previous files');
  });

  test("has its service's failed check repeated, and not the checks of a file without that command", async () => {
    const rig = await added({ verifyCmd });
    await pollForAMinute(rig);
    expect(rig.log.filter((line) => line.includes('the next start of web would fail'))).toHaveLength(1);
    expect(codesOf(rig, 'y')).toEqual(['StartWouldFail']);
  });
});

test('the previous files are verified once, however many new ones fail their checks', async () => {
  const rig = await started({}, { checkCmd: 'check {{.src}}', verifyCmd: 'verify' });
  rig.onRun = () => Number(rig.commands.length <= 2);
  rig.ran.length = 0;
  await rig.put({ '/a': '2', '/b': '2' });
  expect([both(rig), rig.commands.filter((command) => command === 'verify')]).toEqual([
    ['1', '1'],
    ['verify'],
  ]);
});

test('a repeated change gives a service no file again that it has rejected', async () => {
  const rig = await started();
  await rig.put({ '/a': 'bad' });
  const attempts = rig.service.applied.length;
  await rig.put({ '/a': 'bad' });
  expect((await waitFor(rig, '/a', 'written')).codes).toEqual(['ServiceRejected']);
  expect((await waitFor(rig, '/a')).codes).toEqual(['ServiceRejected']);
  expect(rig.service.applied.length).toBe(attempts);
});

test('the warning that no key is left ends when the keys are back, although the file has never changed', async () => {
  const rig = new Rig({ source: sourceOf({ '/web/a': '1' }) }).template('x', 'servers ?/web/a');
  await rig.start(resource('x', WEB));
  rig.service.refuses = ({ x }) => !x?.includes('1');
  await rig.put({ '/web/a': null });
  expect(codesOf(rig, 'x')).toEqual(['ServiceRejected', 'KeysDeleted']);
  await rig.put({ '/web/a': '1' });
  expect(codesOf(rig, 'x')).toEqual([]);
});

test("a check whose program is missing says nothing about the service's next start", async () => {
  const rig = await started({}, { verifyCmd: 'lint' });
  rig.onRun = () => 127;
  await rig.put({ '/a': '2' });
  expect([codesOf(rig, 'x'), codesOf(rig, 'y')]).toEqual([['VerifyFailed'], []]);
});

test("the retries of a change don't speed up the repetitions of a failed check", async () => {
  const rig = await started({}, { verifyCmd: 'verify' });
  rig.onRun = () => 1;
  await rig.put({ '/a': '2' });
  for (let minute = 0; minute < 5; minute++) await pollForAMinute(rig);
  const before = rig.ran.length;
  for (let minute = 0; minute < 10; minute++) await pollForAMinute(rig);
  // Each minute has one repetition, and at most two retries, which check the new and the previous files.
  expect(rig.ran.length - before).toBeLessThanOrEqual(50);
});

test.each([
  ['a broken site', /verify failed|--strict/, 2, (rig: Rig) => (rig.onRun = () => 1)],
  ['a new port', /not in effect/, 1, (rig: Rig) => (rig.service.status = 'needs a restart')],
])('a one-shot explains %s once, and names the other files', async (_cause, pattern, count, cause) => {
  const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }) });
  const signal = new AbortController().signal;
  const settings = {
    templates: '/c/templates',
    stateDirectory: undefined,
    options: { strict: true },
    signal,
  };
  const run = (text: string) => {
    rig.template('x', `${text} $/a`).template('y', `${text} $/b`);
    return renderOnce(pair({ verifyCmd: 'verify' }), rig.source, rig.deps, settings);
  };
  await run('old');
  cause(rig);
  expect((await run('new')).ok).toBe(false);
  const errors = rig.lines.flatMap((line: { level?: string; message?: string }) =>
    line.level === 'error' ? (line.message ?? '') : [],
  );
  expect(errors.filter((message) => pattern.test(message))).toHaveLength(count);
  expect(errors.slice(count)).toEqual(['/out/y: for the same reason as /out/x']);
});

test('a reload with a proof ends the doubt of an earlier one, even if the disk hangs afterwards', async () => {
  const rig = await started();
  rig.service.status = 'shows nothing';
  await rig.put({ '/a': '2' });
  expect(codesOf(rig, 'x')).toEqual(['Unverified']);
  rig.service.status = 'runs';
  const [reached, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const version = rig.files.version.bind(rig.files);
  rig.service.onTaken = () => {
    rig.files.version = async (path) => {
      reached.resolve();
      await released.promise;
      return version(path);
    };
  };
  rig.source.put({ '/a': '3' });
  await reached.promise;
  expect(codesOf(rig, 'x')).toEqual(['Applying']);
  released.resolve();
  await rig.renderer.idle();
  expect(codesOf(rig, 'x')).toEqual([]);
});
