import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import {
  allowlistOf,
  SERVER_KEYWORDS,
} from '../../../src/services/drivers/haproxy/configuration/allowlist.ts';
import { parseVersion } from '../../../src/services/drivers/haproxy/configuration/version.ts';
import { Prng } from '../../../src/store/raft/prng.ts';
import { run } from '../../support/child.ts';
import { eventually } from '../../support/daemon.ts';
import { NIGHTLY, SEED } from '../../support/nightly.ts';
import { compareWithReload, type Method } from './differential.ts';
import { Instance } from './instance.ts';
import { haproxyPrograms } from './programs.ts';
import { randomBackends } from './random-backends.ts';
import { configuration, queued, request, serverScenario } from './server-scenario.ts';
import { Upstreams } from './upstreams.ts';

const BACKENDS = Number(process.env.TEST_BACKENDS ?? (NIGHTLY ? 150 : 6));
const CHANGES_PER_BACKEND = 8;

const reuse = (...lines: readonly string[]): string => ['http-reuse always', ...lines].join('\n');
const random = (...lines: readonly string[]): string => ['balance random', ...lines].join('\n');

/** Together, these have every keyword of the allowlist. */
const LISTED_OPTIONS = [
  'enabled weight 2 pool-max-conn 7 pool-purge-delay 60s send-proxy',
  'check inter 1h fastinter 1h downinter 1h rise 3 fall 4 observe layer7 error-limit 5 on-error mark-down send-proxy-v2',
  'check ssl verify none ca-file tls.pem sni str(example.com) check-ssl check-sni example.com',
  'port 1',
  'maxconn 9',
  'minconn 9',
  'minconn 5 maxconn 9 maxqueue 7',
  'backup',
  'cookie NAME',
  'guid web.NAME',
  'ssl verify none verifyhost example.com alpn h2',
  'proto h2 no-check max-reuse 100 crt tls.pem id 1NUMBER',
  'init-addr last,libc',
  'slowstart 1h check check-send-proxy',
  'proto h2',
];

/** Lines that `haproxy -c` may reject, depending on the version. */
const DOUBTFUL_LINES = [
  'server b @1 ssl',
  'server b @1 ssl verify required ca-file missing.pem',
  'server b @1 ssl verify maybe',
  'server b @1 ssl verify none sni nonsense(x)',
  'server b @1 check inter 0',
  'server b @1 check inter 1x',
  'server b @1 check rise 0',
  'server b @1 check port 0 check-ssl',
  'server b @1 observe layer9',
  'server b @1 pool-max-conn -2',
  'server b @1 weight 257',
  'server b @1 maxconn',
  'server b @1 init-addr never',
  'server b @1 maxqueue x',
  'server b @1 proto fcgi2',
  'server b @1 guid web',
  'server b @1 guid taken',
  'server b [127.0.0.1]:1',
  'server b/c @1',
];

