import { beforeEach, describe, expect, test } from 'vitest';
import type { Service } from '../../../../../src/services/service.ts';
import { createServices } from '../../../../../src/services/services.ts';
import type { FileChange } from '../../../../../src/services/types.ts';
import { activate, shownConflicts } from '../../../../support/activate.ts';
import {
  SERVERS_UPDATED,
  SOCKET_FORBIDDEN,
  SOCKET_IN_USE,
  UPDATE_TIMED_OUT,
} from '../../../../support/messages.ts';
import { SimulatedHost, type SimulatedProcess, systemError } from '../../simulated-host.ts';
import { DriverRig, haproxySpec, STATS } from './driver-rig.ts';
import { FakeHaproxy } from './fake-haproxy.ts';

const forever = new AbortController().signal;
const CONFIG = '/etc/haproxy.cfg';

let host: SimulatedHost;
let main: SimulatedProcess;
let haproxy: FakeHaproxy;
let rig: DriverRig;

const start = (options = ''): SimulatedProcess =>
  host.start('haproxy', { title: `haproxy -W -f ${CONFIG} ${options}` });

beforeEach(() => {
  host = new SimulatedHost();
  main = start();
  rig = new DriverRig(host);
  haproxy = new FakeHaproxy();
  haproxy.pid = () => Math.max(...host.running.keys());
  haproxy.servers.set('a', {
    address: '10.0.0.1:80',
    weight: 1,
    maintenance: false,
    options: '',
    connections: 0,
  });
  host.unixSockets.set(STATS, () => '');
  host.sockets.request = haproxy.request;
});

function change(before: string, after: string, dest = CONFIG): readonly FileChange[] {
  host.texts.set(dest, after);
  return [{ dest, before: Buffer.from(before), after: Buffer.from(after) }];
}

const backend = (end = ''): string => `backend web\n server a 10.0.0.1:80 ${end}\n`;
const heavier = (head = ''): readonly FileChange[] =>
  change(`${head}${backend()}`, `${head}${backend('weight 2')}`);

