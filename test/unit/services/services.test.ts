import { beforeEach, describe, expect, test, vi } from 'vitest';
import { sleep } from '../../../src/lib/io/clock.ts';
import { withProbeWarning } from '../../../src/render/model/index.ts';
import { probeKey, type ServiceResult } from '../../../src/services/index.ts';
import { UNIT_PROPERTIES } from '../../../src/services/process/systemd.ts';
import { redactQuotes } from '../../../src/services/report/quotes.ts';
import type { Proof } from '../../../src/services/types.ts';
import { shownConflicts } from '../../support/activate.ts';
import { PROBE_STILL_FAILS, portUsedBy, STOPPED_AT_CHANGE } from '../../support/messages.ts';
import { CONFIG, webSpec } from './fake-web-server.ts';
import {
  apply,
  filesWith,
  host,
  newHost,
  prepareAndApply,
  services,
  setSpec,
  spec,
  steps,
  web,
} from './service-fixture.ts';
import { systemError } from './simulated-host.ts';

beforeEach(newHost);

describe('a slow proof', () => {
  const slowSpec = (slowMs: number) => ({ ...webSpec, proof: { ...webSpec.proof, slowMs } });

  test.each([
    [0, 9_000, { status: 'active' }],
    [0, 11_000, { status: 'rejected', reason: 'no new workers within 10 s', exceeded: 'reloadTimeout' }],
    [15_000, 14_000, { status: 'active' }],
    [15_000, 16_000, { status: 'rejected', reason: 'no new workers within 15 s', mayHeal: true }],
  ])('of at least %d ms judges a reload of %d ms', async (slowMs, reloadMs, expected) => {
    setSpec(slowSpec(slowMs));
    web.reloadMs = reloadMs;
    expect(await apply('second')).toMatchObject(expected);
  });

  test.each([
    ['a port that stays closed', 'listen 81', /^nothing listens on port 81 within 3 s$/],
    ['a service that exits', 'deadly', /^it exited/],
  ])("doesn't lengthen the wait for %s", async (_title, text, reason) => {
    setSpec(slowSpec(60_000));
    host.unbindablePorts.add(81);
    const startMs = host.clock.monotonicMs();
    expect((await apply(text)).reason).toMatch(reason);
    expect(host.clock.monotonicMs() - startMs).toBeLessThan(5_000);
  });
});

