// What a drain reports on a busy host, about a load balancer that confetd can't find, and about a doubtful address.
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Backend, Balancer } from '../../../e2e/fleet/balancers.ts';
import { confetctl, RunningCommand } from '../../../support/confetctl.ts';
import { Daemon, type DaemonOptions, eventually, spawnConfetd, writeFiles } from '../../../support/daemon.ts';
import { DRAIN_UNVERIFIED } from '../../../support/messages.ts';
import { peers } from '../../../support/peers.ts';
import { CONFETD } from '../../../support/programs.ts';
import { eachStore } from '../../../support/stores.ts';
import { expectFasterThan } from '../../../support/timing.ts';

const isRoot = process.getuid?.() === 0;
const server = (address: string, off = false): string => JSON.stringify({ address, off });

function edit(balancer: Balancer, name: string, change: (text: string) => string): void {
  const path = join(balancer.directory, name);
  writeFileSync(path, change(readFileSync(path, 'utf8')));
}

/** A daemon whose files have the server `/web/a`. The load balancer isn't started yet. */
async function hostOf(balancer: Balancer, address: string, options: DaemonOptions = {}) {
  const { directory } = balancer;
  const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory], ...options });
  onTestFinished(async () => {
    await daemon.stop();
  });
  const run = (...args: string[]) => confetctl(['--endpoints', daemon.endpoint, ...args]);
  const begin = (...args: string[]) => new RunningCommand(['--endpoints', daemon.endpoint, ...args]);
  await run('put', '--wait', '/web/a', server(address));
  return { daemon, run, begin };
}

describe.skipIf(!peers('nginx', 'haproxy'))('a drain on a busy host', () => {
  /** Each change takes longer than the time between two, so the host is never idle. */
  async function busyBalancer(name: Balancer['name'], method: 'reload' | 'update'): Promise<Balancer> {
    const balancer = await Balancer.create(name);
    const port = '{{getv "/other" "1"}}';
    const other = `backend other\n  server o 127.0.0.2:${port} ${method === 'reload' ? `maxconn ${port}` : ''}\n`;
    edit(balancer, 'templates/web.tmpl', (text) =>
      name === 'nginx'
        ? text.replace('http {', `http { upstream other { server 127.0.0.2:${port}; }`)
        : text + other,
    );
    edit(balancer, 'conf.d/web.toml', (text) =>
      text.replace('keys = ["/web"]', 'keys = ["/web", "/other"]\nverify_cmd = "sleep 0.15"'),
    );
    return balancer;
  }

  function keepChanging(endpoint: string): void {
    let port = 1;
    const body = () => JSON.stringify({ key: btoa('/other'), value: btoa(`${++port}`) });
    const put = () => fetch(`http://${endpoint}/v3/kv/put`, { method: 'POST', body: body() });
    const timer = setInterval(() => void put().then((response) => response.text(), String), 100);
    onTestFinished(() => clearInterval(timer));
  }

  async function expectEnd(drain: RunningCommand, backend: Backend): Promise<void> {
    const startMs = performance.now();
    backend.release();
    expect(await drain.result).toMatchObject({ exitCode: 0, stderr: expect.not.stringContaining('warning') });
    expectFasterThan(2_000, performance.now() - startMs);
  }

  test.each([
    ['nginx', 'reload'],
    ['haproxy', 'update'],
    ['haproxy', 'reload'],
  ] as const)('ends while %s gets one %s for each of ten changes a second', async (name, method) => {
    const [balancer, a, b] = [await busyBalancer(name, method), await Backend.start(), await Backend.start()];
    const { daemon, run, begin } = await hostOf(balancer, a.address);
    await balancer.start();
    const { result } = await a.hold(balancer);
    await run('put', '--wait', '/web/b', server(b.address));
    keepChanging(daemon.endpoint);

    const listed = await run('wait', `--drain=${b.address}`);
    expect(listed).toMatchObject({
      exitCode: 1,
      stdout: expect.stringContaining('still sends new requests'),
    });
    const drains = [begin('del', '--drain', '/web/a')];
    await drains[0]?.printedOnStderr(`${name} has 1 connection`);
    drains.push(begin('wait', `--drain=${a.address}`));
    await drains[1]?.printedOnStderr(`${name} has 1 connection`);
    await Promise.all(drains.map((drain) => expectEnd(drain, a)));
    expect(await result).toBe('done');
  });

  test('fails if the server is added again meanwhile', async () => {
    const [balancer, a] = [await busyBalancer('nginx', 'reload'), await Backend.start()];
    const { daemon, run, begin } = await hostOf(balancer, a.address);
    await balancer.start();
    await a.hold(balancer);
    keepChanging(daemon.endpoint);
    const drain = begin('del', '--drain', '/web/a');
    await drain.printedOnStderr('nginx has 1 connection');
    await run('put', '/web/again', server(a.address));
    expect(await drain.result).toMatchObject({ exitCode: 1, stdout: expect.stringContaining('still sends') });
  });

  test.each(eachStore())('of register ends in a fleet on $name', async (kind) => {
    const store = await kind.start();
    onTestFinished(async () => {
      await store.stop();
    });
    const [a, b] = [await Backend.start(), await Backend.start()];
    const balancers = [await busyBalancer('haproxy', 'reload'), await busyBalancer('nginx', 'reload')];
    const register = new RunningCommand([
      '--endpoints',
      store.endpoint,
      'register',
      '/web/a',
      server(a.address),
    ]);
    await register.printedOnStderr('registered');
    for (const { name, directory } of balancers) {
      const flags = ['--name', name, '--confdir', directory, '--state-dir', join(directory, 'state')];
      const host = spawnConfetd([...store.backendFlags, ...flags], { cwd: directory });
      onTestFinished(async () => {
        await host.end('SIGKILL');
      });
    }
    await eventually(async () => expect((await store.confetctl('wait')).stdout).toMatch(/haproxy.*\nnginx/));
    for (const balancer of balancers) {
      await balancer.start();
      await a.hold(balancer);
    }
    await store.confetctl('put', '--wait', '/web/b', server(b.address));
    keepChanging(store.endpoint);
    register.signal('SIGTERM');
    await register.printedOnStderr('haproxy: haproxy has 1 connection; nginx: nginx has 1 connection');
    await expectEnd(register, a);
  });
});

