import { beforeEach, describe, expect, test } from 'vitest';
import { unlessAborted } from '../../../../../src/lib/io/index.js';
import { findSocketConflicts } from '../../../../../src/render/service/haproxy/socket-conflict.js';
import { haproxyStrategy } from '../../../../../src/render/service/haproxy/strategy.js';
import type { PollResult } from '../../../../../src/render/service/proof/strategy.js';
import { createServices } from '../../../../../src/render/service/services.js';
import type { ServiceSpec } from '../../../../../src/render/service/types.js';
import { webSpec } from '../fake-web-server.js';
import { SimulatedHost, type SimulatedProcess, systemError } from '../simulated-host.js';
import { expectsUpdate, runUpdate } from './run-update.js';

const forever = new AbortController().signal;
const MASTER = '/run/haproxy-master.sock';
const STATS = '/run/haproxy/admin.sock';

const haproxySpec: ServiceSpec = {
  ...webSpec,
  config: undefined,
  programs: ['haproxy'],
  pidFile: '/run/haproxy.pid',
  reload: { signal: 'SIGUSR2' },
  proof: { type: 'haproxy', socket: STATS },
  reloadTimeoutMs: 30_000,
  proofTimeoutMs: 5_000,
};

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
  const poll = await host.finish(haproxyStrategy(STATS, host).captureBaseline(main, forever));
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