describe('a change of a running service', () => {
  test('is active when there are new workers', async () => {
    const result = await apply('second');
    expect(result).toMatchObject({ status: 'active', notified: true, output: '' });
    expect(result.reason).toMatch(/^2 new workers after 0\.\d+ s$/);
    expect(steps(result)).toEqual([
      `+ reload: SIGHUP to web (process ${web.main?.pid})`,
      `+ proof: ${result.reason}`,
    ]);
    expect(web.loaded).toBe('second');
  });

  test("is rejected if there are no new workers in time, with the service's log lines", async () => {
    expect(await apply('broken')).toMatchObject({
      status: 'rejected',
      reason: 'no new workers within 3 s',
      exceeded: 'proofTimeout',
      output: 'web: broken',
      notified: true,
    });
  });

  test('is rejected with the lines of the log that the service has open', async () => {
    setSpec({ ...webSpec, logFile: '/srv/error.log' });
    expect(await apply('broken')).toMatchObject({ status: 'rejected', output: '' });
    if (web.main !== undefined) web.main.errorFile = webSpec.logFile ?? '';
    expect(await apply('broken again')).toMatchObject({ status: 'rejected', output: 'web: broken again' });
  });

  test('gets more time if its check was slow', async () => {
    const start = host.clock.monotonicMs();
    await apply('broken', { checkMs: 2_000 });
    expect(host.clock.monotonicMs() - start).toBeGreaterThanOrEqual(7_000);
  });

  test('is rolled back although the service is unresponsive for a while', async () => {
    await apply('broken', { checkMs: 0 });
    setSpec({ ...webSpec, proofTimeoutMs: 1_000 });
    await apply('broken again');
    expect(await apply('first', { purpose: 'rollback' })).toMatchObject({ status: 'active' });
    expect(web.loaded).toBe('first');
  });

  test('is rejected if the service crashes, and the rollback starts it again', async () => {
    const old = web.main?.pid;
    expect(await apply('deadly')).toMatchObject({
      status: 'rejected',
      reason: expect.stringMatching(/^it exited 0(\.\d+)? s after the reload$/),
    });
    const restored = await apply('first', { purpose: 'rollback' });
    expect(restored).toMatchObject({
      status: 'active',
      reason: expect.stringMatching(
        new RegExp(
          `^it had exited \\(the PID file /run/web.pid names process ${old}, which doesn't exist\\) and was started again: 2 new workers`,
        ),
      ),
    });
    expect(steps(restored)[0]).toBe(`+ start: web -c ${CONFIG}: process ${web.main?.pid}`);
    expect(web.loaded).toBe('first');
  });

  test('is rejected if the service crashes just after loading it', async () => {
    expect(await apply('late')).toMatchObject({
      status: 'rejected',
      reason: expect.stringContaining('it exited'),
    });
  });

  test("is rejected if the service doesn't listen on a new port", async () => {
    host.unbindablePorts.add(81);
    expect(await apply('listen 80\nlisten 81')).toMatchObject({
      status: 'rejected',
      reason: 'nothing listens on port 81 within 3 s',
    });
    expect(await apply('listen 80\nlisten 82')).toMatchObject({ status: 'active' });
  });

  test("has the proof's quotes redacted, in the reason and in the steps", async () => {
    host.unbindablePorts.add(81);
    const result = await apply('listen 80\nlisten 81', { redact: () => '[redacted]' });
    expect(result.reason).toBe('nothing listens on port [redacted] within 3 s');
    expect(steps(result)).toContain(`- proof: ${result.reason}`);
  });

  test('is rejected if the probe fails', async () => {
    setSpec({
      ...webSpec,
      probe: { http: 'http://web/', tcp: undefined, command: undefined, timeoutMs: 2_000 },
    });
    host.pages.set('http://web/', () => ({ status: web.loaded === 'empty' ? 503 : 204 }));
    expect(await apply('second')).toMatchObject({ status: 'active' });
    expect(await apply('empty')).toMatchObject({
      status: 'rejected',
      reason: 'the probe failed: http://web/: status 503',
    });
  });

  test('is rejected if a slow probe fails only after the change', async () => {
    setSpec({
      ...webSpec,
      probe: { http: undefined, tcp: undefined, command: 'ask web', timeoutMs: 5_000 },
    });
    host.commands.set('ask web', async () => {
      await sleep(host.clock, 2_000);
      return { ok: web.loaded !== 'empty', exit: { type: 'exited', code: 1 } };
    });
    expect(await apply('empty')).toMatchObject({
      status: 'rejected',
      reason: 'the probe failed: ask web: exit 1',
    });
  });

  /** The result as it is reported for the owner of the probe. */
  const withDoubt = (result: ServiceResult) =>
    withProbeWarning(result, [...(result.probeWarnings?.values() ?? [])][0]);

  test('is unverified, but not rejected, if the probe failed before', async () => {
    setSpec({
      ...webSpec,
      probe: { http: 'http://web/', tcp: undefined, command: undefined, timeoutMs: 2_000 },
    });
    expect(withDoubt(await prepareAndApply('second'))).toMatchObject({
      status: 'unverified',
      reason: expect.stringMatching(`^2 new workers after .* s, but ${PROBE_STILL_FAILS}: http:`),
    });
    expect(await prepareAndApply('third', { requiresProbe: true })).toMatchObject({
      status: 'rejected',
      mayHeal: true,
    });
  });

  const probeOf = (http: string) => ({ http, tcp: undefined, command: undefined, timeoutMs: 2_000 });

  test('is rejected if it breaks one site, although another was already down', async () => {
    const probes = ['http://down/', 'http://up/', 'http://web/'].map(probeOf);
    host.pages.set('http://up/', () => ({}));
    host.pages.set('http://web/', () => ({ status: web.loaded === 'third' ? 502 : 200 }));
    const { probeWarnings } = await prepareAndApply('second', { probes });
    expect([...(probeWarnings?.keys() ?? [])]).toEqual([probeKey(probeOf('http://down/'))]);
    expect(await prepareAndApply('third', { probes })).toMatchObject({
      status: 'rejected',
      reason: 'the probe failed: http://web/: status 502',
      hasPassedProbeBefore: true,
      failedProbe: probeKey(probeOf('http://web/')),
    });
  });

  test('is unverified if the probe is redirected, and says what to write', async () => {
    setSpec({ ...webSpec, probe: probeOf('http://web/') });
    host.pages.set('http://web/', () => ({ status: 301, headers: { location: 'https://shop.test/a?b' } }));
    const { status, reason } = withDoubt(await prepareAndApply('second'));
    expect(status).toBe('unverified');
    expect(redactQuotes(reason, String)).toContain(
      `http://web/: status 301. A redirect doesn't show that the site works: in the probe, write http = "https://web/a", host = "shop.test", or status = 301 if the redirect is the site's own answer`,
    );
  });

  test.each([
    [301, 301, 'active'],
    [401, 401, 'active'],
    [204, 200, 'rejected'],
    [200, 302, 'unverified'],
  ])('with a probe that expects %i and gets %i is %s', async (expected, status, result) => {
    setSpec({ ...webSpec, probe: { ...probeOf('http://web/'), status: expected } });
    host.pages.set('http://web/', () => ({ status }));
    expect(withDoubt(await apply('second')).status).toBe(result);
  });

  test.each([
    [[200, 302, 200], 'unverified'],
    [[302, 302, 502], 'rejected'],
  ])('whose health is monitored, with the statuses %j, is %s', async (statuses, result) => {
    setSpec({ ...webSpec, probe: probeOf('http://web/') });
    const remaining = [200, ...statuses];
    host.pages.set('http://web/', () => ({ status: remaining.shift() ?? statuses.at(-1) ?? 0 }));
    expect(withDoubt(await prepareAndApply('second', { healthyForMs: 5_000 })).status).toBe(result);
  });

  test('is rejected if the file makes the probe fail even before the reload', async () => {
    setSpec({
      ...webSpec,
      probe: { http: 'http://web/', tcp: undefined, command: undefined, timeoutMs: 2_000 },
    });
    host.pages.set('http://web/', () => ({ status: host.texts.get(CONFIG) === 'empty' ? 401 : 200 }));
    expect(await prepareAndApply('empty')).toMatchObject({
      status: 'rejected',
      reason: 'the probe failed: http://web/: status 401',
    });
  });

  test('is rejected without notifying the service if confetd may not signal it', async () => {
    host.processes.signal = () => {
      throw systemError('EPERM');
    };
    expect(await apply('second')).toMatchObject({
      status: 'rejected',
      reason: `confetd has no permission to send SIGHUP to web (process ${web.main?.pid}): run it as the same user or as root, or set a reload_cmd for web`,
      notified: false,
    });
  });

  test.each([
    ['active if the old workers exit', 300, { status: 'active' }],
    ['unverified if they stay', 60_000, { status: 'unverified', reason: expect.stringContaining('as root') }],
  ])('whose sockets confetd may not see is %s', async (_what, exitMs, expected) => {
    host.sockets.openedBy = () => Promise.reject(systemError('EACCES'));
    const { main } = web;
    if (main === undefined) throw new Error('it must be running');
    for (const { pid } of await host.processes.children(main.pid))
      host.clock.schedule(exitMs, () => host.kill(pid));
    main.onSignal = () => host.start('web', { parent: main.pid, title: 'web: worker' });
    expect(await apply('second')).toMatchObject(expected);
  });

  test('is signalled without a scan of processes or sockets, once its ports are known', async () => {
    setSpec({ ...webSpec, healthyForMs: 0 });
    await apply('listen 80');
    await apply('listen 80\nsecond');
    const scans = [vi.spyOn(host.processes, 'all'), vi.spyOn(host.sockets, 'listeners')];
    const start = host.clock.monotonicMs();
    await host.finish(services(spec).prepare(filesWith('listen 80\nthird')));
    expect(await apply('listen 80\nthird')).toMatchObject({ status: 'active' });
    for (const scan of scans) expect(scan).not.toHaveBeenCalled();
    // The server takes 50 ms.
    expect(host.clock.monotonicMs() - start).toBeLessThanOrEqual(60);
  });

  test('waits until the service handles the signal, which would otherwise terminate it', async () => {
    if (web.main === undefined) throw new Error('it must be running');
    web.main.handlesSignalsAtMs = host.clock.monotonicMs() + 1_000;
    expect(await apply('second')).toMatchObject({ status: 'active' });
    web.main.handlesSignalsAtMs = Number.POSITIVE_INFINITY;
    expect(await apply('third')).toMatchObject({
      status: 'rejected',
      reason: `SIGHUP would terminate web (process ${web.main.pid}), which has no handler for it`,
      notified: false,
    });
    expect(web.loaded).toBe('second');
  });

  test('is unverified if confetd stops during the proof', async () => {
    const stop = new AbortController();
    host.clock.schedule(1_000, () => stop.abort());
    const start = host.clock.monotonicMs();
    expect(await apply('broken', {}, stop.signal)).toMatchObject({ status: 'unverified' });
    expect(host.clock.monotonicMs() - start).toBeLessThan(1_100);
  });
});

