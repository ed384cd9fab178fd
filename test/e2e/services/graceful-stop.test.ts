// confetd gets the signal with which an image of nginx or HAProxy is stopped.
import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Child } from '../../support/child.ts';
import {
  Daemon,
  directoryWith,
  eventually,
  spawnConfetd,
  waitForFile,
  withArguments,
  writeFiles,
} from '../../support/daemon.ts';
import { SUPERVISED_STARTED } from '../../support/messages.ts';
import { NIGHTLY } from '../../support/nightly.ts';
import { peer, peers } from '../../support/peers.ts';
import { NPM_CONFETD } from '../../support/programs.ts';
import { Backend, Balancer } from '../fleet/balancers.ts';

const SIGNALS = { nginx: 'SIGQUIT', haproxy: 'SIGUSR1' } as const;
const CLEAN_EXIT = { code: 0, signal: null };

function commandOf({ name, directory }: Balancer): readonly string[] {
  const config = join(directory, 'config');
  return name === 'nginx'
    ? [`${peer(name)}`, '-c', config, '-g', 'daemon off;']
    : [process.env.TEST_HAPROXY ?? `${peer(name)}`, '-W', '-db', '-S', `${directory}/socket`, '-f', config];
}

/** The shell stays, and either signal would kill it. */
const behindScript = (command: readonly string[]) => ['sh', '-c', '"$@"; exit $?', 'sh', ...command];

/** Starts an ephemeral host that supervises `command`. A graceful stop has to outlast its `kill_timeout`. */
function startHost({ directory }: Balancer, url: string, command: readonly string[], name = 'pod'): Child {
  writeFiles(directory, { 'confetd.toml': '[exec]\nkill_timeout = "1ms"\n' });
  const flags = [`--name=${name}`, '--ephemeral', '--confdir=.', '--config-file=confetd.toml'];
  const host = spawnConfetd(['etcdv3', `--node=${url}`, ...flags, '--', ...command], { cwd: directory });
  onTestFinished(async () => {
    await host.end('SIGKILL');
  });
  return host;
}

async function startStore(): Promise<Daemon> {
  const store = await Daemon.start({ args: ['--no-render'] });
  onTestFinished(async () => {
    await store.stop();
  });
  return store;
}

async function supervise(balancer: Balancer, command = commandOf(balancer)) {
  const store = await startStore();
  const backend = await Backend.start();
  await store.confetctl('put', '/web/a', JSON.stringify({ address: backend.address, off: false }));
  const host = startHost(balancer, store.url, command);
  await eventually(() => balancer.get('/'), { what: () => host.output });
  const records = async () => (await store.confetctl('get', '--prefix', '--keys-only', '/_confetd/')).stdout;
  await eventually(async () => expect(await records()).toContain('hosts/pod'));
  // Until confetd has seen its own program, it can't rule out one that another test runs in a container.
  await store.confetctl('wait');
  return { store, backend, host, records };
}

const refusesConnections = (balancer: Balancer) =>
  eventually(() => expect(balancer.get('/')).rejects.toMatchObject({ code: 'ECONNREFUSED' }));

/** Repeats a step until the returned function is called, or the test ends. */
function repeat(step: () => Promise<unknown>): () => Promise<void> {
  let isStopped = false;
  const done = (async () => {
    while (!isStopped) await step();
  })();
  const stop = (): Promise<void> => {
    isStopped = true;
    return done;
  };
  onTestFinished(stop);
  return stop;
}

