import { beforeEach, describe, expect, test, vi } from 'vitest';
import type { Driver } from '../../../../src/services/drivers/driver.ts';
import { recipeDriver } from '../../../../src/services/drivers/recipe/driver.ts';
import type { Service } from '../../../../src/services/service.ts';
import { createServices } from '../../../../src/services/services.ts';
import type { ServiceResult } from '../../../../src/services/types.ts';
import { activate } from '../../../support/activate.ts';
import { CONFIG, webSpec } from '../fake-web-server.ts';
import { filesWith, host, newHost, setSpec, spec, steps, web } from '../service-fixture.ts';
import { type SimulatedProcess, systemError } from '../simulated-host.ts';

const forever = new AbortController().signal;
let service: Service;
let graceMs: number;

/** A service whose listening sockets are observed, like nginx and HAProxy. */
function observedService(more: Partial<Driver> = {}): Service {
  return createServices(host, (_spec, _host, inspector) => {
    const driver = recipeDriver(host, inspector);
    return {
      ...driver,
      listenAddresses: async () => [{ host: undefined, port: 80 }],
      analyze: async (...args) => ({ ...(await driver.analyze(...args)), graceMs }),
      ...more,
    };
  })(spec);
}

async function change(text: string): Promise<ServiceResult & { readonly tookMs: number }> {
  const [files, startMs] = [filesWith(`listen 80\n${text}`), host.clock.monotonicMs()];
  host.texts.set(CONFIG, `listen 80\n${text}`);
  const result = await host.finish(activate(service, { files, purpose: 'change', checkMs: 0 }, forever));
  return { ...result, tookMs: host.clock.monotonicMs() - startMs };
}

function recheck({ notInEffect }: ServiceResult) {
  const files = [...(notInEffect ?? [])].map(([dest, entry]) => ({
    dest,
    before: undefined,
    after: undefined,
    notInEffect: entry,
  }));
  return host.finish(Promise.resolve(service.process?.recheck({ files }, forever)));
}

const problemOf = (result: ServiceResult) => result.notInEffect?.get(CONFIG);

function listener(program: string, address = '0.0.0.0', port = 80, more: Partial<SimulatedProcess> = {}) {
  const process = host.start(program, more);
  host.listen(process, port, { address });
  return process;
}

beforeEach(() => {
  newHost();
  graceMs = 0;
  host.texts.set(CONFIG, 'listen 80');
  web.load('listen 80');
  service = observedService();
});

describe('another process on the address of a service', () => {
  test('keeps the file from being in effect until it has left, and is named but not ended', async () => {
    const master = host.start('web');
    const worker = listener('web', '0.0.0.0', 80, { parent: master.pid });
    const result = await change('new');
    expect(result.status).toBe('active');
    expect(problemOf(result)).toMatchObject({
      cause: 'holder',
      reason: expect.stringContaining(
        `web (process ${worker.pid}, started by process ${master.pid}) also accepts`,
      ),
    });
    expect(host.running.has(worker.pid)).toBe(true);
    expect((await recheck(result))?.get(CONFIG)).toBe(problemOf(result));
    host.kill(master.pid);
    expect((await recheck(result))?.size).toBe(0);
  });

  test('is waited for once, and delays no further change', async () => {
    listener('other');
    expect((await change('one')).tookMs).toBeGreaterThanOrEqual(10_000);
    const next = await change('two');
    expect([next.tookMs < 1_000, problemOf(next)?.cause]).toEqual([true, 'holder']);
  });

  test('does no harm if it leaves during the wait', async () => {
    const { pid } = listener('other');
    host.clock.schedule(4_000, () => host.kill(pid));
    const result = await change('new');
    expect([problemOf(result), result.tookMs < 4_200]).toEqual([undefined, true]);
  });

  test("counts although confetd can't see it", async () => {
    host.hiddenListeners.push({ protocol: 'tcp', address: '0.0.0.0', port: 80, inode: 7 });
    expect(problemOf(await change('new'))?.reason).toContain("a process that confetd can't see");
  });

  test('counts on a single address, whose connections the kernel gives to it', async () => {
    listener('other', '127.0.0.1');
    expect(problemOf(await change('new'))?.cause).toBe('holder');
  });

  test('counts on IPv4 if the service listens on both families with one socket', async () => {
    Object.assign(host.listeners[0] ?? {}, { address: '::', isIpv6Only: false });
    web.load = () => void host.start('web', { parent: web.main?.pid ?? 0, title: 'web: worker' });
    for (const worker of await host.processes.children(web.main?.pid ?? 0)) host.kill(worker.pid);
    listener('other');
    expect(problemOf(await change('new'))?.cause).toBe('holder');
  });

  test('is not systemd, and not on another port, family or protocol', async () => {
    host.systemd = true;
    host.listen(host.running.get(1) as SimulatedProcess, 80);
    listener('other', '0.0.0.0', 81);
    listener('other', '::');
    host.listen(host.start('other'), 80, { protocol: 'udp' });
    expect(problemOf(await change('new'))).toBeUndefined();
  });

  test('is searched for only if the sockets of the service leave one unexplained', async () => {
    listener('other', '0.0.0.0', 81);
    await change('one');
    const all = vi.spyOn(host.processes, 'all');
    await change('two');
    expect(all).not.toHaveBeenCalled();
  });

  test("leaves the proof as it is if the service's processes may not be examined", async () => {
    listener('other');
    host.sockets.heldBy = () => Promise.reject(systemError('EACCES'));
    const result = await change('new');
    expect([result.status, problemOf(result)]).toEqual(['active', undefined]);
    expect(steps(result).at(-1)).toContain("+ proof: its listening sockets can't be observed");
  });
});

