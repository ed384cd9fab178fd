import { beforeEach, expect, test } from 'vitest';
import { haproxyStrategy } from '../../../../../src/render/service/haproxy/strategy.js';
import type { ProcessInfo } from '../../../../../src/render/service/host.js';
import type { PollResult } from '../../../../../src/render/service/proof/strategy.js';
import { createServices } from '../../../../../src/render/service/services.js';
import { webSpec } from '../fake-web-server.js';
import { SimulatedHost, systemError } from '../simulated-host.js';

const forever = new AbortController().signal;
const MASTER = '/run/haproxy-master.sock';
const STATS = '/run/haproxy/admin.sock';

let host: SimulatedHost;
let main: ProcessInfo;

beforeEach(() => {
  host = new SimulatedHost();
  main = host.start('haproxy', { title: `/usr/sbin/haproxy -Ws -f /etc/haproxy/haproxy.cfg -S ${MASTER}` });
});

/** HAProxy 2.6's response to `show proc`. */
const list = (
  reloads: number,
  failed: number,
  worker: number,
): string => `#<PID> <type> <reloads> <uptime> <version>
${main.pid}            master          ${reloads} [failed: ${failed}]   0d00h00m13s     2.6.12-1+deb12u4
# workers
${worker}            worker          ${failed}               0d00h00m13s     2.6.12-1+deb12u4
# old workers
7               worker          3               0d01h00m13s     2.6.12-1+deb12u4
# programs

`;

/** The results of polling after a reload, one for each response of the master process. */
async function pollResults(...responses: readonly (string | undefined)[]): Promise<readonly PollResult[]> {
  host.unixSockets.set(MASTER, () => list(4, 0, 50));
  const poll = await host.finish(haproxyStrategy(STATS, host).captureBaseline(main, forever));
  const found: PollResult[] = [];
  for (const response of responses) {
    host.unixSockets.set(MASTER, () => {
      if (response === undefined) throw systemError('ECONNREFUSED');
      return response;
    });
    found.push(await host.finish(poll(main, forever)));
  }
  return found;
}

test('the master process says whether a reload has succeeded', async () => {
  expect(await pollResults(list(4, 0, 50), undefined, list(5, 0, 51))).toEqual([
    { state: 'pending', reason: 'no new worker process' },
    { state: 'pending', reason: 'no response from its master process' },
    { state: 'active', reason: 'a new worker process' },
  ]);
  expect(await pollResults(list(5, 1, 50))).toMatchObject([{ state: 'rejected' }]);
});

test('a reload waits for one in progress, during which HAProxy would drop the signal', async () => {
  host.unixSockets.set(MASTER, () => {
    if (host.clock.monotonicMs() < 2_500) throw systemError('ECONNREFUSED');
    return list(4, 0, 50);
  });
  await host.finish(haproxyStrategy(STATS, host).captureBaseline(main, forever));
  expect(host.clock.monotonicMs()).toBeGreaterThanOrEqual(2_500);
  expect(host.clock.monotonicMs()).toBeLessThan(2_600);
});

test('without a master socket, only a new worker process shows a success, and a lost signal is repeated', async () => {
  const signals: string[] = [];
  main = host.start('haproxy', { onSignal: (signal) => void signals.push(signal) });
  const worker = host.start('haproxy', { parent: main.pid });
  const poll = await host.finish(haproxyStrategy(STATS, host).captureBaseline(main, forever));
  expect(await poll(main, forever)).toMatchObject({
    state: 'pending',
    output: expect.stringContaining('-S /run/'),
  });
  expect(signals).toEqual([]);
  await host.clock.advance(2_000);
  for (let round = 0; round < 3; round++) await poll(main, forever);
  expect(signals).toEqual(['SIGUSR2']);
  host.kill(worker.pid);
  host.start('haproxy', { parent: main.pid });
  expect(await poll(main, forever)).toEqual({ state: 'active', reason: 'a new worker process' });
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
    return text.startsWith('show servers')
      ? '1\n# be_id srv_name srv_addr srv_port srv_uweight srv_admin_state\n3 a 10.0.0.1 80 1 0\n'
      : 'Unknown command';
  });
  main = host.start('haproxy');
  const file = (...names: readonly string[]): Buffer =>
    Buffer.from(`defaults\nbackend web\n${names.map((name) => `server ${name} 10.0.0.1:80\n`).join('')}`);
  const files = [{ dest: 'haproxy.cfg', before: file('a'), after: file('a', 'b') }];
  const strategy = haproxyStrategy(STATS, host);
  expect(await strategy.canUpdate?.(files, main, forever)).toBe(true);
  expect(await strategy.update?.(files, main, forever)).toMatchObject({ complete: false });
  expect(requests.at(-1)).toMatch(/^add server web\/b 10\.0\.0\.1:80 /);
});