test('a request that the master never answers for a worker doesn’t hold up the proof', async () => {
  respondWith({ 'show proc': list(4, 0, 50) });
  const poll = await host.finish(haproxyStrategy(STATS, host).captureBaseline(main, forever));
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
    return host.finish(service.apply({ files, purpose: 'change', checkMs: 0 }, forever));
  }

  test('is rejected with the alerts in the answer to reload', async () => {
    expect(await apply('3.4.7', `Success=0\n--\n${FAILURE}`)).toMatchObject({
      status: 'rejected',
      output: ALERT.trim(),
      notified: true,
    });
    expect(reloads).toEqual(['reload']);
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
  const poll = await haproxyStrategy(STATS, host).captureBaseline(undefined, forever);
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
  await host.finish(haproxyStrategy(STATS, host).captureBaseline(main, forever));
  expect(host.clock.monotonicMs()).toBeGreaterThanOrEqual(2_500);
  expect(host.clock.monotonicMs()).toBeLessThan(2_600);
});

test('without a master socket, a new worker has to outlive the loading, and the old one to stop listening', async () => {
  main = host.start('haproxy');
  const old = host.start('haproxy', { parent: main.pid });
  host.listen(old, 80);
  const poll = await host.finish(haproxyStrategy(STATS, host).captureBaseline(main, forever));
  const failed = { state: 'pending', output: expect.stringContaining('-S /run/') };
  expect(await poll(main, forever)).toMatchObject(failed);

  main.blocksSignalsUntilMs = 1_000;
  const failing = host.start('haproxy', { parent: main.pid });
  expect(await poll(main, forever)).toEqual({ state: 'pending', reason: "it hasn't finished loading" });
  host.kill(failing.pid);
  await host.clock.advance(1_000);
  expect(await poll(main, forever)).toMatchObject(failed);

  host.start('haproxy', { parent: main.pid });
  expect(await poll(main, forever)).toMatchObject({ state: 'pending', isInconclusive: true });
  old.sockets.clear();
  host.listen(old, 443, { protocol: 'udp' });
  expect(await poll(main, forever)).toEqual({ state: 'active', reason: 'a new worker process' });
  host.sockets.openedBy = () => Promise.reject(systemError('EACCES'));
  expect(await poll(main, forever)).toMatchObject({ state: 'active' });
});

test('a reload without a new worker doesn’t count as loaded because confetd may not signal HAProxy', async () => {
  host.start('haproxy', { parent: main.pid });
  host.processes.signal = () => {
    throw systemError('EPERM');
  };
  const poll = await host.finish(haproxyStrategy(STATS, host).captureBaseline(main, forever));
  await host.clock.advance(2_000);
  expect(await poll(main, forever)).toMatchObject({ state: 'pending', reason: 'no new worker process' });
});

test('a process of another user can name only that user’s socket', async () => {
  const requests: string[] = [];
  host.unixSockets.set(MASTER, (text) => {
    requests.push(text);
    return list(4, 0, 50);
  });
  main = host.start('haproxy', { title: `haproxy -S ${MASTER}`, user: 99 });
  await host.finish(haproxyStrategy(STATS, host).captureBaseline(main, forever));
  expect(requests).toEqual([]);
  host.owners.set(MASTER, 99);
  await host.finish(haproxyStrategy(STATS, host).captureBaseline(main, forever));
  expect(requests).toEqual(['show proc\n']);
});

test('without a master process, the reason says how to start HAProxy', async () => {
  const poll = await host.finish(haproxyStrategy(STATS, host).captureBaseline(main, forever));
  expect(await poll(main, forever)).toMatchObject({
    state: 'rejected',
    reason: expect.stringContaining('start it with haproxy -W -S /run/haproxy-master.sock'),
  });
});

test('a stats socket is enough to change servers', async () => {
  const requests: string[] = [];
  host.unixSockets.set(STATS, (text) => {
    requests.push(text);
    if (text === 'show version\n') return '3.0.11\n';
    return text.startsWith('show servers')
      ? '1\n# be_id srv_name srv_addr srv_port srv_uweight srv_admin_state\n3 a 10.0.0.1 80 1 0\n'
      : 'Unknown command';
  });
  main = host.start('haproxy');
  const file = (...names: readonly string[]): Buffer =>
    Buffer.from(`defaults\nbackend web\n${names.map((name) => `server ${name} 10.0.0.1:80\n`).join('')}`);
  const files = [{ dest: 'haproxy.cfg', before: file('a'), after: file('a', 'b') }];
  const strategy = haproxyStrategy(STATS, host);
  expect(await expectsUpdate(strategy, files, main)).toBe(true);
  expect(await runUpdate(strategy, files, main)).toMatchObject({ ok: false });
  expect(requests.at(-1)).toMatch(/^add server web\/b 10\.0\.0\.1:80 /);
});

test('servers take a reload if HAProxy may never have loaded the previous file', async () => {
  host.unixSockets.set(MASTER, () => list(4, 0, 50));
  const file = (end: string): Buffer => Buffer.from(`defaults\nbackend web\nserver a 10.0.0.1:80 ${end}\n`);
  const files = [
    { dest: 'haproxy.cfg', role: 'main', before: file(''), after: file('weight 2'), isBeforeAssumed: true },
  ];
  const strategy = haproxyStrategy(STATS, host);
  expect(await expectsUpdate(strategy, files, main)).toBe(false);
  expect(await runUpdate(strategy, files, main)).toBeUndefined();
});

test('after a rejected command, changes count as reloads until HAProxy accepts one or is replaced', async () => {
  let weight = 1;
  let isAllowed = false;
  host.unixSockets.set(STATS, (text) => {
    if (text === 'show version\n') return '3.0.11\n';
    if (text.startsWith('show servers'))
      return `1\n# be_id srv_name srv_addr srv_port srv_uweight srv_admin_state\n3 a 10.0.0.1 80 ${weight} 0\n`;
    if (!isAllowed || !text.startsWith('set server')) return 'Permission denied\n';
    weight = Number(text.trim().split(' ').at(-1));
    return '\n';
  });
  main = host.start('haproxy');
  const file = (end: string): Buffer => Buffer.from(`defaults\nbackend web\nserver a 10.0.0.1:80 ${end}\n`);
  const heavier = [{ dest: 'haproxy.cfg', before: file(''), after: file('weight 2') }];
  const comment = [{ dest: 'haproxy.cfg', before: file(''), after: file('# new') }];
  const strategy = haproxyStrategy(STATS, host);
  const canUpdate = () => expectsUpdate(strategy, heavier, main);

  expect(await canUpdate()).toBe(true);
  expect(await runUpdate(strategy, heavier, main)).toMatchObject({ ok: false });
  expect(await canUpdate()).toBe(false);
  // This is a reload, so it doesn't show whether commands are allowed.
  expect(await expectsUpdate(strategy, comment, main)).toBe(false);
  expect(await runUpdate(strategy, comment, main)).toBeUndefined();
  expect(await canUpdate()).toBe(false);

  const failedMain = main;
  main = host.start('haproxy');
  expect(await canUpdate()).toBe(true);
  main = failedMain;
  isAllowed = true;
  expect(await runUpdate(strategy, heavier, main)).toMatchObject({ ok: true });
  expect(await canUpdate()).toBe(true);
});

test('a socket without permission is the reason for a reload, and for not trusting a state file', async () => {
  host.unixSockets.set(MASTER, () => {
    throw systemError('EACCES');
  });
  const change = (line: string) => {
    const file = (weight: number) =>
      Buffer.from(`defaults\n${line}\nbackend web\nserver a 10.0.0.1:80 weight ${weight}\n`);
    return [{ dest: 'haproxy.cfg', before: file(1), after: file(2) }];
  };
  const strategy = haproxyStrategy(STATS, host);
  const refusal = { ok: false, text: expect.stringContaining("no permission to use HAProxy's socket") };
  expect(await expectsUpdate(strategy, change(''), main)).toBe(false);
  expect(await runUpdate(strategy, change(''), main)).toEqual(refusal);
  expect(await strategy.correct?.(change(''), undefined, main, forever)).toBeUndefined();
  const withState = change('load-server-state-from-file global');
  expect(await strategy.correct?.(withState, undefined, main, forever)).toEqual(refusal);
});

test('an update that hangs halfway says so, and makes a rollback reload even if nothing else reached HAProxy', async () => {
  host.texts.set('/run/haproxy.pid', `${main.pid}`);
  let isHanging = false;
  host.sockets.request = async (_path, text) => {
    isHanging ||= text.includes('set server');
    if (isHanging) return new Promise(() => {});
    if (text === 'show proc\n') return list(4, 0, 50);
    if (text.includes('show version')) return '2.6.12\n';
    return '1\n# be_id srv_name srv_addr srv_port srv_uweight srv_admin_state\n3 a 10.0.0.1 80 1 0\n';
  };
  const service = createServices(host)(haproxySpec);
  const file = (end: string): Buffer => Buffer.from(`defaults\nbackend web\nserver a 10.0.0.1:80 ${end}\n`);
  const files = [{ dest: 'haproxy.cfg', before: file(''), after: file('weight 2') }];
  expect(await host.finish(service.apply({ files, purpose: 'change', checkMs: 0 }, forever))).toMatchObject({
    status: 'rejected',
    notified: true,
    steps: [{ type: 'update', ok: false, text: "changing the running process didn't finish within 5 s" }],
  });
});

test('a Unix socket that another process listens on is a conflict', async () => {
  const before = Buffer.from('frontend f\n bind :80\n');
  const after = Buffer.from('frontend f\n bind :80,unix@/run/other.sock\n');
  const files = [{ dest: 'haproxy.cfg', before, after }];
  const table = (path: string): string =>
    `Num RefCount Protocol Flags Type St Inode Path\n0000: 00000002 00000000 00010000 0001 01 77 ${path}\n`;
  const findConflict = async () => (await findSocketConflicts(files, main, host)).get('haproxy.cfg');
  host.texts.set(`/proc/${main.pid}/net/unix`, table('/run/other.sock'));
  expect(await findConflict()).toContain('another process listens on /run/other.sock');
  // Another HAProxy's socket still has its temporary name there.
  host.texts.set(`/proc/${main.pid}/net/unix`, table('/run/other.sock.123.tmp'));
  expect(await findConflict()).toContain('another process listens on /run/other.sock');
  host.texts.set(`/proc/${main.pid}/net/unix`, table('/run/another.sock'));
  expect(await findConflict()).toBeUndefined();
});