describe('an update', () => {
  test('goes through the socket of the resource, and needs no check', async () => {
    const { update } = await rig.analyze(heavier(), main);
    expect(update).toMatchObject({ needsCheck: false, isLikelyToFail: false });
    expect(await update?.run(forever)).toEqual({ ok: true, text: `${SERVERS_UPDATED}: 1 changed` });
    expect(haproxy.servers.get('a')?.weight).toBe(2);
  });

  test("isn't sent to a second instance that has replaced the socket", async () => {
    haproxy.pid = () => 7;
    expect((await rig.update(heavier(), main)).text).toContain('belongs to another HAProxy, process 7');
    expect(haproxy.commands.join()).not.toContain('set server');
  });

  test('goes through a stats socket of the configuration if there is no other', async () => {
    host.unixSockets.delete(STATS);
    host.unixSockets.set('/run/own.sock', () => '');
    const head = (level: string): string => `global\n stats socket /run/own.sock level ${level}\n`;
    host.sockets.request = (path, text) =>
      path === STATS ? Promise.reject(systemError('ENOENT')) : haproxy.request(path, text);
    expect((await rig.update(heavier(head('user')), main)).text).toContain("can't use HAProxy's socket");
    expect(await rig.update(heavier(head('admin')), main)).toMatchObject({ ok: true });
  });

  test('needs the check if a warning would keep HAProxy from starting', async () => {
    expect((await rig.analyze(heavier('global\n zero-warning\n'), main)).update?.needsCheck).toBe(true);
    expect((await rig.analyze(heavier(), start('-dW'))).update?.needsCheck).toBe(true);
  });

  test('depends on the other files of the command line as they are now', async () => {
    main = start('-f /etc/more.cfg');
    const cause = async () => (await rig.analyze(heavier(), main)).reloadCause;
    expect(await cause()).toBe("confetd can't read /etc/more.cfg: there is no such file");
    host.texts.set('/etc/more.cfg', 'global\n');
    expect(await cause()).toBeUndefined();
    host.texts.set('/etc/more.cfg', 'global\n lua-load a.lua\n');
    expect(await cause()).toBe('/etc/more.cfg:2: `lua-load` may depend on the servers of web');
  });

  test('is likely to fail after a rejected command, until HAProxy accepts one or is replaced', async () => {
    const isLikelyToFail = async (process = main) =>
      (await rig.analyze(heavier(), process)).update?.isLikelyToFail;
    haproxy.injectedError = { command: /^set/, response: 'Permission denied' };
    expect(await rig.update(heavier(), main)).toMatchObject({ ok: false });
    expect([await isLikelyToFail(), await isLikelyToFail(start())]).toEqual([true, false]);
    haproxy.injectedError = undefined;
    haproxy.pid = () => main.pid;
    expect(await rig.update(heavier(), main)).toMatchObject({ ok: true });
    expect(await isLikelyToFail()).toBe(false);
  });

  test("isn't run if HAProxy reads a hard link that the swap has left behind", async () => {
    const identify = host.files.identify.bind(host.files);
    host.texts.set(CONFIG, backend());
    const files = change(backend(), backend('weight 2'), '/etc/link.cfg');
    host.files.identify = (path) => identify(path === '/etc/link.cfg' ? CONFIG : path);
    const { update } = await rig.analyze(files, main);
    host.files.identify = identify;
    expect((await update?.run(forever))?.text).toContain('is no longer the same file as /etc/link.cfg');
  });

  test('that hangs halfway says so, and makes a rollback reload even if nothing else reached HAProxy', async () => {
    host.texts.set('/run/haproxy.pid', `${main.pid}`);
    let isHanging = false;
    host.sockets.request = (path, text) => {
      isHanging ||= text.includes('set server');
      return isHanging ? new Promise(() => {}) : haproxy.request(path, text);
    };
    const service = createServices(host)(haproxySpec);
    const result = activate(service, { files: heavier(), purpose: 'change', checkMs: 0 }, forever);
    expect(await host.finish(result)).toMatchObject({
      status: 'rejected',
      notified: true,
      steps: [{ type: 'update', ok: false, text: `${UPDATE_TIMED_OUT} 5 s` }],
    });
  });
});

describe('an HAProxy that closes its listener', () => {
  const files = () => heavier('frontend site\n bind :80\n');
  const health = (service: Service) => host.finish(service.health());
  let worker: SimulatedProcess;

  beforeEach(() => {
    host.texts.set('/run/haproxy.pid', `${main.pid}`);
    host.installed.add('haproxy');
    worker = host.start('haproxy', { parent: main.pid });
    host.listen(worker, 80);
  });

  test('during an update is not reloaded instead, and has not crashed', async () => {
    const signals: string[] = [];
    main.onSignal = (signal) => void signals.push(signal);
    host.sockets.request = (path, text) => {
      if (text.includes('set server')) worker.sockets.clear();
      return worker.sockets.size === 0
        ? Promise.reject(systemError('ECONNREFUSED'))
        : haproxy.request(path, text);
    };
    host.clock.schedule(7_000, () => host.kill(worker.pid));
    host.clock.schedule(9_000, () => host.kill(main.pid));
    const service = createServices(host)(haproxySpec);
    const result = await host.finish(
      activate(service, { files: files(), purpose: 'change', checkMs: 0 }, forever),
    );
    expect([result.status, signals, (await health(service)).status]).toEqual(['stopped', [], 'stopped']);
  });

  test('in the middle of a reload is not stopping, and has crashed if it exits then', async () => {
    files();
    const service = createServices(host)(haproxySpec);
    await health(service);
    main.blocksSignalsUntilMs = Number.POSITIVE_INFINITY;
    worker.sockets.clear();
    expect((await health(service)).status).toBe('running');
    for (const { pid } of [worker, main]) host.kill(pid);
    expect((await health(service)).status).toBe('crashed');
  });

  test('only for a while has crashed if it exits later', async () => {
    files();
    const service = createServices(host)(haproxySpec);
    await health(service);
    worker.sockets.clear();
    expect((await health(service)).reason).toContain('is stopping');
    host.listen(worker, 80);
    expect((await health(service)).status).toBe('running');
    for (const { pid } of [worker, main]) host.kill(pid);
    expect((await health(service)).status).toBe('crashed');
  });
});

