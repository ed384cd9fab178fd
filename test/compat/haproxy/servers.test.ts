import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Prng } from '../../../src/lib/prng.js';
import { eventually } from '../../support/daemon.js';
import { NIGHTLY, SEED } from '../../support/nightly.js';
import { compareWithReload, type Method } from './differential.js';
import { haproxyPrograms } from './programs.js';
import { randomBackends } from './random-backends.js';
import { queued, request, serverScenario } from './server-scenario.js';
import { Upstreams } from './upstreams.js';

const BACKENDS = Number(process.env.TEST_BACKENDS ?? (NIGHTLY ? 150 : 6));
const CHANGES_PER_BACKEND = 8;

const reuse = (...lines: readonly string[]): string => ['http-reuse always', ...lines].join('\n');
const random = (...lines: readonly string[]): string => ['balance random', ...lines].join('\n');

/** Changes at which the runtime API differs from a reload unless confetd takes care. */
const KNOWN_TRAPS: Readonly<Record<string, readonly string[]>> = {
  'the order of backup servers': [
    'server a @0 backup\nserver b @1 backup',
    'server b @1 backup\nserver a @0 backup weight 2',
    'server c @2 backup\nserver b @1 backup\nserver a @0 backup weight 2',
    'server b @1 backup\nserver a @0 backup weight 2',
    'server b @1 backup\nserver a @0 backup weight 2\nserver c @2 backup',
  ],
  'an added HTTP/2 server': [
    reuse('server a @0 proto h2'),
    reuse('server a @0 proto h2', 'server b @1 proto h2'),
  ],
  slowstart: [
    'default-server slowstart 1h weight 9\nserver a @0 disabled',
    'default-server slowstart 1h weight 9\nserver a @0',
    'default-server slowstart 1h weight 9\nserver a @0\nserver b @1',
  ],
  'an added server that is disabled and has a health check': [
    'server a @0',
    'server a @0\nserver b @1 check disabled',
  ],
  'the weight of a server in maintenance': [
    'server a @0 weight 2 disabled',
    'server a @0 weight 3 disabled\nserver b @1 weight 2 disabled',
    'server a @0 weight 3\nserver b @1 weight 2',
  ],
  'connection limits of an added server': [
    '',
    'server a @0 maxconn 9',
    'server b @1 minconn 9',
    'server c @2',
  ],
  'queued requests that no server is left for': ['server a @0 maxconn 2', 'server a @0 maxconn 2 disabled'],
  'queued requests of a backup server that an active one replaces': [
    random('server a @0 maxconn 2 backup', 'server b @1 weight 0'),
    random('server a @0 maxconn 2 backup', 'server b @1'),
    random('server a @0 maxconn 2 backup'),
    random('server a @0 maxconn 2 backup', 'server c @2'),
  ],
  'queued requests of a second backup server': [
    random('option allbackups', 'server a @0 backup', 'server b @1 maxconn 2 weight 200 backup'),
    random('option allbackups', 'server a @0 backup'),
  ],
  'several added servers with balance random': [
    random('server a @0'),
    random('server a @0', 'server b @1'),
    random('server a @0', 'server b @1', 'server c @2'),
    random('server a @0', 'server b @1', 'server c @2', 'server d @3'),
  ],
  'busy connections to a previous address': [
    reuse('server a @0'),
    reuse('server a @2'),
    reuse('server a @2 weight 2'),
  ],
  'a shared connection to a previous address': [reuse('server a @0 proto h2'), reuse('server a @2 proto h2')],
  'IDs of servers': [
    'http-response set-header set-cookie id=%[srv_id]\nserver a @0\nserver b @1',
    'http-response set-header set-cookie id=%[srv_id]\nserver b @1',
  ],
  'a tracking server that closes its connections': [
    'server a @0 check\nserver b @1 track a on-marked-down shutdown-sessions',
    'server a @0 check disabled\nserver b @1 track a on-marked-down shutdown-sessions',
  ],
};

describe.each(await haproxyPrograms())('HAProxy $version behaves as after a reload', (program) => {
  let upstreams: Upstreams;
  beforeAll(async () => {
    upstreams = await Upstreams.start();
  });
  afterAll(() => upstreams.stop());

  test.each(Object.entries(KNOWN_TRAPS))('%s', async (_name, backends) => {
    await compareWithReload(program, serverScenario(backends, upstreams));
  });

  test('queued requests of a removed server beside an idle one, with the default of balance', async () => {
    const rest = 'timeout queue 5s\ndefault-server maxconn 1\nserver b @1';
    const { versions } = serverScenario([`${rest}\nserver a @0 weight 256`, rest], upstreams);
    await compareWithReload(program, {
      versions,
      async before(haproxy) {
        const gate = upstreams.gate();
        const busy = request(haproxy, { server: 'a', gate: gate.id });
        await eventually(() => expect(gate.waiting).toHaveLength(1));
        let answered = 0;
        const others = Array.from({ length: 5 }, () => request(haproxy, {}).finally(() => answered++));
        await eventually(async () => expect(answered + (await queued(haproxy))).toBe(others.length));
        return async () => {
          gate.release();
          return (await Promise.all([busy, ...others])).filter(({ route }) => route.startsWith('failed'));
        };
      },
      observe: () => Promise.resolve(),
    });
  });

  const methods: Method[] = [];
  const seeds = Array.from({ length: BACKENDS }, (_, index) => SEED + index);
  test.each(seeds)('random changes of servers, TEST_SEED=%i', async (seed) => {
    const backends = randomBackends(new Prng(seed), CHANGES_PER_BACKEND);
    methods.push(...(await compareWithReload(program, serverScenario(backends, upstreams))));
  });

  test('a good share of the random changes needs no reload', async ({ annotate }) => {
    const updates = methods.filter((method) => method === 'runtime').length;
    await annotate(`${updates} of ${methods.length} changes without a reload`);
    expect(updates).toBeGreaterThan(methods.length / 3);
  });
});