describe.skipIf(!peers('nginx', 'haproxy'))('the graceful stop signal of a supervised program', () => {
  test.each(Array.from({ length: NIGHTLY ? 20 : 1 }, (_, index) => index + 1))(
    'ends HAProxy under requests and changes, and cuts no request off: round %i',
    async (round) => {
      const balancer = await Balancer.create('haproxy');
      const { directory } = balancer;
      // Another timeout takes a reload.
      appendFileSync(join(directory, 'templates/web.tmpl'), '  timeout queue {{getv "/web/queue/s" "1"}}s\n');
      const { store, backend, host, records } = await supervise(balancer);
      const held = await backend.hold(balancer);
      const earlier = backend.requests;
      const results: string[] = [];
      const stopRequests = repeat(async () => results.push(await balancer.get('/').catch(String)));
      let seconds = 1;
      const change = () => store.confetctl('put', '/web/queue/s', `${++seconds}`);
      const stopChanges = repeat(change);
      // The signal arrives just after a swap, or at another point of a later change.
      await waitForFile(join(directory, 'config'), (text) => !text.includes('timeout queue 1s'));
      for (let count = 1; count < round % 5; count++) await change();
      host.signal('SIGUSR1');
      await eventually(() => expect(results.at(-1)).toContain('ECONNREFUSED'));
      await change();
      await stopRequests();
      backend.release();
      expect([await held.result, await host.exited], host.output).toEqual(['done', CLEAN_EXIT]);
      await stopChanges();
      expect(results.filter((result) => result === 'well')).toHaveLength(backend.requests - earlier);
      const firstRefusal = results.findIndex((result) => result.includes('ECONNREFUSED'));
      // The kernel resets a connection that is still in its queue when the port closes.
      expect(
        results
          .slice(0, firstRefusal)
          .slice(0, -1)
          .filter((result) => result !== 'well'),
      ).toEqual([]);
      expect(results.slice(firstRefusal)).not.toContain('well');
      expect(await records(), host.output).not.toContain('/pod');
      expect(host.output).not.toContain(' ERROR ');
    },
  );

  test.each(['nginx', 'haproxy'] as const)('reaches %s behind a script', async (name) => {
    const balancer = await Balancer.create(name);
    const { backend, host, records } = await supervise(balancer, behindScript(commandOf(balancer)));
    const held = await backend.hold(balancer);
    host.signal(SIGNALS[name]);
    await refusesConnections(balancer);
    host.signal(SIGNALS[name]);
    backend.release();
    expect([await held.result, await host.exited], host.output).toEqual(['done', CLEAN_EXIT]);
    expect(await records(), host.output).not.toContain('/pod');
  });

  test.each(['SIGUSR1', 'SIGTERM'] as const)(
    'ends a turn in a rollout at %s, and passes it on',
    async (signal) => {
      const store = await startStore();
      const server = (address: string) => JSON.stringify({ address, off: true });
      await store.confetctl('put', '/web/a', server('127.0.0.1:2'));
      async function startPod(name: string, healthyFor: string) {
        const balancer = await Balancer.create('haproxy');
        const rollout = `rollout = { name = "web", healthy_for = "${healthyFor}" }\n`;
        appendFileSync(join(balancer.directory, 'conf.d/web.toml'), rollout);
        const host = startHost(balancer, store.url, commandOf(balancer), name);
        await host.printed(SUPERVISED_STARTED);
        await eventually(async () =>
          expect(await store.confetctl('wait', '--strict', `--hosts=${name}`)).toMatchObject({ code: 0 }),
        );
        return { host, config: join(balancer.directory, 'config') };
      }
      const [first, second] = [await startPod('pod1', '1h'), await startPod('pod2', '100ms')];
      const put = store.confetctl('put', '--wait', '/web/b', server('127.0.0.1:3'));
      await waitForFile(first.config, (text) => text.includes('127.0.0.1:3 '));
      await first.host.end(signal);
      expect(await put, first.host.output).toMatchObject({ code: 0 });
      expect(readFileSync(second.config, 'utf8')).toContain('127.0.0.1:3 ');
    },
  );

  test("is repeated for a HAProxy that has lost it during somebody else's reload", async () => {
    const { host } = await supervise(await Balancer.create('haproxy'));
    host.signal('SIGUSR2');
    await host.printed('Reloading HAProxy');
    expect(await host.end('SIGUSR1'), host.output).toEqual(CLEAN_EXIT);
  });

  test('is recognized without a `service`, and a later SIGTERM ends the wait for requests', async () => {
    const balancer = await Balancer.create('haproxy');
    const resource = join(balancer.directory, 'conf.d/web.toml');
    writeFiles(balancer.directory, {
      'conf.d/web.toml': readFileSync(resource, 'utf8').replace(/^(role|service) .*\n/gm, ''),
    });
    const { backend, host, records } = await supervise(balancer);
    const held = await backend.hold(balancer);
    host.signal('SIGUSR1');
    await host.printed('SIGUSR1: stopping');
    await refusesConnections(balancer);
    await host.end('SIGTERM');
    expect(await held.result).not.toBe('done');
    expect(await records(), host.output).not.toContain('/pod');
  });

  test('is not SIGUSR1 for nginx, which only reopens its logs', async () => {
    const balancer = await Balancer.create('nginx');
    appendFileSync(join(balancer.directory, 'templates/web.tmpl'), 'error_log stderr notice;\n');
    const { host } = await supervise(balancer);
    host.signal('SIGUSR1');
    await host.printed('reopening logs');
    expect(await balancer.get('/')).toBe('well');
    expect(host.output).not.toContain('SIGUSR1: stopping');
  });

  test.each([
    ['nginx', 'directly'],
    ['haproxy', 'directly'],
    ['haproxy', 'behind a script'],
  ] as const)('ends a confetd that has yet to start %s %s', async (name, how) => {
    const balancer = await Balancer.create(name);
    const command = how === 'directly' ? commandOf(balancer) : behindScript(commandOf(balancer));
    appendFileSync(join(balancer.directory, 'templates/web.tmpl'), '{{getv "/web/missing/key"}}');
    const host = startHost(balancer, (await startStore()).url, command);
    await host.printed('etcdv3');
    host.signal('SIGUSR1');
    if (name === 'nginx') host.signal('SIGQUIT');
    expect(await host.exited, host.output).toEqual(CLEAN_EXIT);
    expect(host.output).toContain(`${SIGNALS[name]}: stopping`);
    expect(host.output).not.toContain(SUPERVISED_STARTED);
  });
});

test.each([
  ['SIGUSR1', ['--', 'haproxy']],
  ['SIGQUIT', ['--', 'nginx']],
  ['SIGQUIT', []],
])('%s ends a daemon that is still loading, with the arguments %j', async (signal, command) => {
  const cwd = directoryWith({
    'conf.d/.keep': '',
    'hook.cjs': `let isSent = false;
      if (require('node:worker_threads').isMainThread)
        process.on('newListener', (name) => {
          if (name !== 'SIGHUP' || isSent) return;
          isSent = true;
          process.nextTick(() => process.kill(process.pid, '${signal}'));
        });`,
  });
  const daemon = new Child(...withArguments(NPM_CONFETD, ['env', '--confdir=.', ...command]), {
    cwd,
    env: { NODE_OPTIONS: `--require ${join(cwd, 'hook.cjs')}` },
  });
  expect(await daemon.exited, daemon.output).toEqual(CLEAN_EXIT);
  expect(daemon.output).not.toContain(SUPERVISED_STARTED);
});