test.each<[string, () => readonly FileChange[]]>([
  [
    "confetd doesn't know which version of it HAProxy has",
    () => heavier().map((file) => ({ ...file, isBeforeAssumed: true })),
  ],
  [`${CONFIG} was removed`, () => heavier().map((file) => ({ ...file, after: undefined }))],
  ['no file differs', () => change(backend(), backend())],
  ['differs only in its layout', () => change(backend(), `\n${backend()}`)],
  [`${CONFIG}:1: a comment was added`, () => change(backend(), `# 2\n${backend()}`)],
])('the cause of a reload: %s', async (cause, files) => {
  expect((await rig.analyze(files(), main)).reloadCause).toContain(cause);
});

test("servers take a reload on a branch that wasn't tested", async () => {
  haproxy.version = '3.6.0';
  expect((await rig.analyze(heavier(), main)).reloadCause).toContain("weren't tested with HAProxy 3.6");
});

describe('without permission to use the socket', () => {
  beforeEach(() => {
    host.sockets.request = () => Promise.reject(systemError('EACCES'));
  });
  const refusal = { ok: false, text: expect.stringContaining(SOCKET_FORBIDDEN) };

  test('that is the cause of a reload', async () => {
    expect(await rig.update(heavier(), main)).toEqual(refusal);
  });

  test('a reload is unverified only if the state file has an outdated value', async () => {
    host.texts.set(
      CONFIG,
      `global\n server-state-file /state\ndefaults\n load-server-state-from-file global\n${backend()}`,
    );
    const correct = (state: string | undefined) => {
      if (state !== undefined) host.texts.set('/state', state);
      return rig.strategy.correct?.(main, forever);
    };
    const saved = (port: number): string =>
      `1\n# be_id be_name srv_name srv_addr srv_port\n3 web a 10.0.0.1 ${port}\n`;
    for (const state of [undefined, '', '1\n', saved(80)]) expect(await correct(state)).toBeUndefined();
    expect(await correct(saved(81))).toEqual(refusal);
  });
});

test("addresses have their protocols, and one with `transparent` needn't be local", async () => {
  const before = 'frontend f\n bind :80\n';
  const files = change(before, `${before} bind quic4@10.0.0.1:443\n bind 10.0.0.2:80 transparent\n`);
  const quic = { host: '10.0.0.1', port: 443, protocol: 'udp', dest: CONFIG };
  for (const process of [main, undefined]) {
    const { addresses, localAddresses } = await rig.analyze(files, process);
    expect(addresses.after).toMatchObject([{ port: 80, protocol: 'tcp' }, quic, { host: '10.0.0.2' }]);
    expect(localAddresses).toEqual([quic]);
  }
});

test("a file that HAProxy doesn't read has no addresses, and is reported", async () => {
  host.texts.set(CONFIG, 'defaults\n errorfile 503 /etc/page.cfg\n');
  const files = [
    ...change('', 'frontend f\n bind :80\n', '/etc/other.cfg'),
    ...change('', 'HTTP', '/etc/page.cfg'),
  ];
  const { addresses, unused } = await rig.analyze(files, main);
  expect([addresses.after, unused]).toEqual([[], new Set(['/etc/other.cfg'])]);
  expect((await rig.analyze(files, undefined)).unused).toEqual(new Set());
});

test("only a .cfg file that isn't part of the configuration is possibly unused", async () => {
  const files = [CONFIG, '/etc/other.cfg', '/etc/a.pem', '/etc/a.map'].map((dest) => ({ dest }));
  for (const { dest } of files) host.texts.set(dest, 'defaults\n');
  const found = rig.driver.findPossiblyUnused?.({ spec: haproxySpec, main }, files, forever);
  expect(await host.finish(Promise.resolve(found))).toEqual(['/etc/other.cfg']);
});

