import { beforeEach, expect, test } from 'vitest';
import { OldWorkers } from '../../../../src/render/service/old-workers.js';
import { webSpec } from './fake-web-server.js';
import { apply, host, newHost, services, setSpec, spec, web } from './service-fixture.js';

beforeEach(newHost);

test('the pressure is the larger of old generations in 16, and their share of a quarter of the memory', async () => {
  const main = host.start('proxy');
  const oldWorkers = new OldWorkers(host.processes);
  const startWorkers = () => [1, 2].map(() => host.start('proxy', { parent: main.pid }));
  host.start('rotatelogs', { parent: main.pid, memoryBytes: 2 ** 30 });
  const first = startWorkers();
  expect(await oldWorkers.pressure(main)).toBe(0);
  for (let reload = 0; reload < 4; reload++) {
    oldWorkers.recordReload(await host.processes.children(main.pid));
    startWorkers();
  }
  expect(await oldWorkers.pressure(main)).toBe(4 / 16);
  for (const worker of first) worker.memoryBytes = 2 ** 28;
  expect(await oldWorkers.pressure(main)).toBe(2);
  for (const { pid } of first) host.kill(pid);
  expect(await oldWorkers.pressure(main)).toBe(3 / 16);
});

test('there is no pressure to go by if the proof sees no workers, or the reload command restarts', async () => {
  const pressure = async () => (await host.finish(services(spec).prepare([]))).pressure;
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