describe('a reload command', () => {
  beforeEach(() => {
    setSpec({ ...webSpec, reload: { command: 'web reload' }, proof: { type: 'exit' } });
  });

  test('rejects a change by its exit code', async () => {
    host.commands.set('web reload', () => ({
      ok: false,
      exit: { type: 'exited', code: 1 },
      output: 'line 3: what?\n',
    }));
    expect(await apply('second')).toMatchObject({
      status: 'rejected',
      reason: 'web reload: exit 1',
      output: 'line 3: what?',
      notified: true,
    });
    host.commands.set('web reload', () => ({}));
    expect(await apply('second')).toMatchObject({ status: 'active' });
  });

  test('that hangs is terminated, and the change is rejected', async () => {
    host.commands.set('web reload', () => new Promise(() => {}));
    expect(await apply('second')).toMatchObject({
      status: 'rejected',
      reason: 'web reload: timed out after 10s',
    });
  });

  test('is named by its first line if it is a script', async () => {
    setSpec({ ...spec, reload: { command: '# web load and use\nweb load &&\nweb use' } });
    expect(await apply('second')).toMatchObject({ reason: 'web load and use: not found: #' });
  });

  test("that isn't installed doesn't notify the service", async () => {
    expect(await apply('second')).toMatchObject({
      status: 'rejected',
      reason: 'web reload: not found: web',
      notified: false,
    });
  });
});