test('a Unix socket that another process listens on is a conflict', async () => {
  const files = change('frontend f\n bind :80\n', 'frontend f\n bind :80,"unix@/run/other.sock"\n');
  const findConflict = async (path: string) => {
    const table = `Num RefCount Protocol Flags Type St Inode Path\n0000: 00000002 00000000 00010000 0001 01    77 ${path}\n`;
    host.texts.set(`/proc/${main.pid}/net/unix`, table);
    return shownConflicts(await rig.analyze(files, main)).get(CONFIG);
  };
  expect(await findConflict('/run/other.sock')).toContain(`${SOCKET_IN_USE} /run/other.sock`);
  // Another HAProxy's socket still has its temporary name there.
  expect(await findConflict('/run/other.sock.123.tmp')).toContain(`${SOCKET_IN_USE} /run/other.sock`);
  expect(await findConflict('/run/another.sock')).toBeUndefined();
});

describe('a reload', () => {
  /** `variables` are those of a master that keeps them. As with Debian's unit, `Processes.start` shows nothing of it. */
  async function compare(before: string | undefined, after: string, variables?: string, loaded = '') {
    const environment = variables === undefined ? [] : ['HAPROXY_CFGFILES=x', ...variables.split(' ')];
    host.texts.set(`/proc/${main.pid}/environ`, environment.join('\0'));
    host.texts.set(`/proc/${main.pid}/status`, 'Umask:\t0022\nUid:\t0\t0\t0\t0\nGid:\t0\t0\t0\t0\n');
    const [changed] = change(`global\n${before}\n`, `global\n${after}\n`) as [FileChange];
    const kept = {
      cause: 'settings',
      reason: '',
      role: '',
      process: '',
      settings: loaded,
      content: '',
    } as const;
    const known = before === undefined ? { ...changed, before } : changed;
    const file = { ...known, notInEffect: loaded === '' ? undefined : kept };
    return (await host.finish(rig.analyze([file], main))).startupSettings(file, 'before', loaded);
  }
  const bind = (options: string): string => `frontend f\nbind /a ${options}`;
  const TEST = '\n.if defined(V)\n.endif';
  const USE = '\nnode "$V"';

  test.each([
    ['stats socket /a mode 666', 'stats socket /a mode 600', 'different'],
    ['stats socket /a level user mode 666', 'stats socket /a level user mode 600', 'different'],
    ['stats socket /a level user', 'stats socket /a level admin', 'same'],
    ['stats socket /a mode 666', 'stats socket /b mode 600', 'same'],
    ['stats socket /a', 'unix-bind mode 600\nstats socket /a', 'same'],
    [bind(''), `unix-bind mode 600\n${bind('')}`, 'different'],
    [bind('mode 600'), `unix-bind mode 666\n${bind('mode 0600')}`, 'same'],
    [bind(''), bind('group web'), 'different'],
    [bind(''), bind('user nobody'), 'different'],
    [bind('gid 33'), bind('group web uid 0'), 'same'],
    [bind(''), bind('mode 755'), 'same'],
    [bind('mode 755'), bind(''), 'same'],
    [bind('mode 600'), bind(''), 'different'],
  ])('from %j to %j leaves the socket %s', async (before, after, state) => {
    host.groups.set('web', 33);
    expect(await compare(before, after)).toMatchObject({ state });
  });

  test('leaves nothing to do for a permission that the socket has been given by hand', async () => {
    const { loaded } = await compare(bind('mode 666'), bind('mode 600'));
    host.texts.set('/a', '');
    host.permissions.set('/a', { mode: 0o600, gid: 33 });
    expect(await compare(bind('mode 600'), bind('mode 600'), undefined, loaded)).toMatchObject({
      state: 'same',
    });
    expect(await compare(bind(''), bind('mode 600'))).toMatchObject({ state: 'same' });
    expect(await compare(bind('mode 666'), bind('mode 666 level user'))).toMatchObject({ state: 'same' });
    expect(await compare(bind(''), bind('mode 600 gid 34'))).toMatchObject({ example: 'the group of /a' });
  });

  test('of an unknown file leaves a stated permission that the socket lacks', async () => {
    host.texts.set('/a', '');
    host.permissions.set('/a', { mode: 0o666, gid: 33 });
    expect(await compare(undefined, bind('mode 600'))).toMatchObject({ example: 'the mode of /a' });
    expect(await compare(undefined, bind('mode 666'))).toMatchObject({ state: 'same' });
    // This file may be left over from an earlier process.
    expect(await compare('', bind('mode 600'))).toMatchObject({ state: 'same' });
  });

  test.each([
    [0o2775, 'same'],
    [0o775, 'different'],
  ])('that removes the group of a directory with the mode %d leaves the socket %s', async (mode, state) => {
    host.texts.set('/', '');
    host.permissions.set('/', { mode, gid: 33 });
    expect(await compare(bind('gid 33'), bind(''))).toMatchObject({ state });
  });

  test.each([
    [`setenv V 1${TEST}`, TEST, 'V=1', 'different'],
    [`setenv V 1${TEST}`, TEST, undefined, 'same'],
    [`setenv V 1${USE}`, `setenv V 2${USE}`, 'V=1', 'same'],
    [`setenv V 1${TEST}`, `unsetenv V${TEST}`, 'V=1', 'same'],
    ['setenv V 1', '# "$V" defined(V)', 'V=1', 'same'],
    ['setenv V 1', 'set-var proc.v env(V)', 'V=1', 'different'],
    [`presetenv V 1${USE}`, `presetenv V 2${USE}`, 'V=1', 'different'],
    [`presetenv V 1${TEST}`, `presetenv V 2${TEST}`, 'V=1', 'same'],
    [`presetenv V 1${USE}`, `presetenv V 2${USE}`, 'V=own', 'same'],
    ['', USE, 'V=own', 'same'],
    [`setenv V "$W"${USE}`, `setenv V "$W"${USE}\n#`, 'V=own W=own', 'same'],
    [`setenv V "\${V-1}"${USE}`, `setenv V "\${V-1}"${USE}\n#`, 'V=1', 'same'],
    [`presetenv V é${USE}`, `presetenv V é${USE}\n#`, 'V=é', 'same'],
  ])('from %j to %j with %s leaves the variable %s', async (before, after, variables, state) => {
    expect(await compare(before, after, variables)).toMatchObject({ state });
  });

  test('keeps a variable that nothing reads until a later change', async () => {
    expect(await compare('setenv V 1', '', 'V=1')).toMatchObject({ state: 'same' });
    expect(await compare('', TEST, 'V=1')).toMatchObject({ state: 'different', example: 'the variable V' });
  });

  test.each([
    [bind('mode 666'), bind('mode 600')],
    [`setenv V 1${USE}`, USE],
  ])('keeps %j across later changes and a restart of confetd, until it is back', async (first, second) => {
    const { loaded } = await compare(first, second, 'V=1');
    // A retry doesn't know the previous file.
    for (const before of [undefined, second]) {
      rig = new DriverRig(host);
      expect(await compare(before, `${second}\n#`, 'V=1', loaded)).toMatchObject({
        state: 'different',
        loaded,
      });
    }
    expect(rig.driver.assignedVariables?.().has('V')).toBe(second === USE);
    expect(await compare(second, first, 'V=1', loaded)).toMatchObject({ state: 'same' });
  });
});

test('if the default PID file is missing, that of the command line or the configuration is used', async () => {
  const locate = async (process?: SimulatedProcess, pidFile = haproxySpec.pidFile) =>
    (await rig.driver.locate({ ...haproxySpec, config: CONFIG, pidFile }, process)).pidFile;
  host.texts.set(CONFIG, 'global\n pidfile /run/a.pid\n');
  expect(await locate()).toBe('/run/haproxy.pid');
  host.texts.set('/run/a.pid', '1').set('/run/b.pid', '1');
  expect([await locate(), await locate(start('-p /run/b.pid'))]).toEqual(['/run/a.pid', '/run/b.pid']);
  expect(await locate(undefined, '/run/own.pid')).toBe('/run/own.pid');
  host.texts.set('/run/haproxy.pid', '1');
  expect(await locate()).toBe('/run/haproxy.pid');
});
