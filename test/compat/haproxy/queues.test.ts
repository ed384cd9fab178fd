// The differential test with requests that wait for servers with `maxconn`. None of them may fail.
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../support/daemon.ts';
import { compareWithReload, type Method } from './differential.ts';
import { Instance } from './instance.ts';
import { haproxyPrograms } from './programs.ts';
import { configuration, queued, request, serverScenario } from './server-scenario.ts';
import { type Answer, Upstreams } from './upstreams.ts';

const HEAD = 'balance roundrobin\ntimeout queue 15s\ndefault-server maxconn 1\n';
const [A, B, C] = ['server a @0', 'server b @1', 'server c @2'];
const failures = (answers: readonly Answer[]) => answers.filter(({ route }) => route.startsWith('failed'));

interface Case {
  readonly from: string;
  readonly to: string;
  /** From 3.0 on. */
  readonly method: Method;
  /** A second server that is full, and stays so until the queue has been served. The server `a` is always full. */
  readonly stuck?: string;
  /** The server that the queued requests ask for. */
  readonly server?: string;
  /** Whether a runtime update has to get the queue served while `a` is still full. */
  readonly isRelieved?: boolean;
}

const CASES: Readonly<Record<string, Case>> = {
  'an added server': { from: A, to: `${A}\n${B}`, method: 'runtime', isRelieved: true },
  'an enabled server': { from: `${A}\n${B} disabled`, to: `${A}\n${B}`, method: 'runtime', isRelieved: true },
  'a weight raised from 0': {
    from: `${A}\n${B} weight 0`,
    to: `${A}\n${B}`,
    method: 'runtime',
    isRelieved: true,
  },
  'an added server beside a backup without a limit': {
    from: `${A}\n${C} backup maxconn 0`,
    to: `${A}\n${B}\n${C} backup maxconn 0`,
    isRelieved: true,
    method: 'runtime',
  },
  'an added server that may fail its first check': { from: A, to: `${A}\n${B} check`, method: 'reload' },
  'an added server without a limit': { from: A, to: `${A}\n${B} maxconn 0`, method: 'reload' },
  'a removed server beside a full one': { from: `${A}\n${B}`, to: B, stuck: 'b', method: 'reload' },
  'a disabled server beside a full one': {
    from: `${A}\n${B}`,
    to: `${A} disabled\n${B}`,
    stuck: 'b',
    method: 'reload',
  },
  'a removed server with a queue of its own': {
    from: `${A}\n${B}`,
    to: B,
    stuck: 'b',
    server: 'a',
    method: 'reload',
  },
  'a displaced backup': { from: `${A} backup\n${B} weight 0`, to: `${A} backup\n${B}`, method: 'reload' },
  'a full server with another address': { from: A, to: 'server a @2', method: 'reload' },
};

describe.each(await haproxyPrograms())('HAProxy $version serves its queued requests', (program) => {
  const isOld = program.version.startsWith('2.');
  let upstreams: Upstreams;
  beforeAll(async () => {
    upstreams = await Upstreams.start();
  });
  afterAll(() => upstreams.stop());

  /** Fills a server. The returned function ends that. */
  async function fill(haproxy: Instance, server: string): Promise<() => Promise<Answer>> {
    const gate = upstreams.gate();
    const answer = request(haproxy, { server, gate: gate.id });
    await eventually(() => expect(gate.waiting).toHaveLength(1));
    return () => {
      gate.release();
      return answer;
    };
  }

  test.each(Object.entries(CASES))('%s', async (_name, { from, to, method, stuck, server, isRelieved }) => {
    const methods = await compareWithReload(program, {
      ...serverScenario([HEAD + from, HEAD + to], upstreams),
      async before(haproxy) {
        const worker = await haproxy.worker();
        const release = await fill(haproxy, 'a');
        const releaseStuck = stuck === undefined ? undefined : await fill(haproxy, stuck);
        const answers = Promise.all([1, 2, 3].map(() => request(haproxy, { server })));
        await eventually(async () => expect(await queued(haproxy)).toBe(3));
        return async () => {
          if (isRelieved && (await haproxy.worker()) === worker) await answers;
          expect(failures([await release(), ...(await answers)])).toEqual([]);
          await releaseStuck?.();
        };
      },
    });
    expect(methods).toEqual([isOld ? 'reload' : method]);
  });

  test
    .skipIf(isOld)
    .each([
      '',
      'option redispatch',
      'balance random',
      'balance leastconn\noption redispatch\ndefault-server maxqueue 50',
      'fullconn 20\ndefault-server minconn 1 maxconn 2',
    ])('while they keep coming, with %j and no reload', async (lines) => {
    const files = (...servers: string[]) => configuration([HEAD + lines, ...servers].join('\n'), upstreams);
    const haproxy = await Instance.start(program, files(A, B));
    onTestFinished(() => haproxy.stop());
    const worker = await haproxy.worker();
    const answers: Answer[] = [];
    const stop = new AbortController();
    onTestFinished(() => stop.abort());
    const clients = ['a', 'a', 'a', '', '', '', '', '', ''].map(async (server) => {
      while (!stop.signal.aborted) answers.push(await request(haproxy, { server, path: '/slow' }));
    });
    for (const servers of [
      [B],
      [A, B],
      [`${A} weight 5`, B],
      [A, `${B} disabled`],
      [C],
      ['server c @3'],
      [A, B],
      [B],
    ]) {
      await eventually(async () => expect(await queued(haproxy)).toBeGreaterThan(0));
      const { status, reason } = await haproxy.apply(files(...servers));
      expect([status, await haproxy.worker()], reason).toEqual(['active', worker]);
    }
    stop.abort();
    await Promise.all(clients);
    expect(failures(answers)).toEqual([]);
  });

  // HAProxy remembers a server that became ready in an idle backend, and gives it the next request that has to wait.
  test.each([
    [A, ''],
    [A, `${A} disabled`],
    [A, `${A} weight 0`],
    [`${A} backup`, `${A} backup\n${C} backup`],
  ])('but not by the added %j after a change to %j', async (added, line) => {
    const versions = ['', added, line].map((one) => configuration(`${HEAD}${B}\n${one}`, upstreams));
    await compareWithReload(program, {
      versions,
      async observe(haproxy, files) {
        if (files !== versions.at(-1)) return undefined;
        const release = await fill(haproxy, 'b');
        let answered = 0;
        const answer = request(haproxy, {}).finally(() => answered++);
        await eventually(async () => expect(answered + (await queued(haproxy))).toBe(1));
        await release();
        return (await answer).route;
      },
    });
  });
});