describe('an unresponsive service', () => {
  beforeEach(() => {
    const query = { command: 'web status' };
    setSpec({ ...webSpec, proof: { type: 'query', query, changes: '^loaded .*', refused: undefined } });
    host.commands.set('web status', () => new Promise(() => {}));
  });

  test("isn't reloaded, and the change is rejected", async () => {
    expect(await apply('second')).toMatchObject({
      status: 'rejected',
      reason: "it didn't respond within 3 s, so it wasn't reloaded",
      notified: false,
      steps: [],
    });
    expect(web.loaded).toBe('first');
  });

  test('has loaded its previous files when it responds again', async () => {
    host.clock.schedule(8_000, () => host.commands.set('web status', () => ({ output: 'loaded 5' })));
    expect(await apply('first', { purpose: 'rollback' })).toMatchObject({ status: 'active' });
  });
});

describe('a unit without a process', () => {
  const show = `systemctl show --property=${UNIT_PROPERTIES} -- rules.service`;
  let state: string;
  beforeEach(() => {
    host.systemd = true;
    state = 'active';
    setSpec({
      ...webSpec,
      programs: [],
      pidFile: undefined,
      unit: 'rules.service',
      proof: { type: 'exit' },
      startCmd: undefined,
    });
    setSpec({ ...spec, reload: { command: 'systemctl reload rules.service' } });
    host.commands.set(show, () => ({
      output: `MainPID=0\nLoadState=loaded\nActiveState=${state}\nPIDFile=\n`,
    }));
    host.commands.set('systemctl reset-failed -- rules.service', () => ({}));
  });

  test('is verified by its state', async () => {
    host.commands.set('systemctl reload rules.service', () => ({}));
    expect(await apply('second')).toMatchObject({ status: 'active', reason: 'rules.service is active' });
    host.commands.set('systemctl reload rules.service', () => {
      state = 'failed';
      return { ok: false, exit: { type: 'exited', code: 1 } };
    });
    expect(await apply('third')).toMatchObject({
      status: 'rejected',
      reason: 'systemctl reload rules.service: exit 1',
    });
    host.commands.set('systemctl restart -- rules.service', () => {
      state = 'active';
      return {};
    });
    expect(await apply('second', { purpose: 'rollback' })).toMatchObject({ status: 'active' });
  });

  test('is left alone if it was stopped, or systemd has no such unit', async () => {
    state = 'inactive';
    expect(await apply('second')).toMatchObject({
      status: 'stopped',
      reason: `${STOPPED_AT_CHANGE}: rules.service is inactive`,
    });
    host.commands.set(show, () => ({ output: 'LoadState=not-found\n' }));
    expect(await apply('third')).toMatchObject({
      status: 'stopped',
      reason: `${STOPPED_AT_CHANGE}: systemd has no unit rules.service`,
    });
  });
});

