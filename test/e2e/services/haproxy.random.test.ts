import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { CommandSocket, processList } from '../../../src/services/drivers/haproxy/runtime/command-socket.ts';
import { linuxOs } from '../../../src/services/os/linux/operating-system.ts';
import type { Service } from '../../../src/services/service.ts';
import { createServices } from '../../../src/services/services.ts';
import type { ServiceResult, ServiceSpec } from '../../../src/services/types.ts';
import { Prng } from '../../../src/store/raft/prng.ts';
import { activate, shownConflicts } from '../../support/activate.ts';
import { Child } from '../../support/child.ts';
import { claimPort, Daemon, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { portUsedBy, SOCKET_IN_USE, UPDATE_FAILED } from '../../support/messages.ts';
import { NIGHTLY, SEED } from '../../support/nightly.ts';
import { peer } from '../../support/peers.ts';
import { Load } from './load.ts';

/** Drives the service layer against a real HAProxy, as the renderer does. */
describe.skipIf(peer('haproxy') === undefined)('a running HAProxy', () => {
  const program = peer('haproxy') ?? 'haproxy';
  const forever = new AbortController().signal;
  let upstreams: Child;
  const ports: number[] = [];
  let directory: string;
  let file: string;
  let port: number;
  let haproxy: Child;
  let service: Service;

  // The upstreams are HAProxy too, because Node.js servers would compete with the load generator for CPU.
  beforeAll(async () => {
    for (let at = 0; at < 4; at++) ports.push(await claimPort());
    const frontends = ports.map(
      (at, index) => `
frontend u${index}
    bind 127.0.0.1:${at}
    http-request return status 200 content-type text/plain string ${index}`,
    );
    const path = join(scratch(), 'upstreams.cfg');
    writeFileSync(path, `defaults\n    mode http\n    timeout client 30s${frontends.join('')}\n`);
    upstreams = new Child(program, ['-f', path]);
    await eventually(() => fetch(`http://127.0.0.1:${ports[3]}/`), { what: () => upstreams.output });
  });
  afterAll(() => upstreams?.end('SIGTERM'));
  beforeEach(async () => {
    directory = scratch();
    file = join(directory, 'haproxy.cfg');
    port = await claimPort();
    writeFileSync(file, configuration(['a', 0]));
  });
  afterEach(() => haproxy.end('SIGTERM'));

  type ServerLine = readonly [name: string, upstream: number, options?: string];

  const configuration = (...servers: readonly ServerLine[]): string => `global
    maxconn 2000
defaults
    mode http
    timeout connect 5s
    timeout client 30s
    timeout server 30s
    default-server check inter 500ms
frontend f
    bind 127.0.0.1:${port}
    default_backend web
backend web
    balance roundrobin
${servers.map(([name, at, options = '']) => `    server ${name} 127.0.0.1:${ports[at]} ${options}\n`).join('')}`;

  /** Starts HAProxy with the current file. */
  async function start(...words: readonly string[]): Promise<void> {
    haproxy = new Child(program, [...words, '-f', file, '-p', join(directory, 'haproxy.pid')], {
      cwd: directory,
    });
    const spec: ServiceSpec = {
      name: 'haproxy',
      id: directory,
      programs: ['haproxy'],
      pidFile: join(directory, 'haproxy.pid'),
      unit: undefined,
      logFile: undefined,
      reload: { signal: 'SIGUSR2' },
      startCmd: undefined,
      restartFor: [],
      listen: [],
      proof: { type: 'haproxy', socket: join(directory, 'none.sock') },
      probe: { http: `http://127.0.0.1:${port}/`, tcp: undefined, command: undefined, timeoutMs: 5_000 },
      reloadTimeoutMs: 10_000,
      proofTimeoutMs: 5_000,
      healthyForMs: 500,
    };
    service = createServices(linuxOs(new NodeClock()))(spec);
    await eventually(() => fetchPage(), { what: () => haproxy.output });
  }
  const startWithMaster = (): Promise<void> => start('-W', '-S', 'unix@master.sock');

  const fetchPage = async (): Promise<string> => {
    const response = await fetch(`http://127.0.0.1:${port}/`, { headers: { connection: 'close' } });
    return response.text();
  };

  /** Replaces the file as the renderer does, and rolls it back if HAProxy rejects it. */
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

  const stepNames = ({ steps }: ServiceResult): readonly string[] =>
    steps.map(({ type, ok }) => (ok ? type : `${type} failed`));

  test('a valid file is loaded by a new worker', async () => {
    await startWithMaster();
    const [result] = await change(`${configuration(['a', 1])}    retries 2\n`);
    expect(result).toMatchObject({ status: 'active', notified: true });
    expect(result.reason).toMatch(/^a new worker process after \d\.\d+ s$/);
    expect(stepNames(result)).toEqual(['update failed', 'reload', 'proof', 'probe', 'health']);
    expect(await fetchPage()).toBe('1');
  });

  test('each change in a rapid series gets the correct result', async () => {
    await startWithMaster();
    let good = 0;
    for (let round = 1; round <= 9; round++) {
      const at = round % ports.length;
      const isGood = round % 3 !== 0;
      const [result] = await change(
        `${configuration(['a', at])}    ${isGood ? 'retries' : 'nonsense'} ${round}\n`,
      );
      if (isGood) good = at;
      expect(result).toMatchObject({ status: isGood ? 'active' : 'rejected' });
      expect(await fetchPage()).toBe(`${good}`);
    }
  });

  test('a port or socket in use is detected before it can make HAProxy refuse connections', async () => {
    await startWithMaster();
    const other = createServer().listen(0, '127.0.0.1');
    const socket = join(directory, 'other.sock');
    const another = createServer().listen(socket);
    await Promise.all([once(other, 'listening'), once(another, 'listening')]);
    const usedPort = (other.address() as { port: number }).port;
    const findConflictFor = async (bind: string): Promise<string | undefined> => {
      const after = Buffer.from(configuration(['a', 1]).replace('    bind', `    bind ${bind}\n    bind`));
      return shownConflicts(await service.prepare([{ dest: file, before: readFileSync(file), after }])).get(
        file,
      );
    };
    const mine = `\\S+ \\(process ${process.pid}\\)`;
    expect(await findConflictFor(`127.0.0.1:${usedPort}`)).toMatch(
      new RegExp(`^${portUsedBy(usedPort, mine)}$`),
    );
    expect(await findConflictFor(`127.0.0.1:${usedPort - 1}-${usedPort}`)).toMatch(
      new RegExp(`^port ${usedPort} is in use`),
    );
    expect(await findConflictFor(socket)).toBe(
      `${SOCKET_IN_USE} ${socket}, and HAProxy would take its place`,
    );
    expect(await findConflictFor(`${directory}/new.sock`)).toBeUndefined();
    other.close();
    another.close();
  });

  test('without a master socket, the worker process is the proof', async () => {
    await start('-W');
    // The result of a health check couldn't be read without a socket.
    const [good] = await change(`${configuration(['a', 1, 'no-check'])}    retries 2\n`);
    expect(good).toMatchObject({ status: 'active' });
    const [bad, restored] = await change(`${configuration(['a', 2])}    nonsense\n`);
    expect(bad).toMatchObject({ status: 'rejected', mayHeal: true });
    expect(bad.reason).toMatch(/^no new worker process within 5 s .*-S \/run\/haproxy-master.sock/);
    expect(bad.output).not.toContain('-S /run/haproxy-master.sock');
    expect(restored).toMatchObject({ status: 'active' });
    expect(await fetchPage()).toBe('1');
  });

  test("without a master process, HAProxy can't reload, and the error explains how to fix that", async () => {
    await start();
    // HAProxy writes its PID file only in daemon mode.
    writeFileSync(join(directory, 'haproxy.pid'), `${haproxy.pid}`);
    const [result] = await change(configuration(['a', 1]));
    expect(result).toMatchObject({ status: 'rejected' });
    expect(result.reason).toContain('haproxy -W -S');
    expect(await fetchPage()).toBe('0');
  });

  test('a removed server keeps its connections, also with on-marked-down shutdown-sessions', async () => {
    const tcp = (...servers: readonly ServerLine[]): string =>
      configuration(...servers).replace('mode http', 'mode tcp');
    const ends = 'on-marked-down shutdown-sessions';
    writeFileSync(file, tcp(['a', 0, ends]));
    await startWithMaster();
    const connection = connect(port, '127.0.0.1');
    const request = async (): Promise<string> => {
      connection.write('GET / HTTP/1.1\r\nhost: a\r\n\r\n');
      return `${(await once(connection, 'data'))[0]}`;
    };
    expect(await request()).toMatch(/\n0$/);
    const [result] = await change(tcp(['b', 1, ends]));
    expect(stepNames(result)).toEqual(['update', 'probe', 'health']);
    expect(await fetchPage()).toBe('1');
    expect(await request()).toMatch(/\n0$/);
    connection.destroy();
  });

  /** Starts a daemon that renders the key /file to HAProxy's file. */
  async function startDaemon(socket: string) {
    const home = scratch();
    writeFiles(home, {
      'templates/haproxy.hbs': '{{{getv "/file"}}}',
      'conf.d/haproxy.toml': `[template]
src = "haproxy.hbs"
dest = "${file}"
keys = ["/file"]
service = { name = "haproxy", config = "${file}", pid_file = "${directory}/haproxy.pid", socket = "${socket}" }
`,
    });
    const daemon = await Daemon.start({ cwd: home, args: ['--confdir', home] });
    const put = async (text: string): Promise<string> => {
      const { code, stdout, stderr } = await daemon.confetctl('put', '--wait', '/file', text);
      expect([code, stderr], daemon.process.output).toEqual([0, '']);
      return stdout;
    };
    return { daemon, put };
  }

  test('an update that is refused or cut off halfway ends with a reload, also if confetd is killed', async () => {
    const admin = join(directory, 'admin.sock');
    const limited = join(directory, 'limited.sock');
    const withSockets = (...servers: readonly ServerLine[]): string =>
      configuration(...servers).replace(
        'global',
        `global\n    stats socket ${admin} level admin\n    stats socket ${limited} level operator`,
      );
    writeFileSync(file, withSockets(['a', 0]));
    await start('-W');
    let target = admin;
    /** Runs in place of the command that removes a server, when the new one is already in service. */
    let interrupt: (() => unknown) | undefined;
    const relay = createServer({ allowHalfOpen: true }, (client) => {
      client.on('error', () => {});
      client.once('data', (command) => {
        if (interrupt === undefined || !command.includes('state maint'))
          return void connect(target)
            .on('error', () => client.end())
            .end(command)
            .pipe(client);
        void Promise.resolve(interrupt()).then(() => client.end());
        interrupt = undefined;
      });
    }).listen(join(directory, 'relay.sock'));
    onTestFinished(() => void relay.close());
    const { daemon, put } = await startDaemon(join(directory, 'relay.sock'));
    const why = async (): Promise<string> =>
      (await daemon.confetctl('why', '--local', '--reveal', file)).stdout;
    const socket = new CommandSocket(admin, 'worker', linuxOs(new NodeClock()).sockets, new NodeClock());
    const servers = async (): Promise<readonly string[]> => [
      ...(await socket.servers('web', forever)).keys(),
    ];
    await put(withSockets(['first', 0]));

    interrupt = () => {};
    expect(await put(withSockets(['b', 1]))).toMatch(/ms {2}reloaded\n$/);
    expect(await why()).toContain(`${UPDATE_FAILED}: it has a server web/first`);
    expect([await servers(), await fetchPage()]).toEqual([['b'], '1']);

    target = limited;
    await put(withSockets(['c', 2]));
    expect(await why()).toContain('Permission denied (its socket needs "level admin")');
    expect([await servers(), await fetchPage()]).toEqual([['c'], '2']);

    target = admin;
    interrupt = () => daemon.kill();
    await daemon.confetctl('put', '/file', withSockets(['d', 3]));
    await daemon.process.exited;
    expect(await servers()).toEqual(['c', 'd']);
    await daemon.restart();
    await eventually(async () => expect(await why()).toContain('up to date'));
    expect([await servers(), await fetchPage()]).toEqual([['d'], '3']);
    expect(await why()).toContain("an earlier change wasn't completed");
    await daemon.stop();
  });

  test('servers change under load without a reload and without a failed request', async () => {
    await startWithMaster();
    const path = join(directory, 'master.sock');
    const { daemon, put: putFile } = await startDaemon(path);
    const put = (...servers: readonly ServerLine[]): Promise<string> => putFile(configuration(...servers));
    const { sockets } = linuxOs(new NodeClock());
    const workers = async (): Promise<unknown> => (await processList(path, sockets, forever))?.workers;
    // confetd can't diff the first file, because it doesn't know yet which configuration HAProxy is running.
    await put(['always', 0]);
    const before = await workers();

    const changes = NIGHTLY ? 100 : 10;
    const prng = new Prng(SEED);
    const load = new Load(port, 500);
    const start = performance.now();
    let previous: readonly string[] = [];
    for (let round = 0; round < changes; round++) {
      const names = ['a', 'b', 'c', 'd', 'e'].filter(() => prng.chance(0.5));
      // At least one server has to be there for the requests. Addresses stay, because HAProxy 2.6 needs a reload for them.
      await put(
        ['always', 0, `weight ${round + 2}`],
        ...names.map((name): ServerLine => {
          // Adding a disabled server needs a reload too.
          const options = ['', 'weight 5', previous.includes(name) ? 'disabled' : ''][prng.below(3)] ?? '';
          return [name, name.charCodeAt(0) % ports.length, options];
        }),
      );
      previous = names;
      if (NIGHTLY) await sleep(Math.max(0, start + (round + 1) * 600 - performance.now()));
    }
    const { requests, failures } = await load.stop();
    expect(failures).toEqual([]);
    expect(requests).toBeGreaterThan(changes * 20);
    expect(await workers()).toEqual(before);

    // The file matches the runtime state, so a reload changes nothing.
    const socket = new CommandSocket(path, 'master', sockets, new NodeClock());
    // Only a reload numbers the servers by their positions in the file.
    const servers = async () =>
      new Map([...(await socket.servers('web', forever))].map(([name, one]) => [name, { ...one, id: 0 }]));
    const count = readFileSync(file, 'utf8').match(/^ {4}server /gm)?.length ?? 0;
    // A server's first health check comes some time after it was added, and again after a reload.
    const checked = async () => [...(await servers()).values()].map(({ health }) => health !== 'assumedUp');
    await eventually(async () => expect(await checked()).toEqual(Array(count).fill(true)));
    const running = await servers();
    haproxy.signal('SIGUSR2');
    await eventually(async () => expect(await workers()).not.toEqual(before));
    await eventually(async () => expect(await servers()).toEqual(running));
    await daemon.stop();
  }, 300_000);
});
