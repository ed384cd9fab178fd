// The differential test with servers whose state depends on more than their lines: on checks, time or open connections.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { eventually } from '../../support/daemon.ts';
import { compareWithReload } from './differential.ts';
import type { Files, Instance } from './instance.ts';
import { haproxyPrograms } from './programs.ts';
import { configuration, request, stats } from './server-scenario.ts';
import { Upstreams } from './upstreams.ts';

const [A, B] = ['server a @0', 'server b @1'];
const CLOSES = 'default-server check on-marked-down shutdown-sessions';

const rowOf = async (haproxy: Instance, name: string) =>
  (await stats(haproxy)).find(({ svname }) => svname === name);

async function answeringServers(haproxy: Instance): Promise<string> {
  const answers = await Promise.all([1, 2, 3, 4].map(() => request(haproxy, {})));
  return [...new Set(answers.map(({ route }) => route.replace(/ .*/, '')))].sort().join(' ');
}

describe.each(await haproxyPrograms())('HAProxy $version is no worse off than after a reload', (program) => {
  let upstreams: Upstreams;
  beforeAll(async () => {
    upstreams = await Upstreams.start();
  });
  afterAll(() => upstreams.stop());

  /** Versions of a backend in which only the balancing selects a server. */
  const versionsOf = (head: string, ...servers: readonly string[]): readonly Files[] =>
    servers.map((lines) => {
      const files = configuration(`balance roundrobin\n${head}\n${lines}`, upstreams);
      return { ...files, 'haproxy.cfg': files['haproxy.cfg']?.replace(/.*use-server.*\n/, '') ?? '' };
    });

  test.each([
    ['removed', '', B, 'runtime'],
    ['disabled', '', `${A} disabled\n${B}`, 'runtime'],
    ['moved', '', 'server a @2', 'reload'],
    ['removed despite cookies', 'cookie S insert', B, 'reload'],
    ['removed despite a limit', 'default-server maxconn 9', B, 'reload'],
  ])('with on-marked-down, a busy server is %s, and then returns', async (_what, line, next, method) => {
    const versions = versionsOf(`${CLOSES}\n${line}`, A, next, `${A}\n${B}`);
    const finishers = new Map<Instance, () => Promise<void>>();
    const methods = await compareWithReload(program, {
      versions,
      async before(haproxy) {
        const finish = finishers.get(haproxy);
        if (finish !== undefined) return finish;
        const gate = upstreams.gate();
        const answer = request(haproxy, { gate: gate.id });
        await eventually(() => expect(gate.waiting).toHaveLength(1));
        finishers.set(haproxy, async () => {
          gate.release();
          expect((await answer).route).toMatch(/^a /);
          expect((await rowOf(haproxy, 'a'))?.status).toMatch(/^UP/);
        });
        return async () => {};
      },
      observe: answeringServers,
    });
    expect(methods[0]).toBe(method);
    // Without checks in the meantime, the server would return with an outdated health.
    if (method === 'runtime') expect(methods[1]).toBe('reload');
  });

  test('with on-marked-down, a disabled server returns after its last request, and is checked again', async () => {
    const versions = versionsOf(CLOSES, A, `${B}\n${A} disabled`, `${B}\n${A}`);
    const methods = await compareWithReload(program, {
      versions,
      async before(haproxy, old) {
        if (old !== versions[0]) return async () => (await rowOf(haproxy, 'a'))?.status;
        const gate = upstreams.gate();
        const answer = request(haproxy, { gate: gate.id });
        await eventually(() => expect(gate.waiting).toHaveLength(1));
        return async () => {
          gate.release();
          return (await answer).route;
        };
      },
      observe: answeringServers,
    });
    expect(methods).toEqual(['runtime', 'runtime']);
  });

  test('with on-marked-down, a removed server is deleted after its last request, and no check ends that', async () => {
    const methods = await compareWithReload(program, {
      versions: versionsOf(`${CLOSES} inter 100ms fall 1\ntimeout check 30s`, A, B),
      async before(haproxy) {
        const gate = upstreams.gate();
        const answer = request(haproxy, { gate: gate.id });
        await eventually(() => expect(gate.waiting).toHaveLength(1));
        return async () => {
          await haproxy.command('set server web/a check-port 1');
          await haproxy.command('set server web/b check-port 1');
          await eventually(async () => expect((await rowOf(haproxy, 'b'))?.status).toBe('DOWN'));
          gate.release();
          return (await answer).route;
        };
      },
      observe: (haproxy) =>
        eventually(async () => {
          expect(await rowOf(haproxy, 'a')).toBeUndefined();
        }),
    });
    expect(methods).toEqual(['runtime']);
  });

  test('a server that went down while its weight was 0 returns at once', async () => {
    const methods = await compareWithReload(program, {
      versions: versionsOf('default-server check', `${A}\n${B} weight 0`, `${A}\n${B}`),
      async before(haproxy) {
        await haproxy.command('set server web/b health down');
        return async () => (await rowOf(haproxy, 'b'))?.status;
      },
      observe: answeringServers,
    });
    expect(methods).toEqual(['runtime']);
  });

  test.skipIf(/^(2|3\.0)\./.test(program.version))(
    'with init-state down, a server awaits its check',
    async () => {
      const [a, b] = [`${A} check`, `${B} check init-state down`];
      const beside = ['', b, `${b} weight 0`, b, `${b} disabled`, b, b.replace('@1', '@2'), ''];
      const methods = await compareWithReload(program, {
        versions: versionsOf('', ...beside.map((line) => `${a}\n${line}`), b),
        async observe(haproxy) {
          // A reload checks the first server at once.
          await eventually(async () => expect((await stats(haproxy))[0]?.status).toMatch(/^UP/));
          return answeringServers(haproxy);
        },
      });
      expect(methods).toEqual([...beside.slice(1).map(() => 'runtime'), 'reload']);
    },
  );

  test('with slowstart, an added server begins with a part of its weight, and reaches all of it', async () => {
    const c = 'server c @2 slowstart 1s';
    await compareWithReload(program, {
      versions: versionsOf('default-server weight 100', A, `${A}\n${B} slowstart 1h\n${c}`),
      async before(haproxy) {
        const worker = await haproxy.worker();
        return async () => {
          const isThrottled = Number((await rowOf(haproxy, 'b'))?.weight) < 10;
          expect(isThrottled).toBe((await haproxy.worker()) === worker);
        };
      },
      observe: (haproxy) =>
        eventually(async () => {
          expect((await rowOf(haproxy, 'c'))?.weight).toBe('100');
        }),
    });
  });

  test.skipIf(program.version.startsWith('2.'))(
    'added HTTP/2 servers are checked with the same protocol',
    async () => {
      const head =
        'option httpchk\nhttp-check expect string HTTP/2\ntimeout check 30s\ndefault-server check inter 200ms';
      const added = `${A} proto h2\n${B} ssl verify none alpn h2\nserver c @2 ssl verify none proto h2`;
      const methods = await compareWithReload(program, {
        versions: versionsOf(head, '', added),
        observe: (haproxy) =>
          eventually(async () => {
            const results = (await stats(haproxy)).slice(0, -1).map((row) => row.check_status);
            // With `alpn h2` alone, the check fails in both processes.
            for (const result of results) expect(result).toMatch(/^(L|SOCKERR)/);
            return results;
          }),
      });
      expect(methods).toEqual(['runtime']);
    },
  );
});