test('after a rollback, a service must listen where it did before', async () => {
  await apply('listen 80\nlisten 81');
  host.kill(web.main?.pid ?? 0);
  web.start();
  // Something else is wrong with port 81.
  host.unbindablePorts.add(81);
  await apply('broken');
  expect(await apply('listen 80\nlisten 81', { purpose: 'rollback' })).toMatchObject({ status: 'active' });
  host.unbindablePorts.clear();
  await apply('broken');
  host.unbindablePorts.add(81);
  expect(await apply('listen 80\nlisten 81', { purpose: 'rollback' })).toMatchObject({
    status: 'rejected',
    reason: expect.stringContaining('nothing listens on port 81'),
  });
});

describe('a port in use', () => {
  const findConflict = async (text: string) =>
    shownConflicts(await host.finish(services(spec).prepare(filesWith(text)))).get(CONFIG);

  test('is a conflict if another process listens on it', async () => {
    const other = host.start('python3');
    host.listen(other, 8080);
    host.listen(other, 53, { protocol: 'udp' });
    expect(await findConflict('listen 80\nlisten 8080')).toBe(
      portUsedBy(8080, `python3 (process ${other.pid})`),
    );
    expect(await findConflict('listen 127.0.0.1:8080')).toContain('port 8080');
    expect(await findConflict('listen 53')).toBeUndefined();
  });

  test('is attributed to the files that add it, with one search for its owner', async () => {
    host.listen(host.start('python3'), 8080);
    const files = Array.from({ length: 5_000 }, (_, index) => ({
      dest: `/etc/sites/${index}`,
      before: undefined,
      after: Buffer.from(`listen ${index % 2_000 === 7 ? 8080 : 80}`),
    }));
    const scans = vi.spyOn(host.processes, 'all');
    const { conflicts } = await host.finish(services(spec).prepare(files));
    expect([...conflicts.keys()]).toEqual(['/etc/sites/7', '/etc/sites/2007', '/etc/sites/4007']);
    expect(scans.mock.calls.length).toBeLessThanOrEqual(2);
  });

  test('is no conflict if the service listens on it itself', async () => {
    await apply('listen 80');
    host.texts.set(CONFIG, '');
    expect(await findConflict('listen 80')).toBeUndefined();
  });
});

