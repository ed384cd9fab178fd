import { beforeEach, describe, expect, test } from 'vitest';
import { unlessAborted } from '../../../../../src/lib/io/index.ts';
import type { PollResult } from '../../../../../src/services/proof/strategy.ts';
import { createServices } from '../../../../../src/services/services.ts';
import { activate } from '../../../../support/activate.ts';
import { SimulatedHost, type SimulatedProcess, systemError } from '../../simulated-host.ts';
import { DriverRig, haproxySpec } from './driver-rig.ts';

const forever = new AbortController().signal;
const MASTER = '/run/haproxy-master.sock';

let host: SimulatedHost;
let main: SimulatedProcess;

beforeEach(() => {
  host = new SimulatedHost();
  main = host.start('haproxy', { title: `/usr/sbin/haproxy -Ws -f /etc/haproxy/haproxy.cfg -S ${MASTER}` });
});

/** HAProxy's response to `show proc`. */
const list = (
  reloads: number,
  failed: number,
  worker: number,
  version = '2.6.12-1+deb12u4',
): string => `#<PID> <type> <reloads> <uptime> <version>
${main.pid}            master          ${reloads} [failed: ${failed}]   0d00h00m13s     ${version}
# workers
${worker}            worker          ${failed}               0d00h00m13s     ${version}
# old workers
7               worker          3               0d01h00m13s     ${version}
# programs

`;

/** The responses of the master socket by their commands. It refuses connections for all others. */
type Responses = Readonly<Record<string, string>>;

function respondWith(responses: Responses): void {
  host.unixSockets.set(MASTER, (text) => {
    const response = responses[text.trim()];
    if (response === undefined) throw systemError('ECONNREFUSED');
    return response;
  });
}

/** The results of polling after a reload, one for each state of the master process. */
async function pollResults(...states: readonly Responses[]): Promise<readonly PollResult[]> {
  respondWith({ 'show proc': list(4, 0, 50) });
  const poll = await host.finish(new DriverRig(host).strategy.captureBaseline(main, forever));
  const found: PollResult[] = [];
  for (const responses of states) {
    respondWith(responses);
    found.push(await host.finish(poll(main, forever)));
  }
  return found;
}

const ALERT = '[ALERT]    (51) : Binding [haproxy.cfg:9] for frontend f: cannot bind socket\n';
const FAILURE = `[NOTICE]   (100) : Initializing new worker (51)\n${ALERT}[WARNING]  (100) : Failed to load worker\n`;

test('a reload has succeeded when the new worker responds and the old one is stopping', async () => {
  const forked = { 'show proc': list(5, 0, 51) };
  const loaded = { ...forked, '@!51 show info': 'Pid: 51\n' };
  expect(
    await pollResults(
      { 'show proc': list(4, 0, 50) },
      {},
      { ...forked, '@!51 show info': "Can't find the target PID matching the prefix '@!51'\n" },
      { ...loaded, '@!50 show info': 'Pid: 50\nStopping: 0\n' },
      { ...loaded, '@!50 show info': 'Pid: 50\nStopping: 1\n' },
    ),
  ).toMatchObject([
    { state: 'pending', reason: 'no new worker process' },
    { state: 'pending', reason: 'no response from its master process' },
    { state: 'pending', reason: "it hasn't finished loading" },
    { state: 'pending', reason: expect.stringContaining('the old one still accepts connections') },
    { state: 'active', reason: 'a new worker process' },
  ]);
});

test("a request that the master never answers for a worker doesn't hold up the proof", async () => {
  respondWith({ 'show proc': list(4, 0, 50) });
  const poll = await host.finish(new DriverRig(host).strategy.captureBaseline(main, forever));
  const responses: Record<string, string> = { 'show proc': list(5, 0, 51) };
  host.sockets.request = async (_path, text, signal) => {
    const response = responses[text.trim()] ?? (await unlessAborted(new Promise<string>(() => {}), signal));
    if (response === undefined) throw new Error('no response in time');
    return response;
  };
  expect(await host.finish(poll(main, forever))).toMatchObject({ state: 'pending' });
  responses['@!51 show info'] = 'Pid: 51\n';
  expect(await host.finish(poll(main, forever))).toMatchObject({ state: 'active' });
});

