import { beforeEach, expect, test, vi } from 'vitest';
import { prepareEarlyQuit } from '../../../../../src/services/drivers/nginx/early-quit.ts';
import { SimulatedHost, type SimulatedProcess } from '../../simulated-host.ts';

const MASTER = 'master process nginx';
const WORKER = 'worker process';
const RETIRED = 'worker process is shutting down';

let host: SimulatedHost;
let master: SimulatedProcess;
let first: SimulatedProcess;
let second: SimulatedProcess;
let signals: string[];

beforeEach(() => {
  host = new SimulatedHost();
  signals = [];
  master = host.start('nginx', { title: `nginx: ${MASTER}`, waitsFor: 'signal', libraries: ['libc.so.6'] });
  [first, second] = [fork(WORKER), fork(WORKER)];
});

function fork(title: string): SimulatedProcess {
  const child: SimulatedProcess = host.start('nginx', {
    parent: master.pid,
    title: `nginx: ${title}`,
    waitsFor: 'events',
    onSignal: (signal) => void signals.push(`${signal} ${child.pid}`),
  });
  return child;
}

const quitOf = (...workers: readonly SimulatedProcess[]) => workers.map(({ pid }) => `SIGQUIT ${pid}`);
const prepare = (workerCount?: number) => prepareEarlyQuit(master, host, workerCount);

/** The master starts children with these titles, and sleeps. */
function pauseAfter(...titles: readonly string[]): readonly SimulatedProcess[] {
  master.waitsFor = 'timer';
  return titles.map(fork);
}

test('only the old workers get SIGQUIT, once, and only when all new ones are ready', async () => {
  for (const title of [RETIRED, 'cache manager process']) fork(title);
  const quit = await prepare(2);
  await quit();
  const starting = pauseAfter(WORKER, MASTER, 'cache manager process', 'cache loader process')[1];
  await quit();
  expect(signals).toEqual([]);
  if (starting !== undefined) starting.title = `nginx: ${WORKER}`;
  await quit();
  await quit();
  expect(signals).toEqual(quitOf(first, second));
});

test('the workers get the signal together, when all of them wait for events', async () => {
  const quit = await prepare();
  pauseAfter(WORKER, WORKER);
  second.waitsFor = undefined;
  await quit();
  expect(signals).toEqual([]);
  second.waitsFor = 'events';
  await quit();
  expect(signals).toEqual(quitOf(first, second));
});

test.each([
  ['the one worker with connections gets the signal last', false],
  ['no worker gets a signal if several have connections', true],
])('%s', async (_title, hasSecondOne) => {
  for (const { sockets } of [master, first, second]) sockets.add(1);
  const quit = await prepare();
  pauseAfter(WORKER, WORKER);
  first.sockets.add(2);
  if (hasSecondOne) second.sockets.add(3);
  await quit();
  expect(signals).toEqual(hasSecondOne ? [] : quitOf(second, first));
});

test.each<[string, () => unknown]>([
  ['is in another reload', () => pauseAfter()],
  ['is running, or hides what it does', () => Object.assign(master, { waitsFor: undefined })],
  ['has started a new binary', () => fork(MASTER)],
  ['runs Lua', () => Object.assign(master, { libraries: ['libc.so.6', 'libluajit-5.1.so.2'] })],
  ['runs Perl', () => Object.assign(master, { libraries: ['libperl.so.5.36'] })],
  ['hides its libraries', () => Object.assign(master, { libraries: undefined })],
])('no worker gets a signal if, before the reload, the master %s', async (_title, arrange) => {
  arrange();
  const quit = await prepare();
  pauseAfter(WORKER, WORKER);
  await quit();
  expect(signals).toEqual([]);
});

test.each<[string, readonly string[], (() => unknown)?]>([
  ['sleeps without new workers, as for a port that is taken', []],
  ['has started fewer workers', [WORKER]],
  ['has started more workers', [WORKER, WORKER, WORKER]],
  ['has a further child that is not ready', [WORKER, WORKER, MASTER]],
  ['is still running', [WORKER, WORKER], () => Object.assign(master, { waitsFor: undefined })],
  ['has not paused', [WORKER, WORKER], () => Object.assign(master, { waitsFor: 'signal' })],
  ['may have replaced a worker that has crashed', [WORKER, WORKER], () => host.kill(first.pid)],
])('no worker gets a signal if the master %s', async (_title, titles, arrange) => {
  const quit = await prepare();
  pauseAfter(...titles);
  arrange?.();
  await quit();
  expect(signals).toEqual([]);
});

test('no worker gets a signal if the files ask for more workers than have started', async () => {
  const quit = await prepare(3);
  pauseAfter(WORKER, WORKER);
  await quit();
  expect(signals).toEqual([]);
});

test('the replacement of a worker that crashed just before the reload is no new worker', async () => {
  host.kill(first.pid);
  vi.spyOn(host.processes, 'waitsFor').mockImplementationOnce(async () => {
    fork(WORKER);
    return 'signal';
  });
  const quit = await prepare();
  pauseAfter();
  await quit();
  expect(signals).toEqual([]);
});

test('workers that may not be signalled are left to the master', async () => {
  first.onSignal = () => {
    throw Object.assign(new Error('not permitted'), { code: 'EPERM' });
  };
  const quit = await prepare();
  pauseAfter(WORKER, WORKER);
  await quit();
  await quit();
  expect(signals).toEqual([]);
});
