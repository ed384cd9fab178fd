import { beforeEach, describe, expect, test } from 'vitest';
import { findMainProcess } from '../../../../src/services/process/find.ts';
import { UNIT_PROPERTIES } from '../../../../src/services/process/systemd.ts';
import type { ServiceSpec } from '../../../../src/services/types.ts';
import { NO_PID_FILE } from '../../../support/messages.ts';
import { webSpec } from '../fake-web-server.ts';
import { SimulatedHost, systemError } from '../simulated-host.ts';

const PID_FILE = '/run/web.pid';
let host: SimulatedHost;
beforeEach(() => {
  host = new SimulatedHost();
});
const find = (more: Partial<ServiceSpec> = {}) =>
  findMainProcess({ ...webSpec, pidFile: PID_FILE, ...more }, host, undefined, new AbortController().signal);

describe('the main process', () => {
  test('is the one in the PID file, even if there are others', async () => {
    const { pid } = host.start('web');
    host.start('web');
    host.texts.set(PID_FILE, `${pid}\n`);
    expect(await find()).toMatchObject({ state: 'running', main: { pid } });
  });

  test.each([
    ['another program', (): string => String(host.start('python3').pid)],
    ['a process that has exited', () => '4711'],
    ['nothing', () => ''],
  ])('is searched for if the PID file names %s', async (_what, text) => {
    host.texts.set(PID_FILE, text());
    const { pid } = host.start('web', { title: 'web -c /etc/web.conf' });
    host.start('web', { parent: pid, title: 'web: worker' });
    expect(await find()).toMatchObject({ state: 'running', main: { pid } });
  });

  test.each([
    ['web', true],
    ['sbin', false],
  ])('of the program /opt/sbin/web can be one that is called %s: %s', async (name, isMain) => {
    host.installed.add('/opt/sbin/web');
    host.texts.set(PID_FILE, `${host.start(name).pid}\n`);
    expect((await find({ programs: ['/opt/sbin/web'] })).state === 'running').toBe(isMain);
  });

  test("is searched for if the PID file can't be read", async () => {
    host.files.read = () => Promise.reject(systemError('EACCES'));
    const { pid } = host.start('web');
    expect(await find()).toMatchObject({ state: 'running', main: { pid } });
  });

  test("is in the PID file of another user only if it is that user's process", async () => {
    host.owners.set(PID_FILE, 33);
    const [own, ofRoot] = [host.start('web', { user: 33 }), host.start('web')];
    host.start('web', { pids: [300, 7] });
    host.texts.set(PID_FILE, `${own.pid}`);
    expect(await find()).toMatchObject({ state: 'running', main: { pid: own.pid } });
    for (const pid of [ofRoot.pid, 7]) {
      host.texts.set(PID_FILE, `${pid}`);
      expect(await find()).toMatchObject({
        state: 'unknown',
        reason: expect.stringContaining(`belongs to user 33, but names process ${pid} of another user`),
      });
    }
  });

  test("doesn't count as crashed if the PID file of another user names a process group of root", async () => {
    host.owners.set(PID_FILE, 33);
    host.texts.set(PID_FILE, '4711');
    expect(await find()).toMatchObject({ state: 'crashed', exitedPid: 4711 });
    host.start('web', { group: 4711, title: 'web: worker' });
    expect(await find()).toMatchObject({ state: 'stopped', exitedPid: undefined });
  });

  test('is found by its PID in its container', async () => {
    host.start('web', { pids: [100, 8] });
    const { pid } = host.start('web', { pids: [102, 7] });
    host.start('init', { pid: 7 });
    host.texts.set(PID_FILE, '7');
    expect(await find()).toMatchObject({ state: 'running', main: { pid } });
  });

  test("isn't guessed if several containers have its PID", async () => {
    host.start('web', { pids: [100, 1] });
    host.start('web', { pids: [102, 1] });
    host.start('init', { pid: 1 });
    host.texts.set(PID_FILE, '1');
    expect(await find()).toEqual({
      state: 'unknown',
      reason:
        'the PID file /run/web.pid names process 1, and 2 containers run web as that process: set a reload_cmd for the right one',
    });
  });

  test("isn't guessed if there are several candidates, whose PIDs are reported", async () => {
    const first = host.start('web');
    const second = host.start('web');
    expect(await find()).toEqual({
      state: 'unknown',
      reason: `2 processes could be the main process of web (${first.pid}, ${second.pid}), and ${NO_PID_FILE} /run/web.pid: set its pid_file, as in service = { name = "web", pid_file = "…" }`,
    });
  });

  test.each([
    ['web -t -c {{src}} "$@"', 'web -c /etc/web.conf -t', 'stopped'],
    ['# web -t -c {{src}}\nrm -f -- "$copy"', 'web -t -c /etc/web.conf', 'stopped'],
    ['web -q -t -c {{src}}', 'web -q -c /etc/web.conf', 'running'],
    ['web -d -c {{src}}', 'web -d -c /etc/web.conf', 'running'],
    ['web validate -c {{src}}', 'web -c /etc/web.conf', 'running'],
  ])("isn't a check: with the check %j, the process %j leaves it %s", async (checkCmd, title, state) => {
    host.start('web', { title });
    expect(await find({ checkCmd, startCmd: 'web -d -c /etc/web.conf' })).toMatchObject({ state });
  });

  test('is distinguished from another instance by the file in its command line', async () => {
    host.start('web', { title: 'web -c /srv/other.conf' });
    const { pid } = host.start('web', { title: 'web -c /etc/web.conf' });
    expect(await find()).toMatchObject({ state: 'running', main: { pid } });
    host.kill(pid);
    expect(await find()).toMatchObject({ state: 'stopped' });
  });

  test.each([
    ['web -c web.conf', '/etc'],
    ['web -c ./web.conf', '/etc/'],
    ['web -p /etc -c web.conf', '/'],
    ['web -p etc -c web.conf', '/'],
  ])('is identified by relative paths: %s in %s', async (title, directory) => {
    const { pid } = host.start('web', { title, directory });
    const id = 'web config=/etc/web.conf';
    expect(await find({ id })).toMatchObject({ state: 'running', main: { pid } });
    host.kill(pid);
    host.start('web', { title: title.replace('etc', 'srv'), directory: '/srv' });
    expect(await find({ id })).toMatchObject({ state: 'stopped' });
  });

  test('is identified by its main file, whatever its other files are', async () => {
    const startCmd = 'web -p /srv/web.pid -c /srv/web.conf';
    const { pid } = host.start('web', { title: 'web -p /srv/w.pid -c web.conf', directory: '/srv' });
    const own = { startCmd, config: '/srv/web.conf', id: 'web config=/srv/web.conf' };
    expect(await find(own)).toMatchObject({ state: 'running', main: { pid } });
    host.kill(pid);
    host.start('web', { title: 'web -p /srv/web.pid -c other.conf', directory: '/srv' });
    expect(await find(own)).toMatchObject({ state: 'stopped' });
  });

  test('is identified by a directory option, not by its working directory', async () => {
    const own = { startCmd: 'web -p /srv -c /srv/web.conf', config: '/srv/web.conf', id: 'web -p /srv' };
    host.start('web', { title: 'web -p /etc -c web.conf', directory: '/srv' });
    expect(await find(own)).toMatchObject({ state: 'stopped' });
    const { pid } = host.start('web', { title: 'web -p /srv -c web.conf', directory: '/etc' });
    expect(await find(own)).toMatchObject({ state: 'running', main: { pid } });
  });

  test('is identified by one of several values of the same option', async () => {
    const startCmd = 'web -c port=80 -c file=/etc/web.conf';
    const { pid } = host.start('web', { title: 'web -c file=/etc/web.conf -c hosts=/etc/hosts' });
    expect(await find({ startCmd, id: 'web x=y' })).toMatchObject({ state: 'running', main: { pid } });
  });

  test("isn't guessed for a service with custom settings, or one that would be restarted", async () => {
    const { pid } = host.start('web');
    expect(await find()).toMatchObject({ state: 'running' });
    expect(await find({ id: 'web config=/srv/web.conf' })).toMatchObject({
      state: 'stopped',
      reason: `${NO_PID_FILE} /run/web.pid; if it is process ${pid}, set its pid_file, as in service = { name = "web", pid_file = "…" }`,
    });
    expect(await find({ reload: 'restart' })).toMatchObject({ state: 'stopped' });
  });

  test('is identified by an option with a dot', async () => {
    const startCmd = 'web --config.file=/etc/web.conf';
    host.start('web', { title: 'web --config.file=/srv/other.conf' });
    expect(await find({ startCmd })).toMatchObject({ state: 'stopped' });
  });

  test('is the one that systemd names, unless the unit has another PID file', async () => {
    host.systemd = true;
    const { pid } = host.start('web');
    host.start('web');
    const show = `systemctl show --property=${UNIT_PROPERTIES} -- web.service`;
    const unit = (pidFile: string) => ({
      output: `MainPID=${pid}\nPIDFile=${pidFile}\nLoadState=loaded\nActiveState=active\n`,
    });
    host.commands.set(show, () => unit('/var/run/web.pid'));
    expect(await find({ unit: 'web.service' })).toMatchObject({ state: 'running', main: { pid } });
    host.commands.set(show, () => unit('/run/other.pid'));
    expect(await find({ unit: 'web.service', isUnitAssumed: true })).toMatchObject({ state: 'unknown' });
    expect(await find({ unit: 'web.service' })).toMatchObject({ state: 'running', main: { pid } });
  });
});