test('a restart is proved by the first worker, without the socket of the previous master', async () => {
  respondWith({ 'show proc': list(4, 0, 50) });
  const poll = await host.finish(new DriverRig(host).strategy.captureBaseline(main, forever));
  respondWith({});
  const next = host.start('haproxy', { title: `haproxy -W -S ${MASTER}` });
  expect(await host.finish(poll(next, forever))).toMatchObject({ state: 'pending' });
  host.start('haproxy', { parent: next.pid });
  expect(await host.finish(poll(next, forever))).toMatchObject({ state: 'active' });
});

test('the master process says that a reload has failed, and why if it can', async () => {
  const failed = { 'show proc': list(5, 1, 50) };
  expect(await pollResults(failed, { ...failed, 'show startup-logs': FAILURE })).toMatchObject([
    { state: 'rejected', output: '' },
    { state: 'rejected', output: ALERT },
  ]);
});

describe('a change', () => {
  const IN_PROGRESS = 'Success=0\n--\nAnother reload is still in progress.\n\n';
  /** What HAProxy has got, in order. */
  let reloads: string[];

  /** Applies a change to an HAProxy that gives these answers to `reload`. A signal always succeeds. */
  function apply(version: string, ...answers: readonly (string | Promise<string>)[]) {
    let worker = 50;
    reloads = [];
    host.texts.set('/run/haproxy.pid', `${main.pid}`);
    host.start('haproxy', { parent: main.pid });
    main.onSignal = (signal) => {
      reloads.push(signal);
      worker++;
    };
    host.sockets.request = async (_path, text, signal) => {
      if (text === 'show proc\n') return list(worker, 0, worker, version);
      if (text !== 'reload\n') return `Pid: ${worker}\n`;
      const answer = await unlessAborted(Promise.resolve(answers[reloads.push('reload') - 1]), signal);
      if (answer === undefined) throw new Error('no response in time');
      if (answer.startsWith('Success=1')) worker++;
      return answer;
    };
    const service = createServices(host)(haproxySpec);
    const files = [
      { dest: 'haproxy.cfg', before: Buffer.from('global\n'), after: Buffer.from('defaults\n') },
    ];
    return host.finish(activate(service, { files, purpose: 'change', checkMs: 0 }, forever));
  }

  test('is rejected with the alerts in the answer to reload', async () => {
    expect(await apply('3.4.7', `Success=0\n--\n${FAILURE}`)).toMatchObject({
      status: 'rejected',
      output: ALERT.trim(),
      notified: true,
    });
    expect(reloads).toEqual(['reload']);
  });

  test('hides the variables that an alert quotes, also if the master has mounts of its own', async () => {
    host.processes.start = () => Promise.resolve(undefined);
    host.texts.set(`/proc/${main.pid}/environ`, 'TOKEN=harmless-example\0');
    const answer = "Success=0\n--\n[ALERT] (51) : cannot bind 'harmless-example'\n";
    expect((await apply('3.4.7', answer)).output).toMatch(/cannot bind '\$\{TOKEN\}'$/);
  });

  test('shows an alert once, although the log has it too', async () => {
    host.files.tail = () => Promise.resolve(FAILURE);
    expect(await apply('3.4.7', `Success=0\n--\n${FAILURE}`)).toMatchObject({ output: FAILURE.trim() });
  });

  test('is tried again if another reload has come first', async () => {
    expect(await apply('3.4.7', IN_PROGRESS, IN_PROGRESS, 'Success=1\n--\n')).toMatchObject({
      status: 'active',
    });
    expect(reloads).toEqual(['reload', 'reload', 'reload']);
  });

  test.each([
    ['2.6.12', ['SIGUSR2']],
    ['3.4.7', ['reload', 'SIGUSR2']],
  ])('takes a signal if HAProxy %s gives no result', async (version, expected) => {
    expect(await apply(version, 'Permission denied\n')).toMatchObject({ status: 'active' });
    expect(reloads).toEqual(expected);
  });

  test('is rejected if the answer never comes', async () => {
    expect(await apply('3.4.7', new Promise(() => {}))).toMatchObject({
      status: 'rejected',
      reason: "its reload didn't finish within 30 s",
      notified: true,
    });
    expect(reloads).toEqual(['reload']);
  });

  test('waits for another reload, also beyond the timeout of the proof', async () => {
    main.blocksSignalsUntilMs = 20_000;
    expect(await apply('2.6.12')).toMatchObject({ status: 'active' });
    expect(host.clock.monotonicMs()).toBeGreaterThanOrEqual(20_000);
  });

  test('is rejected if another reload never ends', async () => {
    main.blocksSignalsUntilMs = Number.POSITIVE_INFINITY;
    expect(await apply('3.4.7')).toMatchObject({
      status: 'rejected',
      reason: "another reload didn't finish within 30 s",
      notified: true,
    });
    expect(reloads).toEqual([]);
  });
});