test('servers take a reload if HAProxy may never have loaded the previous file', async () => {
  host.unixSockets.set(MASTER, () => list(4, 0, 50));
  const file = (end: string): Buffer => Buffer.from(`defaults\nbackend web\nserver a 10.0.0.1:80 ${end}\n`);
  const files = [
    { dest: 'haproxy.cfg', role: 'main', before: file(''), after: file('weight 2'), isBeforeAssumed: true },
  ];
  const strategy = haproxyStrategy(STATS, host);
  expect(await strategy.canUpdate?.(files, main, forever)).toBe(false);
  expect(await strategy.update?.(files, main, forever)).toBeUndefined();
});

test('after a rejected command, changes count as reloads until HAProxy accepts one or is replaced', async () => {
  let weight = 1;
  let isAllowed = false;
  host.unixSockets.set(STATS, (text) => {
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
  const canUpdate = () => strategy.canUpdate?.(heavier, main, forever);

  expect(await canUpdate()).toBe(true);
  expect(await strategy.update?.(heavier, main, forever)).toMatchObject({ complete: false });
  expect(await canUpdate()).toBe(false);
  // This is a reload, so it doesn't show whether commands are allowed.
  expect(await strategy.canUpdate?.(comment, main, forever)).toBe(false);
  expect(await strategy.update?.(comment, main, forever)).toBeUndefined();
  expect(await canUpdate()).toBe(false);

  const failedMain = main;
  main = host.start('haproxy');
  expect(await canUpdate()).toBe(true);
  main = failedMain;
  isAllowed = true;
  expect(await strategy.update?.(heavier, main, forever)).toMatchObject({ complete: true });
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
  const refusal = { complete: false, text: expect.stringContaining("no permission to use HAProxy's socket") };
  expect(await strategy.canUpdate?.(change(''), main, forever)).toBe(false);
  expect(await strategy.update?.(change(''), main, forever)).toEqual(refusal);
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
    return '1\n# be_id srv_name srv_addr srv_port srv_uweight srv_admin_state\n3 a 10.0.0.1 80 1 0\n';
  };
  const service = createServices(host)({
    ...webSpec,
    config: undefined,
    programs: ['haproxy'],
    pidFile: '/run/haproxy.pid',
    proof: { type: 'haproxy', socket: STATS },
    proofTimeoutMs: 5_000,
  });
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
  const findConflict = async () =>
    (await haproxyStrategy(STATS, host).findConflicts?.(files, main))?.get('haproxy.cfg');
  host.texts.set(`/proc/${main.pid}/net/unix`, table('/run/other.sock'));
  expect(await findConflict()).toContain('another process listens on /run/other.sock');
  // Another HAProxy's socket still has its temporary name there.
  host.texts.set(`/proc/${main.pid}/net/unix`, table('/run/other.sock.123.tmp'));
  expect(await findConflict()).toContain('another process listens on /run/other.sock');
  host.texts.set(`/proc/${main.pid}/net/unix`, table('/run/another.sock'));
  expect(await findConflict()).toBeUndefined();
});
