import { beforeEach, expect, test } from 'vitest';
import { OldWorkers } from '../../../../src/services/observation/old-workers.ts';
import { webSpec } from '../fake-web-server.ts';
import { apply, host, newHost, services, setSpec, spec, web } from '../service-fixture.ts';

beforeEach(newHost);

test('the pressure is the share of old workers in a quarter of the memory, however many reloads there were', async () => {
  const main = host.start('proxy');
  const oldWorkers = new OldWorkers(host.processes);
  const level = async () => (await oldWorkers.pressure(main, undefined)).level;
  const startWorkers = () => [1, 2].map(() => host.start('proxy', { parent: main.pid }));
  host.start('rotatelogs', { parent: main.pid, memoryBytes: 2 ** 30 });
  const first = startWorkers();
  expect(await level()).toBe(0);
  for (let reload = 0; reload < 40; reload++) {
    oldWorkers.recordReload(await host.processes.children(main.pid));
    startWorkers();
  }
  expect(await level()).toBe(0);
  for (const worker of first) worker.memoryBytes = 2 ** 28;
  expect(await level()).toBe(2);
  for (const { pid } of first) host.kill(pid);
  expect(await level()).toBe(0);
});

test.each([
  [
    { old: 448, free: 512, needed: 64 },
    { level: 1, resource: 'processes', isFull: false },
  ],
  [
    { old: 900, free: 60, needed: 64 },
    { level: 2, resource: 'processes', isFull: true },
  ],
  [
    { old: 1, free: 423, needed: 600 },
    { level: 0, resource: 'memory' },
  ],
])('the slots %j are a pressure of %j', async (slots, expected) => {
  const oldWorkers = new OldWorkers(host.processes);
  expect(await oldWorkers.pressure(host.start('proxy'), { ...slots, remedy: '' })).toEqual(expected);
});

test.each([
  ['a reload and its rollback fit', { old: 256, free: 128, needed: 64 }, false],
  ['only the reload fits', { old: 257, free: 127, needed: 64 }, true],
  ['a rollback would not fit without the few old workers either', { old: 9, free: 290, needed: 200 }, false],
])('whether a change waits if %s', async (_what, slots, isFull) => {
  const oldWorkers = new OldWorkers(host.processes);
  expect(await oldWorkers.pressure(host.start('proxy'), { ...slots, remedy: '' })).toMatchObject({ isFull });
});

test('there is no pressure to go by if the proof sees no workers, or the reload command restarts', async () => {
  const pressure = async () => (await host.finish(services(spec).prepare([]))).pressure?.level;
  await apply('second');
  expect(await pressure()).toBe(0);
  setSpec({ ...webSpec, proof: { type: 'sockets' } });
  expect(await pressure()).toBeUndefined();
  setSpec({ ...webSpec, reload: { command: 'web restart' } });
  host.commands.set('web restart', () => {
    web.crash();
    web.start();
    return {};
  });
  expect(await apply('third')).toMatchObject({ status: 'active' });
  expect(await pressure()).toBeUndefined();
});