test('there is one object for each service, and one call at a time', async () => {
  expect(services(webSpec)).toBe(services({ ...webSpec, proofTimeoutMs: 1 }));
  expect(services(webSpec)).not.toBe(services({ ...webSpec, id: 'other' }));
  const signalled: number[] = [];
  const { main } = web;
  if (main === undefined) throw new Error('it must be running');
  const { onSignal } = main;
  main.onSignal = (signal) => {
    signalled.push(host.clock.monotonicMs());
    onSignal(signal);
  };
  await Promise.all([apply('second'), apply('third')]);
  expect(signalled).toHaveLength(2);
  expect((signalled[1] ?? 0) - (signalled[0] ?? 0)).toBeGreaterThan(500);
});

describe('an error in confetd', () => {
  const failOnce = (): Promise<never> => Promise.reject(systemError('EMFILE'));

  test.each([
    ['whether processes are visible', () => vi.spyOn(host.processes, 'visible')],
    ['the PID file', () => vi.spyOn(host.files, 'read')],
    ['the workers', () => vi.spyOn(host.processes, 'children')],
    ['the signal handlers', () => vi.spyOn(host.processes, 'defers')],
  ])(
    'while it reads %s leaves the service unreached, and the next attempt reloads it',
    async (_what, spy) => {
      spy().mockImplementationOnce(failOnce);
      expect(await apply('second')).toMatchObject({ status: 'rejected', notified: false });
      expect(web.loaded).toBe('first');
      expect(await apply('second')).toMatchObject({ status: 'active' });
    },
  );

  test('is no success whichever call it hits, unless the service has the files', async () => {
    for (let failing = 0, calls = 1; failing < calls; failing++) {
      newHost();
      calls = 0;
      for (const part of [host.processes, host.files, host.sockets] as unknown as Record<
        string,
        () => unknown
      >[])
        for (const [name, call] of Object.entries(part))
          part[name] = (...args) => (calls++ === failing && name !== 'signal' ? failOnce() : call(...args));
      const { status, notified, mayHeal } = await apply('second');
      if (status === 'rejected') expect(mayHeal, `call ${failing}`).toBe(true);
      else expect([status, web.loaded], `call ${failing}`).toEqual(['active', 'second']);
      await host.finish(sleep(host.clock, 1_000));
      if (!notified) expect(web.loaded).toBe('first');
    }
  });

  test('that lasts from the signal on is a failure that is retried', async () => {
    vi.spyOn(host.processes, 'commandLine').mockImplementation(failOnce);
    expect(await apply('second')).toMatchObject({ status: 'rejected', notified: true, mayHeal: true });
  });

  test('that keeps the reload command from starting leaves the service unreached', async () => {
    setSpec({ ...webSpec, reload: { command: 'web reload' } });
    const exit = { type: 'notStarted', program: 'web', error: 'spawn EAGAIN' } as const;
    host.commands.set('web reload', () => ({ ok: false, exit }));
    expect(await apply('second')).toMatchObject({ status: 'rejected', notified: false });
  });

  test('between the stop and the start of a restart has the rollback start the service', async () => {
    setSpec({ ...webSpec, reload: 'restart' });
    vi.spyOn(host, 'launch').mockImplementationOnce(failOnce);
    expect(await apply('second')).toMatchObject({ status: 'rejected', notified: true });
    expect(await apply('first', { purpose: 'rollback' })).toMatchObject({ status: 'active' });
  });

  test('makes the health unknown', async () => {
    vi.spyOn(host.processes, 'visible').mockImplementationOnce(failOnce);
    expect(await host.finish(services(spec).health())).toMatchObject({ status: 'unknown' });
  });
});

