import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { RunningCommand } from '../../support/confetctl.ts';
import { Daemon, eventually, scratch, spawnConfetd, writeFiles } from '../../support/daemon.ts';
import { peers } from '../../support/peers.ts';
import { eachStore } from '../../support/stores.ts';
import { Backend, Balancer } from './balancers.ts';

const server = ({ address }: Backend, off = false): string => JSON.stringify({ address, off });

async function startDaemon(confdir: string): Promise<Daemon> {
  const daemon = await Daemon.start({ cwd: confdir, args: ['--confdir', confdir] });
  onTestFinished(async () => {
    await daemon.stop();
  });
  return daemon;
}

/** A single daemon whose load balancer has one server, `/web/a`. */
async function singleHost(name: Balancer['name'], options = {}) {
  const [balancer, a, b] = [await Balancer.create(name), await Backend.start(), await Backend.start()];
  const daemon = await startDaemon(balancer.directory);
  await daemon.confetctl('put', '--wait', '/web/a', server(a));
  const process = await balancer.start(options);
  const begin = (...args: string[]) => new RunningCommand(['--endpoints', daemon.endpoint, ...args]);
  return { balancer, a, b, daemon, process, begin };
}

describe.skipIf(!peers('nginx', 'haproxy'))('--drain', () => {
  test.each(eachStore())('waits for the requests and the hosts of a fleet on $name', async (kind) => {
    const store = await kind.start();
    onTestFinished(async () => {
      await store.stop();
    });
    const [a, b] = [await Backend.start(), await Backend.start()];
    const balancers = [await Balancer.create('haproxy'), await Balancer.create('nginx')];
    await store.confetctl('put', '/web/a', server(a));
    const hosts = balancers.map(({ name, directory }) => {
      const flags = ['--name', name, '--confdir', directory, '--state-dir', join(directory, 'state')];
      const host = spawnConfetd([...store.backendFlags, ...flags], { cwd: directory });
      onTestFinished(async () => {
        await host.end('SIGKILL');
      });
      return host;
    });
    await eventually(async () => expect((await store.confetctl('wait')).stdout).toMatch(/haproxy.*\nnginx/));
    const requests = [];
    for (const balancer of balancers) {
      await balancer.start();
      requests.push(await a.hold(balancer));
    }
    await store.confetctl('put', '--wait', '/web/b', server(b));

    const drain = new RunningCommand(['--endpoints', store.endpoint, 'del', '--drain', '/web/a']);
    await drain.printedOnStderr('haproxy: haproxy has 1 connection; nginx: nginx has 1 connection');
    // The key is gone, and with it the address.
    const repeated = await store.confetctl('del', '--drain', '/web/a');
    expect(repeated).toMatchObject({ exitCode: 1, stderr: expect.stringContaining('--drain=HOST:PORT') });
    const resume = ['wait', `--drain=${a.address}`];
    const late = await eventually(async () => {
      const run = await store.confetctl(...resume, '--timeout=1s');
      expect(run.stdout).toMatch(/^haproxy +haproxy has 1 connection\nnginx +nginx has 1 connection\n$/);
      return run;
    });
    expect(late).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining('run: confetctl wait --drain='),
    });

    a.release();
    expect(await drain.result).toMatchObject({
      exitCode: 0,
      stdout: expect.stringMatching(/haproxy +drained\nnginx +drained\n$/),
    });
    expect(await Promise.all(requests.map(({ result }) => result))).toEqual(['done', 'done']);

    await hosts[1]?.end('SIGTERM');
    const stopped = await store.confetctl(...resume, '--timeout=1s');
    expect(stopped).toMatchObject({
      exitCode: 1,
      stdout: expect.stringMatching(/nginx +confetd is (stopped|offline)/),
    });
    expect(await store.confetctl(...resume, '--hosts=!nginx')).toMatchObject({ exitCode: 0 });
  });

  test.each([
    ['nginx', {}],
    ['haproxy', {}],
    ['haproxy', { hasSocket: false }],
  ] as const)('takes the weight of a server on a single host with %s %j', async (name, options) => {
    const { balancer, a, b, daemon, begin } = await singleHost(name, options);
    const { result } = await a.hold(balancer);
    await daemon.confetctl('put', '--wait', '/web/b', server(b));
    const unchanged = await daemon.confetctl('put', '--drain', '/web/a', server(a));
    expect(unchanged).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/new requests there, through \w+ web/),
    });

    const drain = begin('put', '--drain', '/web/a', server(a, true));
    await drain.printedOnStderr(`${name} has 1 connection`);
    a.release();
    expect([(await drain.result).exitCode, await result]).toEqual([0, 'done']);
    expect((await daemon.confetctl('get', '--prefix', '/_confetd/hosts/')).stdout).toBe('');
  });

  test('apply drains a listed server that gets the weight 0, but none that still gets requests', async () => {
    const { balancer, a, b, daemon, begin } = await singleHost('haproxy');
    const { result } = await a.hold(balancer);
    await daemon.confetctl('put', '--wait', '/web/b', server(b));
    const drain = begin('apply', '-', '--prefix=/web/', '--prune', '--drain');
    drain.write(JSON.stringify({ '/web/a': server(a, true), '/web/renamed': server(b) }));
    drain.end();
    await drain.printedOnStderr('haproxy has 1 connection');
    a.release();
    const { exitCode, stderr } = await drain.result;
    expect([exitCode, await result]).toEqual([0, 'done']);
    expect(stderr).toContain(`drained ${a.address},`);
    expect(stderr).toContain(`drained nothing for ${b.address}:`);
  });

  test("counts the requests of HAProxy's current worker, also after their server has moved", async () => {
    const { balancer, a, b, daemon, begin } = await singleHost('haproxy');
    for (const value of [server(a, true), server(b)]) {
      await daemon.confetctl('put', '/web/a', server(a));
      await daemon.confetctl('put', '--wait', '/web/b', server(b, true));
      await a.hold(balancer);
      await daemon.confetctl('put', '--wait', '/web/b', server(b));
      const drain = begin('put', '--drain', '/web/a', value);
      await drain.printedOnStderr('haproxy has 1 connection');
      a.release();
      expect(await drain.result).toMatchObject({ exitCode: 0 });
    }
  });

  test('txn, rollback and apply drain the servers that they remove', async () => {
    const { balancer, a, b, daemon, begin } = await singleHost('haproxy');
    await daemon.confetctl('put', '/web/b', server(b));
    await daemon.confetctl('del', '/web/a');
    const { header } = JSON.parse((await daemon.confetctl('get', '-w', 'json', '/web/b')).stdout);
    for (const [input, ...args] of [
      ['\ndel /web/a\n\n\n', 'txn'],
      ['', 'rollback', '/web/', `--revision=${header.revision}`],
      [JSON.stringify({ '/web/b': server(b) }), 'apply', '--prefix=/web', '--prune', '-'],
    ]) {
      await daemon.confetctl('put', '/web/a', server(a));
      await daemon.confetctl('put', '--wait', '/web/b', server(b, true));
      const { result } = await a.hold(balancer);
      await daemon.confetctl('put', '--wait', '/web/b', server(b));
      const drain = begin(...args, '--drain');
      drain.write(input ?? '');
      drain.end();
      await drain.printedOnStderr(`draining ${a.address}: waiting for`);
      a.release();
      expect([await drain.result, await result]).toMatchObject([{ exitCode: 0 }, 'done']);
    }
  });

  test("fails at once for HAProxy's only server, and leaves its request running", async () => {
    const { balancer, a, daemon } = await singleHost('haproxy');
    const { result } = await a.hold(balancer);
    expect(await daemon.confetctl('del', '--drain', '/web/a')).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/no server is up in backend web.*confetctl rollback.*don't stop/s),
    });
    a.release();
    expect(await result).toBe('done');
  });

  test('notices an unread key among more keys than one request can list', async () => {
    const { a, b, begin } = await singleHost('nginx');
    const idle = Array.from({ length: 1_001 }, (_, at) => [`/web/idle${at}`, server(b, true)]);
    const drain = begin('apply', '--prefix=/web', '--batches', '--check=false', '--drain', '--strict', '-');
    const keys = { '/web/a': server(a, true), '/web/b': server(b), '/web/c/typo': '1' };
    drain.write(JSON.stringify({ ...keys, ...Object.fromEntries(idle) }));
    drain.end();
    expect(await drain.result).toMatchObject({
      exitCode: 1,
      stderr: expect.stringMatching(/reads "\/web\/c\/typo"\n.*a key is read by no file or hook/s),
    });
  });

  test('ends when the load balancer dies', async () => {
    const { balancer, a, b, daemon, process, begin } = await singleHost('nginx');
    await a.hold(balancer);
    await daemon.confetctl('put', '/web/b', server(b));
    const drain = begin('del', '--drain', '/web/a');
    await drain.printedOnStderr('nginx has 1 connection');
    await process.end('SIGTERM');
    expect(await drain.result).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('drained') });
  });

  test('register stops its server only after the last request', async () => {
    const { balancer, a, b, daemon, begin } = await singleHost('nginx');
    const register = begin('register', '/web/b', server(b), '--', 'sleep', '3600');
    await register.printedOnStderr('registered');
    await daemon.confetctl('del', '--drain', '/web/a');
    const { result } = await b.hold(balancer);
    await daemon.confetctl('put', '--wait', '/web/a', server(a));
    register.signal('SIGTERM');
    await register.printedOnStderr('nginx has 1 connection');
    b.release();
    expect(await register.result).toMatchObject({
      exitCode: 0,
      stderr: expect.stringMatching(/\/web\/b: drained\n$/),
    });
    expect(await result).toBe('done');
  });

  test('register also drains a server whose probe has removed its key', async () => {
    const { balancer, a, b, daemon, begin } = await singleHost('nginx');
    const probe = [`--probe-command=test ! -e ${join(balancer.directory, 'ill')}`, '--probe-interval=100ms'];
    const register = begin('register', ...probe, '/web/b', server(b), '--', 'sleep', '3600');
    await register.printedOnStderr(': registered');
    await daemon.confetctl('del', '--drain', '/web/a');
    const { result } = await b.hold(balancer);
    await daemon.confetctl('put', '--wait', '/web/a', server(a));
    writeFiles(balancer.directory, { ill: '' });
    await register.printedOnStderr('removed because its probe fails');
    register.signal('SIGTERM');
    await register.printedOnStderr('nginx has 1 connection');
    b.release();
    expect([(await register.result).exitCode, await result]).toEqual([0, 'done']);
  });

  test('register warns at its timeout, and stops its server', async () => {
    const { balancer, a, b, daemon, begin } = await singleHost('nginx');
    const flags = ['--drain-timeout=1s', '--stop-delay=0s'];
    const register = begin('register', ...flags, '/web/b', server(b), '--', 'sleep', '3600');
    await register.printedOnStderr('registered');
    await daemon.confetctl('del', '--drain', '/web/a');
    await b.hold(balancer);
    await daemon.confetctl('put', '--wait', '/web/a', server(a));
    register.signal('SIGTERM');
    expect(await register.result).toMatchObject({
      exitCode: 0,
      stderr: expect.stringContaining('warning: not drained, so requests may fail'),
    });
  });
});