describe("a service that isn't running", () => {
  test("isn't confused with another instance, which has its own log file or PID file", async () => {
    const { files } = host.start('web');
    expect(await find()).toMatchObject({ state: 'running' });
    host.texts.set('/var/log/web.log', 'a line\n');
    expect(await find()).toMatchObject({ state: 'stopped' });
    expect(await find({ pidFile: undefined })).toMatchObject({ state: 'running' });
    files.add('/var/log/web.log');
    expect(await find()).toMatchObject({ state: 'running' });
    files.clear();
    host.texts.delete('/var/log/web.log');
    host.texts.set(PID_FILE, '4711');
    expect(await find()).toMatchObject({ state: 'crashed' });
  });

  test('has crashed if it left its PID file behind', async () => {
    host.texts.set(PID_FILE, '4711');
    expect(await find()).toMatchObject({
      state: 'crashed',
      reason: "the PID file /run/web.pid names process 4711, which doesn't exist",
    });
  });

  test.each([
    ['crashed', 'another process that has exited', (): string => '4712'],
    ['running', 'a new process', (): string => String(host.start('web').pid)],
    ['stopped', 'nothing', (): string => ''],
  ])('is %s if its PID file comes to name %s during the look', async (state, _what, text) => {
    host.texts.set(PID_FILE, '4711');
    const findProcess = host.processes.find.bind(host.processes);
    host.processes.find = (pid) => {
      if (pid === 4711) host.texts.set(PID_FILE, text());
      return findProcess(pid);
    };
    expect(await find()).toMatchObject({ state });
  });

  test('was stopped if there is no PID file, or one from before the last boot', async () => {
    expect(await find()).toMatchObject({
      state: 'stopped',
      reason: `${NO_PID_FILE} /run/web.pid`,
    });
    host.texts.set(PID_FILE, '4711');
    host.ages.set(PID_FILE, 7_200_000);
    expect(await find()).toMatchObject({ state: 'stopped' });
    // nginx -t creates an empty one.
    host.texts.set(PID_FILE, '');
    host.ages.clear();
    expect(await find()).toMatchObject({
      state: 'stopped',
      reason: `${NO_PID_FILE} /run/web.pid`,
    });
  });

  test.each([
    ['failed', 'crashed'],
    ['inactive', 'stopped'],
  ])('is %s for systemd: %s', async (state, expected) => {
    host.systemd = true;
    host.texts.set(PID_FILE, '4711');
    host.commands.set(`systemctl show --property=${UNIT_PROPERTIES} -- web.service`, () => ({
      output: `MainPID=0\nLoadState=loaded\nActiveState=${state}\nPIDFile=\n`,
    }));
    expect(await find({ unit: 'web.service' })).toMatchObject({
      state: expected,
      reason: `web.service is ${state}`,
    });
  });

  test.each([
    ['failed', 'crashed'],
    ['inactive', 'stopped'],
  ])("isn't a process of another account that imitates a unit which is %s", async (state, expected) => {
    host.systemd = true;
    host.commands.set(`systemctl show --property=${UNIT_PROPERTIES} -- web.service`, () => ({
      output: `MainPID=0\nLoadState=loaded\nActiveState=${state}\nPIDFile=\n`,
    }));
    const impostor = host.start('web', { title: 'web -c /etc/web.conf', user: 1000 });
    host.start('web', { user: 1000 });
    expect(await find({ unit: 'web.service' })).toMatchObject({
      state: expected,
      reason: expect.stringMatching(`if it is process ${impostor.pid} or .*set its pid_file`),
    });
    const { pid } = host.start('web');
    expect(await find({ unit: 'web.service' })).toMatchObject({ state: 'running', main: { pid } });
  });

  test('may not be installed, or run in another container', async () => {
    host.installed.clear();
    expect(await find()).toMatchObject({ state: 'stopped', reason: "the program web isn't installed here" });
    host.texts.set(PID_FILE, '7');
    expect(await find()).toEqual({
      state: 'unknown',
      reason:
        "the PID file /run/web.pid names process 7, which doesn't exist, and the program web isn't installed here: web seems to run in another container, where confetd can't reload it: set shareProcessNamespace: true in the pod, or start confetd with docker run --pid container:NAME",
    });
  });
});