test.each([
  ['its proof times out, whatever it logs', 'broken', webSpec.logFile, true],
  ['nothing says why', 'broken', undefined, true],
  ['it has exited', 'deadly', undefined, undefined],
])('whether a rejection may heal if %s', async (_case, text, logFile, mayHeal) => {
  setSpec({ ...webSpec, logFile });
  const result = await apply(text);
  expect([result.status, result.mayHeal]).toEqual(['rejected', mayHeal]);
});

test.each([
  ['names an error in the file', { type: 'exited', code: 1 }, 'line 3: what?', undefined],
  ['lacks a port', { type: 'exited', code: 1 }, 'Address already in use', true],
  ['times out, whatever it prints', { type: 'timedOut', timeoutMs: 1 }, 'line 3: what?', true],
] as const)('whether a rejection may heal if the reload command %s', async (_case, exit, output, mayHeal) => {
  setSpec({ ...webSpec, reload: { command: 'web reload' } });
  host.commands.set('web reload', () => ({ ok: false, exit, output }));
  const result = await apply('second');
  expect([result.status, result.mayHeal]).toEqual(['rejected', mayHeal]);
});

describe("the end of somebody else's reload, which has read the previous files,", () => {
  const LOADED = 'configuration loaded';
  const PROOFS: readonly [string, Proof, 'busyUntilMs' | 'blocksSignalsUntilMs'][] = [
    ['workers of a process that blocks its signals', webSpec.proof, 'blocksSignalsUntilMs'],
    ['workers', webSpec.proof, 'busyUntilMs'],
    ['sockets', { type: 'sockets' }, 'busyUntilMs'],
    ['log', { type: 'log', loaded: LOADED, refused: undefined }, 'busyUntilMs'],
    [
      'query',
      { type: 'query', query: { http: 'http://web/' }, changes: '.+', refused: undefined },
      'busyUntilMs',
    ],
  ];

  test.each(PROOFS)('is no proof by %s', async (_name, proof, sign) => {
    setSpec({ ...webSpec, proof });
    const { main } = web;
    if (main === undefined) throw new Error('it has not started');
    let loads = 0;
    const finishLoad = (): void => {
      web.load('listen 80');
      host.texts.set(webSpec.logFile ?? '', `${LOADED}\n`.repeat(++loads));
    };
    host.pages.set('http://web/', () => ({ text: `load ${loads}` }));
    finishLoad();
    main[sign] = host.clock.monotonicMs() + 1_000;
    host.clock.schedule(999, finishLoad);
    expect(await apply('broken')).toMatchObject({ status: 'rejected' });
  });

  test('is not waited for beyond the timeout of the proof, if the service is always busy', async () => {
    if (web.main !== undefined) web.main.busyUntilMs = Number.POSITIVE_INFINITY;
    expect(await apply('second')).toMatchObject({ status: 'active' });
  });
});

test('the generation changes with a reload and with a start under the same PID, but not when old workers exit', async () => {
  const generation = async () => (await host.finish(services(spec).health())).generation;
  const pid = web.main?.pid ?? 0;
  const old = await host.processes.children(pid);
  const first = await generation();
  host.start('web', { parent: pid });
  const reloaded = await generation();
  for (const worker of old) host.kill(worker.pid);
  expect(await generation()).toBe(reloaded);
  host.kill(pid);
  host.start('web', { pid });
  const restarted = await generation();
  host.kill(pid);
  host.start('web', { pid });
  expect(new Set([first, reloaded, restarted, await generation()]).size).toBe(4);
});