describe('an old worker without a title', () => {
  let old: SimulatedProcess;
  beforeEach(() => {
    setSpec({ ...webSpec, healthyForMs: 0, proof: { type: 'exit' } });
    const main = web.main as SimulatedProcess;
    main.sockets.clear();
    old = listener('web', '0.0.0.0', 80, { parent: main.pid });
    main.onSignal = () => void listener('web', '0.0.0.0', 80, { parent: main.pid });
    service = observedService({
      proofStrategy: () => ({
        seesWorkers: true,
        captureBaseline: async () => async () => ({ state: 'active', reason: '' }),
      }),
    });
  });

  test('is waited for as long as the configuration has it accept connections', async () => {
    graceMs = 30_000;
    host.clock.schedule(graceMs, () => old.sockets.clear());
    const result = await change('new');
    expect([problemOf(result), result.tookMs >= graceMs]).toEqual([undefined, true]);
  });

  test('is still known after a restart of confetd, if it outlasts the wait', async () => {
    const result = await change('new');
    expect(problemOf(result)?.reason).toContain(`its old worker process ${old.pid}`);
    service = observedService();
    old.title = 'web: worker';
    expect((await recheck(result))?.size).toBe(1);
    old.sockets.clear();
    expect((await recheck(result))?.size).toBe(0);
  });
});

test('the workers of the master from before an upgrade keep a file from being in effect', async () => {
  const oldMaster = host.start('web');
  const worker = host.start('web', { parent: oldMaster.pid, title: 'web: worker' });
  Object.assign(web.main ?? {}, { parent: oldMaster.pid });
  const result = await change('new');
  expect(problemOf(result)?.reason).toContain(`old master process ${oldMaster.pid}`);
  expect((await host.finish(service.health())).oldMaster?.process).toContain(String(oldMaster.pid));
  worker.title = 'web: worker is shutting down';
  expect((await recheck(result))?.size).toBe(0);
});

test('so do its workers if that master was killed', async () => {
  const main = web.main as SimulatedProcess;
  Object.assign(main, { group: 50 });
  const orphan = host.start('web', { group: 50, title: 'web: worker', sockets: main.sockets });
  host.start('web', { group: 50, title: 'web: worker' });
  expect(problemOf(await change('new'))?.oldWorkers).toEqual([{ pid: orphan.pid, started: orphan.started }]);
});

describe('a service that no file can make exit', () => {
  beforeEach(() => {
    setSpec({ ...webSpec, healthyForMs: 0 });
    service = observedService({ survivesReloads: true });
  });

  test('is started with the new file if it is killed during its reload', async () => {
    host.clock.schedule(20, () => web.crash());
    expect([(await change('new')).status, web.loaded]).toEqual(['active', 'listen 80\nnew']);
  });

  test('has rejected the file if that start fails', async () => {
    expect((await change('deadly')).status).toBe('rejected');
  });
});

describe("a service that can't be found", () => {
  beforeEach(() => web.crash());

  test('is neither stopped nor started while something serves its port', async () => {
    const { pid } = listener('openresty');
    const reason = expect.stringContaining(`openresty (process ${pid}) listens on its port 80`);
    expect(await host.finish(service.health())).toEqual({ status: 'unknown', reason });
    expect(await change('new')).toMatchObject({ status: 'rejected', notified: false, reason });
    expect(host.ran).toEqual([]);
  });

  test('is looked for again, because it may have gone into the background during the search', async () => {
    const all = host.processes.all.bind(host.processes);
    host.processes.all = async () => {
      host.processes.all = all;
      const before = await all();
      web.start();
      return before;
    };
    host.texts.delete('/run/web.pid');
    expect((await host.finish(service.health())).status).toBe('running');
  });

  test('is started although a socket for IPv6 alone has the same port', async () => {
    host.listen(host.start('other'), 80, { address: '::', isIpv6Only: true });
    expect((await change('new')).status).toBe('active');
  });

  test('is started if only its own orphaned workers do', async () => {
    listener('web', '0.0.0.0', 80, { title: 'web: worker' });
    expect((await change('new')).status).toBe('active');
  });
});