test('a start counts only when the first worker has loaded its files', async () => {
  const poll = await new DriverRig(host).strategy.captureBaseline(undefined, forever);
  host.start('haproxy', { parent: main.pid });
  main.blocksSignalsUntilMs = 1_000;
  expect(await poll(main, forever)).toMatchObject({ state: 'pending' });
  await host.clock.advance(1_000);
  expect(await poll(main, forever)).toMatchObject({ state: 'active' });
});

test('a reload waits for a master socket that refuses connections', async () => {
  host.unixSockets.set(MASTER, () => {
    if (host.clock.monotonicMs() < 2_500) throw systemError('ECONNREFUSED');
    return list(4, 0, 50);
  });
  await host.finish(new DriverRig(host).strategy.captureBaseline(main, forever));
  expect(host.clock.monotonicMs()).toBeGreaterThanOrEqual(2_500);
  expect(host.clock.monotonicMs()).toBeLessThan(2_600);
});

test('without a master socket, a new worker has to outlive the loading', async () => {
  main = host.start('haproxy');
  const old = host.start('haproxy', { parent: main.pid });
  host.listen(old, 80);
  const poll = await host.finish(new DriverRig(host).strategy.captureBaseline(main, forever));
  const failed = { state: 'pending', hint: expect.stringContaining('-S /run/') };
  expect(await poll(main, forever)).toMatchObject(failed);

  main.blocksSignalsUntilMs = 1_000;
  const failing = host.start('haproxy', { parent: main.pid });
  expect(await poll(main, forever)).toEqual({ state: 'pending', reason: "it hasn't finished loading" });
  host.kill(failing.pid);
  await host.clock.advance(1_000);
  expect(await poll(main, forever)).toMatchObject(failed);

  host.start('haproxy', { parent: main.pid });
  expect(await poll(main, forever)).toEqual({ state: 'active', reason: 'a new worker process' });
});

test("a reload without a new worker doesn't count as loaded because confetd may not signal HAProxy", async () => {
  host.start('haproxy', { parent: main.pid });
  host.processes.signal = () => {
    throw systemError('EPERM');
  };
  const poll = await host.finish(new DriverRig(host).strategy.captureBaseline(main, forever));
  await host.clock.advance(2_000);
  expect(await poll(main, forever)).toMatchObject({ state: 'pending', reason: 'no new worker process' });
});

test.each([
  [`-S ${MASTER}`, undefined],
  ['', expect.stringContaining('-S')],
])('a master socket is suggested only if there is none, and not as output: %j', async (option, hint) => {
  main.title = `/usr/sbin/haproxy -Ws -f /etc/haproxy/haproxy.cfg ${option}`;
  host.start('haproxy', { parent: main.pid });
  const poll = await host.finish(new DriverRig(host).strategy.captureBaseline(main, forever));
  expect(await poll(main, forever)).toEqual({ state: 'pending', reason: 'no new worker process', hint });
});

test("a process of another user can name only that user's socket", async () => {
  const requests: string[] = [];
  host.unixSockets.set(MASTER, (text) => {
    requests.push(text);
    return list(4, 0, 50);
  });
  main = host.start('haproxy', { title: `haproxy -S ${MASTER}`, user: 99 });
  await host.finish(new DriverRig(host).strategy.captureBaseline(main, forever));
  expect(requests).toEqual([]);
  host.owners.set(MASTER, 99);
  await host.finish(new DriverRig(host).strategy.captureBaseline(main, forever));
  expect(requests).toEqual(['show proc\n']);
});

test('without a master process, the reason says how to start HAProxy', async () => {
  const poll = await host.finish(new DriverRig(host).strategy.captureBaseline(main, forever));
  expect(await poll(main, forever)).toMatchObject({
    state: 'rejected',
    reason: expect.stringContaining('start it with haproxy -W -S /run/haproxy-master.sock'),
  });
});
