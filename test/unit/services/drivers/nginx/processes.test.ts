import { beforeEach, expect, test } from 'vitest';
import {
  findTransition,
  isMasterTitle,
  isStopping,
} from '../../../../../src/services/drivers/nginx/processes.ts';
import { parseCommandLine } from '../../../../../src/services/os/linux/process-start.ts';
import { SimulatedHost, type SimulatedProcess } from '../../simulated-host.ts';

let host: SimulatedHost;
let main: SimulatedProcess;
let worker: SimulatedProcess;

beforeEach(() => {
  host = new SimulatedHost();
  main = host.start('nginx', { title: 'nginx: master process nginx' });
  worker = host.start('nginx', { parent: main.pid, title: 'nginx: worker process' });
  host.listen(main, 80);
});

const transition = (hasPidFile: boolean) => findTransition({ state: 'running', main, hasPidFile }, host);

test('nginx is starting until it has a PID file or the title of a master', async () => {
  expect(await transition(false)).toBeUndefined();
  main.title = 'nginx -c /etc/nginx/nginx.conf';
  expect(await transition(false)).toContain('is starting');
  expect(await transition(true)).toBeUndefined();
});

test('nginx is being upgraded until the new binary has written the PID file', async () => {
  host.start('nginx', { parent: main.pid, title: '/usr/sbin/nginx -g daemon on;' });
  expect(await transition(false)).toContain('is being upgraded');
});

test('nginx is stopping if its workers leave and it has closed its sockets', async () => {
  worker.title = 'nginx: worker process is shutting down';
  expect(await isStopping(main, host)).toBe(false);
  main.sockets.clear();
  expect(await isStopping(main, host)).toBe(true);
});

test('the title of Angie 1.13 is that of a master, and ends with its arguments', () => {
  const title = parseCommandLine('angie: master process v1.13.0 #2 [angie -c /etc/angie/angie.conf]\0\0');
  expect([isMasterTitle(title), title.split(' -c ')[1]]).toEqual([true, '/etc/angie/angie.conf']);
});
