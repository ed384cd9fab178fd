import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { linuxOs } from '../../../src/services/os/linux/operating-system.ts';
import type { Service, Services } from '../../../src/services/service.ts';
import { createServices } from '../../../src/services/services.ts';
import type { ServiceResult, ServiceSpec } from '../../../src/services/types.ts';
import { activate, shownConflicts } from '../../support/activate.ts';
import { claimPort, eventually, scratch } from '../../support/daemon.ts';
import { portUsedBy } from '../../support/messages.ts';
import { peer } from '../../support/peers.ts';

/** Drives the service layer against a real nginx, as the renderer does. */
describe.skipIf(peer('nginx') === undefined)('a proven reload of nginx', () => {
  const program = peer('nginx') ?? 'nginx';
  const forever = new AbortController().signal;
  let directory: string;
  let file: string;
  let port: number;
  let spec: ServiceSpec;
  let services: Services;
  let service: Service;

  beforeEach(async () => {
    directory = scratch();
    file = join(directory, 'nginx.conf');
    port = await claimPort();
    writeFileSync(file, configuration('first'));
    const words = [program, '-p', directory, '-c', file];
    execFileSync(program, words.slice(1), { stdio: 'ignore' });
    spec = {
      name: 'nginx',
      id: directory,
      programs: ['nginx'],
      pidFile: join(directory, 'nginx.pid'),
      unit: undefined,
      logFile: join(directory, 'error.log'),
      reload: { signal: 'SIGHUP' },
      restartFor: [],
      startCmd: words,
      listen: ['^\\s*listen\\s+([^\\s;]+)'],
      proof: { type: 'workers', title: '^nginx: worker process$' },
      probe: { http: `http://127.0.0.1:${port}/`, tcp: undefined, command: undefined, timeoutMs: 5_000 },
      reloadTimeoutMs: 10_000,
      proofTimeoutMs: 3_000,
      healthyForMs: 0,
    };
    services = createServices(linuxOs(new NodeClock()));
    service = services(spec);
    await eventually(() => fetchPage());
  });
  afterEach(() => {
    try {
      process.kill(pid(), 'SIGTERM');
    } catch {
      // nginx isn't running.
    }
  });

  const configuration = (text: string, more = ''): string => `worker_processes 2;
pid ${directory}/nginx.pid;
error_log ${directory}/error.log notice;
events { worker_connections 64; }
http {
  access_log off;
  server {
    listen 127.0.0.1:${port};
    ${more}
    location / { return 200 "${text}"; }
  }
}
`;
  const pid = (): number => Number(readFileSync(join(directory, 'nginx.pid'), 'utf8'));
  const fetchPage = async (): Promise<string> => {
    const response = await fetch(`http://127.0.0.1:${port}/`, { headers: { connection: 'close' } });
    return response.text();
  };

  /** Replaces the file as the renderer does, and rolls it back if nginx rejects it. */
  async function change(text: string): Promise<readonly [ServiceResult, ServiceResult | undefined]> {
    const before = readFileSync(file);
    writeFileSync(file, text);
    const files = [{ dest: file, before, after: Buffer.from(text) }];
    const result = await activate(service, { files, purpose: 'change', checkMs: 20 }, forever);
    if (result.status !== 'rejected') return [result, undefined];
    writeFileSync(file, before);
    const restored = [{ dest: file, before, after: before }];
    return [result, await activate(service, { files: restored, purpose: 'rollback', checkMs: 20 }, forever)];
  }

  test('a valid file is loaded by new workers under the same master', async () => {
    const main = pid();
    const [result] = await change(configuration('second'));
    expect(result).toMatchObject({ status: 'active', notified: true });
    expect(result.reason).toMatch(/^2 new workers after 0\.\d+ s$/);
    expect(result.steps.map(({ type, ok }) => [type, ok])).toEqual([
      ['reload', true],
      ['proof', true],
      ['probe', true],
    ]);
    expect(await fetchPage()).toBe('second');
    expect(pid()).toBe(main);
  });

  test("an alert in the log doesn't count if all workers have started", async () => {
    const alert = `2026/01/01 00:00:00 [alert] ${pid()}#0: no more than 1024 processes can be spawned\n`;
    const timer = setInterval(() => appendFileSync(spec.logFile ?? '', alert), 5);
    const [result] = await change(configuration('second')).finally(() => clearInterval(timer));
    expect([result.status, await fetchPage()]).toEqual(['active', 'second']);
  });

  test('each of several reloads without a pause is proven by its own workers', async () => {
    service = services({ ...spec, probe: undefined });
    for (let version = 0; version < 8; version++) {
      const [result] = await change(configuration(`version ${version}`));
      expect([result.status, await fetchPage()]).toEqual(['active', `version ${version}`]);
    }
  });

  test('workers that are finishing long requests are the pressure', async () => {
    const pressure = async () => (await service.prepare([])).pressure?.level;
    expect(await pressure()).toBe(0);
    const uploads = [];
    for (let version = 0; version < 4; version++) {
      // nginx responds at once, and then waits for the rest of the body.
      const upload = connect(port, '127.0.0.1');
      upload.write('POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 100\r\n\r\n');
      await once(upload, 'data');
      uploads.push(upload);
      await change(configuration(`version ${version}`));
    }
    expect(await pressure()).toBeGreaterThan(0);
    for (const upload of uploads) upload.destroy();
    await eventually(async () => expect(await pressure()).toBe(0));
  });

  test("an invalid file is rejected with nginx's error, and the previous one is loaded again", async () => {
    const [result, restored] = await change(configuration('second', 'nonsense;'));
    expect(result).toMatchObject({ status: 'rejected', reason: 'no new workers within 3 s' });
    expect(result.output).toContain('unknown directive "nonsense"');
    expect(restored).toMatchObject({ status: 'active' });
    expect(await fetchPage()).toBe('first');
  });

  test('a port in use is detected before the swap, and rejected after it', async () => {
    const other = createServer().listen(0, '127.0.0.1');
    await new Promise((resolve) => other.once('listening', resolve));
    const usedPort = (other.address() as { port: number }).port;
    const text = configuration('second', `listen 127.0.0.1:${usedPort};`);
    const files = [{ dest: file, before: readFileSync(file), after: Buffer.from(text) }];
    expect(shownConflicts(await service.prepare(files)).get(file)).toMatch(
      new RegExp(`^${portUsedBy(usedPort, '\\S+')} \\(process ${process.pid}\\)$`),
    );
    const [result, restored] = await change(text);
    expect(result).toMatchObject({ status: 'rejected' });
    expect(result.output).toContain('Address already in use');
    expect(restored).toMatchObject({ status: 'active' });
    expect(await fetchPage()).toBe('first');
    other.close();
    expect(shownConflicts(await service.prepare(files)).get(file)).toBeUndefined();
  });

  test.each([true, false])(
    'a port of IPv6 with ipv6Only = %s is in use only without it',
    async (ipv6Only) => {
      const port = await claimPort();
      const other = createServer().listen({ host: '::', port, ipv6Only });
      onTestFinished(() => void other.close());
      await new Promise((resolve) => other.once('listening', resolve));
      const after = Buffer.from(configuration('second', `listen ${port};`));
      const { conflicts } = await services({ ...spec, driver: 'nginx', config: file }).prepare([
        { dest: file, before: readFileSync(file), after },
      ]);
      expect(conflicts.has(file)).toBe(!ipv6Only);
    },
  );

  test('a missing include is rejected', async () => {
    const [result, restored] = await change(configuration('second', 'include missing.conf;'));
    expect(result).toMatchObject({ status: 'rejected' });
    expect(result.output).toContain('missing.conf" failed (2: No such file or directory)');
    expect(restored).toMatchObject({ status: 'active' });
    expect(await fetchPage()).toBe('first');
  });

  test('after a crash it is started with the new file; after a stop it is left alone', async () => {
    const main = pid();
    // The process group contains the master and all workers.
    process.kill(-main, 'SIGKILL');
    await eventually(() => expect(fetchPage()).rejects.toThrow());
    expect(await service.health()).toMatchObject({ status: 'crashed' });
    const [started] = await change(configuration('second'));
    expect(await service.health()).toMatchObject({ status: 'running' });
    expect(started).toMatchObject({ status: 'active', reason: expect.stringContaining('was started again') });
    expect(await fetchPage()).toBe('second');
    expect(pid()).not.toBe(main);

    process.kill(pid(), 'SIGTERM');
    await eventually(() => expect(existsSync(join(directory, 'nginx.pid'))).toBe(false));
    await eventually(async () => expect(await service.health()).toMatchObject({ status: 'stopped' }));
    const [stopped] = await change(configuration('third'));
    expect(stopped).toMatchObject({ status: 'stopped', notified: false });
    expect(readFileSync(file, 'utf8')).toContain('third');
  });

  test('a hanging reload times out, and the previous file is loaded again', async () => {
    service = services({ ...spec, reload: { command: ['sleep', '1000'] }, reloadTimeoutMs: 200 });
    const before = readFileSync(file);
    const files = [{ dest: file, before, after: before }];
    const result = await activate(service, { files, purpose: 'change', checkMs: 20 }, forever);
    expect(result).toMatchObject({ status: 'rejected', reason: 'sleep 1000: timed out after 200ms' });
    service = services(spec);
    expect(await activate(service, { files, purpose: 'rollback', checkMs: 20 }, forever)).toMatchObject({
      status: 'active',
    });
  });

  test('a start command that runs nginx in the foreground leaves it running', async () => {
    process.kill(-pid(), 'SIGKILL');
    const startCmd = `exec ${program} -p ${directory} -c ${file} -g 'daemon off;'`;
    service = services({ ...spec, startCmd });
    const [result] = await change(configuration('second'));
    expect(result).toMatchObject({ status: 'active' });
    const [again] = await change(configuration('third'));
    expect(again).toMatchObject({ status: 'active' });
    expect(await fetchPage()).toBe('third');
  });
});