test("what can't be drained or observed is a failure, and a warning for register", async () => {
  const directory = scratch();
  writeFiles(directory, {
    'conf.d/web.toml':
      '[template]\nsrc = "web.tmpl"\ndest = "web.conf"\nkeys = ["/web"]\nreload_cmd = "true"\n',
    'templates/web.tmpl': '{{range gets "/web/*"}}{{.Value}} {{end}}',
  });
  const daemon = await startDaemon(directory);
  const fails = async (code: number, message: string, ...args: string[]) => {
    const run = await daemon.confetctl(...args);
    const output = (run.stdout + run.stderr).replace(/\s+/g, ' ');
    expect([run.code, output]).toEqual([code, expect.stringContaining(message)]);
  };
  await daemon.confetctl('put', '/web/a', '127.0.0.1:1');
  await daemon.confetctl('put', '/web/b', 'blue');

  await fails(1, 'nothing was stored: the previous value of "/web/b"', 'del', '--drain', '/web/b');
  await fails(128, 'add --range', 'del', '/web/a', '--drain', '127.0.0.1:1');
  await fails(128, 'names no address', 'del', '--drain=', '/web/b');
  await fails(128, "isn't a TCP address", 'del', '--drain=/run/web.sock', '/web/b');
  expect((await daemon.confetctl('get', '--print-value-only', '/web/b')).stdout).toBe('blue\n');

  await fails(1, 'web.conf has neither nginx nor haproxy', 'del', '--drain', '--prefix', '/web/a');
  await fails(1, "can't be observed", 'wait', '--drain=127.0.0.1:1');
  const asJson = await daemon.confetctl('wait', '--drain=127.0.0.1:1', '-w', 'json');
  expect(asJson.stderr).toMatch(/Error: .*web\.conf has neither nginx nor haproxy/);
  await daemon.confetctl('put', '/other', '127.0.0.1:1');
  await fails(1, 'no host has a file with service', 'del', '--drain', '/other');

  const args = ['--endpoints', daemon.endpoint, 'register', '/web/c', '127.0.0.1:1', '--stop-delay=0s'];
  const register = new RunningCommand(args);
  await register.printedOnStderr('registered');
  register.signal('SIGTERM');
  expect(await register.result).toMatchObject({
    exitCode: 0,
    stderr: expect.stringMatching(/warning: not drained.*can't be observed/),
  });
});