/** Changes at which the runtime API differs from a reload unless confetd takes care. */
const KNOWN_TRAPS: Readonly<Record<string, readonly string[]>> = {
  'the order of backup servers': [
    'server a @0 backup\nserver b @1 backup',
    'server b @1 backup\nserver a @0 backup weight 2',
    'server c @2 backup\nserver b @1 backup\nserver a @0 backup weight 2',
    'server b @1 backup\nserver a @0 backup weight 2',
    'server b @1 backup\nserver a @0 backup weight 2\nserver c @2 backup',
  ],
  'a backup server that returns at another position': [
    'server a @0 backup\nserver b @1 backup',
    'server b @1 backup',
    'server b @1 backup\nserver a @0 backup',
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

describe.each(await haproxyPrograms())('HAProxy $version behaves no worse than after a reload', (program) => {
  let upstreams: Upstreams;
  beforeAll(async () => {
    upstreams = await Upstreams.start();
  });
  afterAll(() => upstreams.stop());

  test.each(Object.entries(KNOWN_TRAPS))('%s', async (_name, backends) => {
    await compareWithReload(program, serverScenario(backends, upstreams));
  });

  test('the samples have every keyword of the allowlist', () => {
    const testedSeparately = ['disabled', 'on-marked-down', 'init-state', 'hash-key'];
    const words = new Set([...testedSeparately, ...LISTED_OPTIONS.flatMap((options) => options.split(' '))]);
    expect([...SERVER_KEYWORDS.keys()].filter((keyword) => !words.has(keyword))).toEqual([]);
  });

  const { addKeywords = new Set() } = allowlistOf(parseVersion(program.version)) ?? {};
  const isOld = program.version.startsWith('2.');
  const listed = LISTED_OPTIONS.filter((options) => !(/^(guid|m..conn|backup)/.test(options) && isOld));
  test.each(listed)('servers with %s are changed and removed without a reload', async (options) => {
    const server = (name: string, number: number, more = ''): string =>
      `server ${name} @${number} ${options.replace('NAME', name).replace('NUMBER', `${number}`)} ${more}`;
    const [a, b] = [`balance roundrobin\ncookie S insert indirect\n${server('a', 0)}`, server('b', 1)];
    const changes = [`${b} weight 0`, `${b} weight 3`, `${b} disabled`, b, '', server('c', 2)];
    const scenario = serverScenario(
      [b, ...changes].map((line) => `${a}\n${line}`),
      upstreams,
      'conf.d',
    );
    const canAdd = options.split(' ').every((word) => !SERVER_KEYWORDS.has(word) || addKeywords.has(word));
    expect(await compareWithReload(program, scenario)).toEqual([
      /m..conn /.test(options) ? 'reload' : 'runtime',
      ...changes.slice(2).map(() => 'runtime'),
      canAdd ? 'runtime' : 'reload',
    ]);
  });

  test("options that don't concern the servers take no reload", async () => {
    const options = [
      'splice-request',
      'splice-response',
      'tcp-smart-accept',
      'tcp-smart-connect',
      'prefer-last-server',
      'ssl-hello-chk',
      'idle-close-on-response',
      ...(isOld ? [] : ['forwarded']),
    ];
    const head = options.map((option) => `option ${option}\n`).join('');
    const scenario = serverScenario(['server a @0', 'server b @1'], upstreams);
    const versions = scenario.versions.map((files) => ({
      'haproxy.cfg': files['haproxy.cfg']?.replace('defaults\n', `$&${head}`) ?? '',
    }));
    expect(await compareWithReload(program, { ...scenario, versions })).toEqual(['runtime']);
  });

  test('nor do comment lines and compression', async () => {
    const backends = ['# a\nserver a @0', '# b\nserver b @1', '# c\nserver c @2'].map(
      (lines) => `filter compression\ncompression algo gzip\n${lines}`,
    );
    expect(await compareWithReload(program, serverScenario(backends, upstreams))).toEqual([
      'runtime',
      'runtime',
    ]);
  });

  test('nor does a header that lists the servers, unless it has a new checksum', async () => {
    const scenario = serverScenario(['server a @0', 'server a @0\nserver b @1', 'server b @1'], upstreams);
    const headers = ['# a, checksum 1f', '# a, b, checksum 1f', '# b, checksum 2e'];
    const versions = scenario.versions.map((files, at) => ({
      'haproxy.cfg': `${headers[at]}\n${files['haproxy.cfg']}`,
    }));
    expect(await compareWithReload(program, { ...scenario, versions })).toEqual(['runtime', 'reload']);
  });

  test.skipIf(isOld)('nor does the guid of a backend', async () => {
    const lines = ['', 'server b @1 guid web.b', 'server b @2 guid web.b weight 2', 'server c @3', ''];
    const backends = lines.map((line) => `guid web\nserver a @0\n${line}`);
    expect(await compareWithReload(program, serverScenario(backends, upstreams))).toEqual(
      lines.slice(1).map(() => 'runtime'),
    );
  });

  test
    .skipIf(isOld)
    .each([
      'balance uri\nhash-type consistent\ndefault-server hash-key addr-port',
      'balance roundrobin\ncookie S insert dynamic\ndynamic-cookie-key secret',
    ])('clients get the same servers with %j', async (head) => {
    const lines = [
      '',
      'server a @0',
      'server a @1',
      'server a @2',
      'server a @2 weight 5',
      'server a @2 disabled',
      'server a @0',
      '',
    ];
    const backends = lines.map((line) => `${head}\n${line}\nserver z @3`);
    expect(await compareWithReload(program, serverScenario(backends, upstreams))).toEqual(
      lines.slice(1).map(() => 'runtime'),
    );
  });

  test('no change that `haproxy -c` rejects is accepted without that check', async () => {
    const rest = `${isOld ? '' : 'guid taken'}\nuse-server named if { path /named }\nserver a @0`;
    const first = configuration(`${rest}\nserver named @2`, upstreams);
    const haproxy = await Instance.start(program, first);
    onTestFinished(() => haproxy.stop());
    expect(await haproxy.prepare(configuration(rest, upstreams))).toMatchObject({
      method: 'runtime',
      defersCheck: false,
    });
    const check = async (): Promise<boolean> =>
      (await run(program.path, ['-c', '-f', 'haproxy.cfg'], { cwd: haproxy.directory })).code === 0;
    for (const line of DOUBTFUL_LINES) {
      const files = configuration(`${rest}\nserver named @2\n${line}`, upstreams);
      const { status } = await haproxy.apply(files, 'change', check);
      expect(status, line).toBe((await check()) ? 'active' : 'rejected');
      expect(await haproxy.apply(first, 'rollback')).toMatchObject({ status: 'active' });
    }
  }, 300_000);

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
    const backends = randomBackends(new Prng(seed), CHANGES_PER_BACKEND, addKeywords.has('maxconn'));
    methods.push(
      ...(await compareWithReload(
        program,
        serverScenario(backends, upstreams, seed % 2 === 0 ? 'conf.d' : 'one file'),
      )),
    );
  });

  test('a good share of the random changes needs no reload', async ({ annotate }) => {
    const updates = methods.filter((method) => method === 'runtime').length;
    await annotate(`${updates} of ${methods.length} changes without a reload`);
    expect(updates).toBeGreaterThan(methods.length / 3);
  });
});