describe.skipIf(!peers('nginx') || !isRoot)("a load balancer that confetd can't find", () => {
  test("isn't drained, whether or not it has a connection", async () => {
    const [balancer, a] = [await Balancer.create('nginx'), await Backend.start()];
    edit(balancer, 'conf.d/web.toml', (text) => text.replace('/pid"', '/not-shared"'));
    const { run } = await hostOf(balancer, a.address);
    await balancer.start({ wrapper: ['unshare', '--pid', '--fork', '--mount-proc', '--kill-child'] });
    await a.hold(balancer);
    // Nothing has a connection to the second address.
    for (const address of [a.address, '127.0.0.2:1'])
      expect(await run('wait', `--drain=${address}`)).toMatchObject({ exitCode: 1 });
    expect(await run('del', '--drain', '/web/a')).toMatchObject({ exitCode: 1 });
  });

  test('is drained if it is stopped, although another client has a connection to the server', async () => {
    const [balancer, a] = [await Balancer.create('nginx'), await Backend.start()];
    const { run } = await hostOf(balancer, a.address);
    const nginx = await balancer.start();
    await run('put', '--wait', '/web/b', server('127.0.0.2:1', true));
    await nginx.end('SIGTERM');
    const checker = connect(Number(a.address.split(':')[1]), '127.0.0.1');
    onTestFinished(() => void checker.destroy());
    await once(checker, 'connect');
    // If another test's worker has outlived its master, confetd examines it too, and then gives no reason.
    expect(await run('del', '--drain', '/web/a')).toMatchObject({
      exitCode: 0,
      stdout: expect.stringMatching(/drained(: nginx isn't running)?$/m),
    });
  });
});

describe.skipIf(!peers('nginx', 'haproxy'))('zero connections', () => {
  const byName = ({ address }: Backend): string => address.replace('127.0.0.1', 'localhost');

  test.skipIf(!isRoot)('are counted for the address that HAProxy had for a host name', async () => {
    const [balancer, a, b] = [await Balancer.create('haproxy'), await Backend.start(), await Backend.start()];
    // For confetd, the name already points to the successor.
    writeFiles(balancer.directory, { hosts: '127.0.0.2 localhost\n' });
    const script = 'mount --bind hosts /etc/hosts && exec "$@"';
    const program = ['unshare', '--mount', 'sh', '-c', script, 'sh', ...CONFETD] as const;
    edit(balancer, 'templates/web.tmpl', (text) => text.replace('{{$server.address}}', 'ipv4@$&'));
    const { run, begin } = await hostOf(balancer, byName(a), { program });
    await balancer.start();
    const { result } = await a.hold(balancer);
    await run('put', '--wait', '/web/successor', server(a.address.replace('127.0.0.1', '127.0.0.2')));
    await run('put', '--wait', '/web/b', server(byName(b)));

    const drain = begin('del', '--drain', '--strict', '/web/a');
    await drain.printedOnStderr('haproxy has 1 connection');
    // Only the old worker still knows the name.
    const again = begin('wait', '--strict', `--drain=${byName(a)}`);
    await again.printedOnStderr('haproxy has 1 connection');
    a.release();
    expect([await drain.result, await again.result, await result]).toMatchObject([
      { exitCode: 0 },
      { exitCode: 0 },
      'done',
    ]);

    // The worker that had this idle server exits at the reload.
    await run('put', '--wait', '/web/successor', server(b.address.replace('127.0.0.1', '127.0.0.2')));
    expect(await run('del', '--drain', '--strict', '/web/b')).toMatchObject({
      exitCode: 0,
      stderr: expect.not.stringContaining('warning'),
    });
  });

  test.each([
    ['nginx', {}],
    ['haproxy', { hasSocket: false }],
  ] as const)('leave a host name unverified on %s %j', async (name, options) => {
    const [balancer, a] = [await Balancer.create(name), await Backend.start()];
    const { run } = await hostOf(balancer, a.address);
    await balancer.start(options);
    const stderr = expect.stringMatching(
      /warning: the drain of localhost:1 is unverified, .* can't say which/,
    );
    for (const [exitCode, ...flags] of [[0], [1, '--strict']] as const) {
      await run('put', '--wait', '/web/b', server('localhost:1'));
      expect(await run('del', '--drain', ...flags, '/web/b')).toMatchObject({ exitCode, stderr });
    }
  });

  test.each(['nginx', 'haproxy'] as const)(
    "prove nothing about an address that %s hasn't had",
    async (name) => {
      const [balancer, a] = [await Balancer.create(name), await Backend.start()];
      const { run } = await hostOf(balancer, a.address);
      await balancer.start();
      const drain = (address: string, ...flags: string[]) =>
        run('put', '--wait', '/web/b', server('127.0.0.2:1')).then(() =>
          run('del', `--drain=${address}`, ...flags, '/web/b'),
        );
      const stderr = expect.stringContaining(`warning: the drain of 127.0.0.2:2 ${DRAIN_UNVERIFIED}`);
      expect(await drain('127.0.0.2:1', '--strict')).toMatchObject({ exitCode: 0, stderr: '' });
      expect(await drain('127.0.0.2:1,127.0.0.2:2')).toMatchObject({ exitCode: 0, stderr });
      expect(await drain('127.0.0.2:2', '--strict')).toMatchObject({ exitCode: 1, stderr });
      expect(await run('wait', '--strict', '--drain=127.0.0.2:2')).toMatchObject({ exitCode: 0 });
    },
  );

  test.each(['nginx', 'haproxy'] as const)('are counted where %s reaches 0.0.0.0', async (name) => {
    const [balancer, a] = [await Balancer.create(name), await Backend.start()];
    const { run, begin } = await hostOf(balancer, a.address.replace('127.0.0.1', '0.0.0.0'));
    await balancer.start();
    const { result } = await a.hold(balancer);
    await run('put', '--wait', '/web/b', server('127.0.0.1:1'));
    const drain = begin('del', '--drain', '/web/a');
    await drain.printedOnStderr(`${name} has 1 connection`);
    a.release();
    expect([await drain.result, await result]).toMatchObject([{ exitCode: 0 }, 'done']);
  });

  test('are awaited by register although the server is listed elsewhere too', async () => {
    const [balancer, a] = [await Balancer.create('haproxy'), await Backend.start()];
    const { begin } = await hostOf(balancer, a.address);
    await balancer.start();
    const register = begin('register', '--stop-delay=0s', '/web/b', server(a.address));
    await register.printedOnStderr('registered');
    await a.hold(balancer);
    register.signal('SIGTERM');
    await register.printedOnStderr('through backend web; waiting for its open connections');
    await register.printedOnStderr('1 connection still open');
    expect(register.stderr).not.toContain('not drained');
    a.release();
    expect((await register.result).stderr).toMatch(/warning: not drained.*still sends new requests/);
  });
});

test.skipIf(!peers('haproxy'))(
  'a warning precedes the reload at which HAProxy closes a connection',
  async () => {
    const [balancer, a] = [await Balancer.create('haproxy'), await Backend.start()];
    const global = 'global\n  mworker-max-reloads 3\n  maxconn 10{{getv "/web/reload/number" "0"}}\n';
    edit(balancer, 'templates/web.tmpl', (text) => global + text);
    const { run } = await hostOf(balancer, a.address);
    await balancer.start();
    const { result } = await a.hold(balancer);
    const reload = async (number: number) =>
      (await run('put', '--wait', '/web/reload/number', `${number}`)).stderr;
    expect(await reload(1)).toBe('');
    expect(await reload(2)).toContain('2 more reloads close them');
    expect(await reload(3)).toContain('the next reload closes them');
    expect(await Promise.race([result, Promise.resolve('open')])).toBe('open');
    expect(await reload(4)).toContain('this reload closes them');
    expect(await result).toContain('Error');
  },
);
