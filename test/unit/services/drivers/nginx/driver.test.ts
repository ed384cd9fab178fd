import { beforeEach, describe, expect, test, vi } from 'vitest';
import { StartInspector } from '../../../../../src/services/check/inspector.ts';
import type { Driver } from '../../../../../src/services/drivers/driver.ts';
import { nginxDriver, readNginxWarnings } from '../../../../../src/services/drivers/nginx/driver.ts';
import type { ProcessInfo } from '../../../../../src/services/os/operating-system.ts';
import { prove } from '../../../../../src/services/proof/prove.ts';
import type { FileChange, ServiceSpec } from '../../../../../src/services/types.ts';
import { SERVICE_RELOAD_FAILED } from '../../../../support/messages.ts';
import { SimulatedHost } from '../../simulated-host.ts';

const MAIN = '/etc/nginx/nginx.conf';
const SITE = '/etc/nginx/sites/a';
const LOG = '/var/log/nginx/error.log';
const SPEC: ServiceSpec = {
  name: 'nginx',
  id: 'nginx',
  driver: 'nginx',
  config: MAIN,
  programs: ['nginx'],
  pidFile: '/run/nginx.pid',
  unit: undefined,
  logFile: LOG,
  reload: { signal: 'SIGHUP' },
  restartFor: [],
  startCmd: undefined,
  listen: [],
  proof: { type: 'workers', title: '^nginx: worker process$' },
  probe: undefined,
  reloadTimeoutMs: 30_000,
  proofTimeoutMs: 3_000,
  healthyForMs: 0,
};
const forever = new AbortController().signal;

let host: SimulatedHost;
let driver: Driver;
beforeEach(() => {
  host = new SimulatedHost();
  driver = nginxDriver(host, new StartInspector(host));
  host.texts.set(MAIN, 'include top/*; http { include sites/*; }');
});

const startMaster = (options = '', more: Parameters<SimulatedHost['start']>[1] = {}) =>
  host.start('nginx', { title: `nginx: master process nginx ${options}`, errorFile: LOG, ...more });
const change = (dest: string, before: string, after: string, role = 'fragment'): FileChange => ({
  dest,
  role,
  before: Buffer.from(before),
  after: Buffer.from(after),
});
const analyze = (files: readonly FileChange[], main: ProcessInfo | undefined) =>
  host.finish(driver.analyze({ spec: SPEC, files, main, mayUpdate: true }, forever));
const locate = (spec = SPEC) => host.finish(driver.locate(spec, undefined));

test.each([
  ['ssl_certificate /a;', 'certificate', []],
  ['ssl_certificate /$ssl_server_name;', 'certificate', ['/a']],
  ['auth_basic_user_file /a;', 'passwords', []],
])('with %j, nginx may read and keep these %s files without a reload: %j', async (directive, role, dests) => {
  host.texts.set(SITE, `server { ${directive} }`);
  expect((await analyze([change('/a', '1', '2', role)], startMaster())).readDirectly).toEqual(new Set(dests));
});

test.each([
  ['auth_basic_user_file users;', 'fragment', true],
  ['auth_basic_user_file other/users;', 'fragment', false],
  ['auth_basic_user_file $host;', 'fragment', false],
  ['ssl_password_file users;', 'fragment', false],
  ['auth_basic_user_file users;', 'certificate', false],
  ['auth_basic_user_file users; include users;', 'fragment', false],
])('with %j, a %s called users is a password file: %s', async (directives, role, expected) => {
  host.texts.set(SITE, `server { ${directives} }`);
  const { roles } = await analyze([change('/etc/nginx/users', '', '', role)], startMaster());
  expect([...(roles ?? [])]).toEqual(expected ? [['/etc/nginx/users', 'passwords']] : []);
});

test.each([
  [SITE, true],
  ['/etc/nginx/top/a', false],
  [MAIN, false],
])(
  "a check with a new %s can't have changed the owner of nginx's directories: %s",
  async (dest, expected) => {
    expect((await analyze([change(dest, '', 'user b;')], startMaster())).isCheckHarmless).toBe(expected);
  },
);

test('the digests cover the other files of the configuration, also those that only the new content includes', async () => {
  host.texts.set('/etc/nginx/snippet', 'a;');
  const digests = async () => (await analyze([change(SITE, '', 'include snippet;')], undefined)).digests?.();
  const before = await digests();
  expect([...(before?.keys() ?? [])].sort()).toEqual([MAIN, '/etc/nginx/snippet']);
  host.texts.set('/etc/nginx/snippet', 'bb;');
  expect(await digests()).not.toEqual(before);
});

describe('a catch-all server', () => {
  const server = (listen: string, name = '') =>
    `server { ${listen && `listen ${listen};`} ${name && `server_name ${name};`} }`;
  const NAMED = server('80', 'a.test');
  /** As root, nginx gives a server without `listen` the port 80. */
  const start = {
    uid: 0,
    gid: 0,
    groups: [],
    hasChangedUser: false,
    mayBindLowPorts: true,
    environment: [],
    commandLine: '',
    argv: [],
    directory: '/',
  };
  /** For each warning about a change of the first site, whether the change has brought it. */
  async function warningsOf(later: string, file: Partial<FileChange>) {
    host.texts.set(SITE, '');
    host.texts.set('/etc/nginx/sites/z', later);
    const { warnings } = await analyze([{ ...change(SITE, '', NAMED), ...file }], startMaster('', { start }));
    return warnings?.map(({ isOwn }) => isOwn);
  }

  test.each([
    [server('80', '_'), NAMED, [true]],
    [server('*:80'), NAMED, [true]],
    [server('', '""'), NAMED, [true]],
    [server('[::]:443 ssl', 'z.test _'), server('[::0]:443 ssl', 'a.test'), [true]],
    [server('80', 'z.test'), NAMED, []],
    [server('80 default_server', '_'), NAMED, []],
    [server('80 default', '_'), NAMED, []],
    [server('80', '_') + server('80 default_server', 'z.test'), NAMED, []],
    [server('80', '_'), server('80 default_server', 'a.test'), []],
    [server('80', '_'), server('81', 'a.test'), []],
    [server('80', '_'), server('10.0.0.1:80', 'a.test'), []],
    [server('80', '_'), server('80'), []],
    [server('80', 'y.test') + server('80', '_'), NAMED, [false]],
    [`${server('80', '_')} include missing;`, NAMED, undefined],
  ])('in %j, after the new site %j, gives the warnings %j', async (later, site, expected) => {
    expect(await warningsOf(later, { after: Buffer.from(site) })).toEqual(expected);
  });

  test.each([
    ['is new', { before: undefined, isNew: true }, true],
    ['had an unknown content', { before: undefined }, false],
    ['had another name', { before: Buffer.from(server('80', 'b.test')) }, false],
    ['had the same server', { before: Buffer.from(`${NAMED}\n`) }, false],
  ])(
    'after a file that %s counts as displaced by the change only if that is certain',
    async (_what, file, isOwn) => {
      expect(await warningsOf(server('80', '_'), file)).toEqual([isOwn]);
    },
  );
});

describe('an nginx outside of /etc/nginx', () => {
  const specAt = (config: string) => ({ ...SPEC, id: config, config, checkArgs: ['-p', '-g', '-e'] });
  beforeEach(() => void host.installed.add('nginx'));
  const install = (options: string) =>
    host.commands.set('nginx -V', () => ({
      output: `nginx version: nginx/1.26.3\nconfigure arguments:${options}\n`,
    }));

  test.each([
    [
      '',
      '/usr/local/nginx/conf/nginx.conf',
      '/usr/local/nginx/logs/nginx.pid',
      '/usr/local/nginx/logs/error.log',
    ],
    [
      " --prefix='/o p' --with-cc-opt='-g --prefix=/x' --conf-path=n.conf --pid-path=/n.pid --error-log-path=stderr",
      '/o p/n.conf',
      '/n.pid',
      undefined,
    ],
  ])('has the paths of its build with %j', async (options, config, pidFile, logFile) => {
    install(options);
    expect(await locate(specAt(config))).toEqual({ ...specAt(config), pidFile, logFile });
  });

  test("isn't searched for in PATH again while its master runs", async () => {
    install(' --prefix=/usr/share/nginx');
    host.texts.set('/srv/nginx.conf', 'pid a.pid;');
    startMaster('-c /srv/nginx.conf');
    const locateTwice = async () => [
      await locate(specAt('/srv/nginx.conf')),
      await locate(specAt('/srv/nginx.conf')),
    ];
    const located = await locateTwice();
    const hasProgram = vi.spyOn(host.files, 'hasProgram');
    expect(await locateTwice()).toEqual(located);
    expect(hasProgram).not.toHaveBeenCalled();
  });

  test('has the prefix of its build if it runs without -p', async () => {
    install(' --prefix=/usr/share/nginx');
    host.texts.set('/srv/nginx.conf', 'pid a.pid;');
    expect(await locate(specAt('/srv/nginx.conf'))).toMatchObject({ pidFile: '/srv/a.pid' });
    startMaster('-c /srv/nginx.conf');
    expect(await locate(specAt('/srv/nginx.conf'))).toMatchObject({ pidFile: '/usr/share/nginx/a.pid' });
  });

  test.each([
    [undefined, '', ['-p', '/srv']],
    [undefined, 'load_module modules/a.so;', undefined],
    [['nginx', '-c', '/srv/nginx.conf'], '', []],
    ["exec nginx -p /opt -c /srv/nginx.conf -g 'daemon off;'", '', ['-p', '/opt', '-g', 'daemon off;']],
    ['nginx -p "$DIR" -c /srv/nginx.conf', '', ['-p', '/srv']],
    [['nginx', '-c', '/other.conf'], '', ['-p', '/srv']],
  ])(
    'that is stopped, with the command %j and the file %j, is checked with %j',
    async (command, text, args) => {
      Object.assign(host, { command });
      host.texts.set('/srv/nginx.conf', text);
      expect((await locate(specAt('/srv/nginx.conf'))).expectedOptions?.args).toEqual(args);
    },
  );
});

describe('the paths', () => {
  test.each([
    ['', '/run/nginx.pid', LOG],
    ['# pid /a;\npid /b; error_log stderr; error_log /c warn; http { error_log /d; }', '/b', '/c'],
    ['pid a; error_log b;', '/run/nginx.pid', LOG],
    ['error_log /dev/stderr;', '/run/nginx.pid', undefined],
  ])('of a stopped nginx with %j', async (text, pidFile, logFile) => {
    host.texts.set('/etc/nginx/top/paths', text);
    expect(await locate()).toMatchObject({ pidFile, logFile });
  });

  test('that a resource states stay', async () => {
    host.texts.set(MAIN, 'pid /a; error_log /b;');
    expect(await locate({ ...SPEC, givenSettings: ['pid_file'] })).toMatchObject({
      pidFile: '/run/nginx.pid',
      logFile: '/b',
    });
  });

  test('come from the process, unless it is another instance or belongs to another account', async () => {
    startMaster('-c /srv/nginx.conf -g pid /a;');
    startMaster('-g pid /b;', { user: 1000 });
    expect(await locate()).toMatchObject({ pidFile: '/run/nginx.pid', logFile: LOG });
    startMaster('-g daemon on; pid /c;', { errorFile: '/d' });
    expect(await locate()).toMatchObject({ pidFile: '/c', logFile: '/d' });
  });

  test("of the system's nginx don't count in a copy of its main file", async () => {
    const copy = {
      ...SPEC,
      id: 'copy',
      config: '/srv/nginx.conf',
      pidFile: '/srv/nginx.pid',
      logFile: '/srv/log',
    };
    host.texts.set('/srv/nginx.conf', `pid /run/nginx.pid; error_log ${LOG};`);
    host.texts.set('/run/nginx.pid', `${startMaster().pid}\n`);
    expect(await locate(copy)).toEqual(copy);
    host.texts.set('/run/nginx.pid', `${startMaster('-c /srv/nginx.conf').pid}\n`);
    expect(await locate(copy)).toMatchObject({ pidFile: '/run/nginx.pid', logFile: LOG });
  });

  test('are those of the running process until it has loaded a new file', async () => {
    const { pid } = startMaster();
    host.texts.set('/run/nginx.pid', `${pid}\n`);
    await locate();
    host.texts.set(MAIN, 'pid /a; error_log /b;');
    expect(await locate()).toMatchObject({ pidFile: '/run/nginx.pid', logFile: LOG });
    host.texts.delete('/run/nginx.pid');
    expect(await locate()).toMatchObject({ pidFile: '/a' });
  });
});

describe('a file is unused', () => {
  const files = [
    change(SITE, '', 'server { listen 1; }'),
    change('/etc/nginx/available/b', '', 'server { listen 2; }'),
    change('/etc/nginx/gzip.conf', '', 'gzip on;'),
    change('/etc/nginx/style.css', '', 'a { color: red; }'),
    change('/etc/nginx/rules.conf', '', 'SecRuleEngine On'),
  ];

  test('if it is a configuration that nothing includes', async () => {
    const { unused, addresses } = await analyze(files, startMaster());
    expect(unused).toEqual(new Set(['/etc/nginx/available/b', '/etc/nginx/gzip.conf']));
    expect(addresses.after).toEqual([{ host: undefined, port: 1, protocol: 'tcp', dest: SITE }]);
  });

  test('and maybe unused if the analysis gives up', async () => {
    const main = startMaster();
    expect((await analyze(files, main)).maybeUnused).toEqual(new Set());
    host.texts.set('/etc/nginx/sites/other', 'content_by_php_block { }');
    expect((await analyze(files, main)).maybeUnused).toEqual(
      new Set(['/etc/nginx/available/b', '/etc/nginx/gzip.conf']),
    );
    const aborted = driver.analyze({ spec: SPEC, files, main, mayUpdate: false }, AbortSignal.abort());
    expect((await host.finish(aborted)).maybeUnused).toEqual(new Set(files.map(({ dest }) => dest)));
  });

  test("but not if another file isn't understood, or nginx runs in a container", async () => {
    expect((await analyze(files, startMaster('', { pids: [7, 1] }))).unused).toEqual(new Set());
    host.texts.set('/etc/nginx/sites/other', 'content_by_php_block { }');
    expect((await analyze(files, startMaster())).unused).toEqual(new Set());
  });
});

test.each([
  ['content_by_lua_file /srv/a;', '/srv/a', 'uncompiled'],
  ['set_by_lua_file $a lua/a 1;', '/usr/share/nginx/lua/a', 'uncompiled'],
  ['', '/etc/nginx/snippets/module.lua', 'uncompiled'],
  ['init_by_lua_file /srv/a.lua;', '/srv/a.lua', 'used'],
  ['js_import main from a;', '/etc/nginx/njs/a', 'used'],
  ['', '/etc/nginx/njs/module.js', 'used'],
  ['perl_require a;', '/etc/nginx/perl/a', 'used'],
  ['modsecurity_rules_file rules.conf;', '/etc/nginx/rules.conf', 'used'],
  ['content_by_lua_file /srv/a; server_name a;', '/etc/nginx/a', 'unused'],
])('with %j, %s is %s', async (directive, dest, use) => {
  host.texts.set(SITE, `server { location / { ${directive} } }`);
  const files = [change(dest, '', 'user = "b";'), change('/etc/nginx/sites/b', '', '')];
  expect(await analyze(files, startMaster())).toMatchObject({
    unused: new Set(use === 'unused' ? [dest] : []),
    uncompiled: new Set(use === 'uncompiled' ? [dest] : []),
    readDirectly: new Set([dest]),
  });
});

test('a file that is left out is named for the files that it may include, or pair with a key', async () => {
  const main = startMaster();
  const http = 'ssl_certificate /all.crt; ssl_certificate_key /all.key; ssl_client_certificate /ca.crt;';
  host.texts.set(MAIN, `http { ${http} include sites/*; include absent/*.conf; server { } }`);
  const site = 'server { ssl_certificate /a.crt; ssl_certificate_key /a.key; }';
  const files = [
    change(SITE, '', site),
    change('/etc/nginx/gzip.conf', '', 'gzip on;'),
    change('/etc/nginx/style.css', '', 'a { color: red; }'),
    change('/dh.pem', '', '-----BEGIN DH PARAMETERS-----', 'certificate'),
    ...['/a.crt', '/a.key', '/ca.crt', '/all.crt'].map((dest) =>
      change(dest, '', '-----BEGIN CERTIFICATE-----', 'certificate'),
    ),
  ];
  expect((await analyze(files, main)).whyUncertain).toEqual(new Map());
  host.texts.set('/etc/nginx/sites/other', 'content_by_php_block { }');
  const cause = expect.stringContaining('/etc/nginx/sites/other');
  expect([...((await analyze(files, main)).whyUncertain ?? [])]).toEqual([
    ['/etc/nginx/gzip.conf', cause],
    ['/all.crt', cause],
  ]);
  const found = driver.findPossiblyUnused?.({ spec: SPEC, main }, files.slice(-1), forever);
  expect(await host.finish(Promise.resolve(found))).toEqual(['/all.crt']);
});

test('neither an included file nor a known certificate is possibly unused', async () => {
  const files = [
    { dest: SITE },
    { dest: '/etc/nginx/a.pem', role: 'certificate' },
    { dest: '/etc/nginx/b.pem' },
    { dest: '/etc/nginx/gzip.conf', role: 'fragment' },
  ];
  for (const { dest } of files) host.texts.set(dest, '');
  const found = driver.findPossiblyUnused?.({ spec: SPEC, main: startMaster() }, files, forever);
  expect(await host.finish(Promise.resolve(found))).toEqual(['/etc/nginx/b.pem', '/etc/nginx/gzip.conf']);
});

test("a file with nothing but comments may belong to a module, so it isn't unused", async () => {
  const files = [change('/etc/nginx/modsecurity/local.conf', '', '# No rules; yet.\n\n')];
  expect((await analyze(files, startMaster())).unused).toEqual(new Set());
});

test.each<[string, FileChange, boolean]>([
  ['an included file', change(SITE, 'server { }', 'server { root /a; }'), true],
  ['a new site on an open port', change(SITE, 'server { }', 'server { } server { listen 80; }'), true],
  ['a port less', change(SITE, 'server { listen 1; listen 2; }', 'server { listen 1; }'), true],
  ['a new port', change(SITE, 'server { listen 1; }', 'server { listen 1; listen 2; }'), false],
  ['a new default port', change(SITE, '', 'server { }'), false],
  ['a new protocol', change(SITE, 'server { listen 1; }', 'server { listen 1; listen 1 quic; }'), false],
  ['a new Unix socket', change(SITE, 'server { }', 'server { } server { listen unix:/a; }'), false],
  ['a certificate', change('/etc/a.crt', '', '', 'certificate'), true],
  ['the main file', change(MAIN, '', '', 'main'), false],
  ['a file outside of all blocks', change('/etc/nginx/top/user', '', 'user a;'), false],
])('whether a reload is safe with %s', async (_title, file, isSafe) => {
  expect((await analyze([file], startMaster())).isReloadSafe).toBe(isSafe);
  expect((await analyze([file], startMaster('', { errorFile: '/other' }))).isReloadSafe).toBe(false);
  expect((await analyze([file], undefined)).isReloadSafe).toBe(false);
});

describe('startup settings', () => {
  const listen = (args: string): string => `server { listen ${args}; }`;
  const compare = async (before: string | undefined, after: string, loaded = '') => {
    const master = startMaster();
    for (const address of ['0.0.0.0', '127.0.0.1', '::']) host.listen(master, 1, { address });
    const earlier = {
      cause: 'settings',
      reason: '',
      role: '',
      process: '',
      settings: loaded,
      content: '',
    } as const;
    const changed = { ...change(SITE, before ?? '', after), ...(before === undefined && { before }) };
    const file = { ...changed, notInEffect: loaded === '' ? undefined : earlier };
    return (await analyze([file], master)).startupSettings(file, 'before', loaded);
  };

  // As observed with nginx 1.22.1 and 1.31.1.
  test.each([
    [listen('[::]:1'), listen('[::]:1 ipv6only=off'), 'different', 'different'],
    [listen('[::]:1'), listen('[::]:1 ipv6only=on'), 'same', 'same'],
    ...['rcvbuf=8k', 'sndbuf=8k', 'fastopen=5', 'reuseport', 'so_keepalive=on'].map((option) => [
      listen('1'),
      listen(`1 ${option}`),
      'same',
      'different',
    ]),
    ...['backlog=7', 'deferred', 'bind', 'ssl', 'fastopen=0', 'so_keepalive=off'].map((option) => [
      listen('1'),
      listen(`1 ${option}`),
      'same',
      'same',
    ]),
    [listen('1 so_keepalive=on'), listen('1 so_keepalive=9::'), 'same', 'different'],
    [listen('1 so_keepalive=9::'), listen('1 so_keepalive=off'), 'same', 'same'],
    [listen('1'), listen('1 multipath'), 'same', 'same'],
    [listen('1 rcvbuf=8k'), listen('2'), 'same', 'same'],
    [listen('1'), listen('127.0.0.1:1'), 'incompatible', 'incompatible'],
    [listen('1'), listen('[::]:1 ipv6only=off'), 'incompatible', 'incompatible'],
    [listen('1'), listen('[::]:1'), 'same', 'same'],
    [listen('1'), listen('1') + listen('127.0.0.1:1'), 'same', 'same'],
    [listen('1 reuseport'), listen('127.0.0.1:1 reuseport'), 'same', 'same'],
    [listen('1 quic'), listen('127.0.0.1:1 quic'), 'same', 'same'],
    ['limit_req_zone $a zone=z:1m;', 'limit_req_zone $b zone=z:1024k;', 'incompatible', 'incompatible'],
    ['limit_req_zone $a zone=z:1m;', 'limit_req_zone $b zone=z:2m;', 'same', 'same'],
    ['proxy_cache_path a keys_zone=z:1m;', 'proxy_cache_path a/ keys_zone=z:1m;', 'same', 'same'],
    [
      'proxy_cache_path a keys_zone=z:1m;',
      'proxy_cache_path a levels=1 keys_zone=z:1m;',
      'incompatible',
      'incompatible',
    ],
  ])('from %s to %s: %s, and back: %s', async (a = '', b = '', forth, back) => {
    expect([(await compare(a, b)).state, (await compare(b, a)).state]).toEqual([forth, back]);
  });

  test("a port doesn't move while another file keeps it open", async () => {
    host.texts.set('/etc/nginx/sites/other', listen('1'));
    expect((await compare(listen('1'), listen('127.0.0.1:1'))).state).toBe('same');
  });

  test('a difference lasts until it is taken back', async () => {
    const [on, off] = [listen('[::]:1'), listen('[::]:1 ipv6only=off')];
    const { loaded, example } = await compare(on, off);
    expect(example).toBe('listen [::]:1 ipv6only=off');
    expect(await compare(off, `${off} # more`, loaded)).toMatchObject({ state: 'different', loaded });
    // A retry doesn't know the previous file.
    expect(await compare(undefined, off, loaded)).toMatchObject({ state: 'different', loaded });
    expect((await compare(off, on, loaded)).state).toBe('same');
  });
});

describe('the proof', () => {
  /** The master loads its files for `loadingMs`. It logs `line` at once, and then starts a worker if `loads`. */
  async function reload(
    loadingMs: number,
    line: (pid: number) => string,
    loads: boolean,
    workerCount?: number,
  ) {
    const master = startMaster();
    host.texts.set(LOG, `2026/01/01 00:00:00 [emerg] ${master.pid}#0: earlier\n`);
    const poll = await driver
      .proofStrategy(SPEC)
      .captureBaseline(master, forever, { purpose: 'change', workerCount });
    const endMs = host.clock.monotonicMs() + loadingMs;
    host.processes.defers = async () => host.clock.monotonicMs() < endMs;
    host.texts.set(LOG, `${host.texts.get(LOG)}2026/01/01 00:00:01 ${line(master.pid)}\n`);
    if (loads)
      host.clock.schedule(loadingMs, () =>
        host.start('nginx', { parent: master.pid, title: 'nginx: worker process' }),
      );
    const task = {
      os: host,
      poll,
      find: async () => master,
      addresses: [],
      timeoutMs: 3_000,
      healthyForMs: 0,
    };
    const { status, reason, exceeded } = await host.finish(prove(task, master, forever));
    return `${exceeded ?? status}: ${reason}`;
  }
  const own = (pid: number): string => `[emerg] ${pid}#0: bind() failed`;
  const ofLua = (pid: number): string => `[error] ${pid}#0: init_by_lua error`;
  const foreign = (pid: number): string => `[emerg] 1#0: unknown directive "[emerg] ${pid}#"`;

  test.each([
    ["ends with the master's emergency", 20, own, false, new RegExp(`^rejected: ${SERVICE_RELOAD_FAILED}$`)],
    [
      'ends with an error of Lua in the master',
      20,
      ofLua,
      false,
      new RegExp(`^rejected: ${SERVICE_RELOAD_FAILED}$`),
    ],
    ['outlasts an error that Lua only logs', 20, ofLua, true, /^active/],
    ['outlasts an emergency from which it recovers', 1_000, own, true, /^active/],
    ['ignores the emergency of a check', 20, foreign, false, /^proofTimeout: no new workers within 3 s$/],
    ['waits for a large configuration', 20_000, foreign, true, /^active/],
    ['gives up on a master that hangs', 1e9, foreign, false, /^reloadTimeout: no new workers within 3\d s$/],
  ])('%s', async (_title, loadingMs, line, loads, expected) => {
    expect(await reload(loadingMs, line, loads)).toMatch(expected);
  });

  test.each([
    'no more than 1024 processes can be spawned',
    'fork() failed while spawning "worker process" (11: Resource temporarily unavailable)',
  ])('fails despite a new worker after: %s', async (alert) => {
    host.texts.set(MAIN, 'worker_processes 2;');
    expect(await reload(0, (pid) => `[alert] ${pid}#0: ${alert}`, true)).toMatch(
      /^rejected: it couldn't start/,
    );
  });

  test.each([
    ['worker_processes 1;', 8, /^active/],
    ['', 8, /^active/],
    ['worker_processes auto;', 1, /^active/],
    ['worker_processes auto;', 2, /^rejected: it couldn't start/],
  ])('believes an alert only if workers are missing: %j with %i CPUs', async (text, cpus, expected) => {
    host.texts.set(MAIN, text);
    host.processes.onlineCpus = async () => cpus;
    const alert = (pid: number) => `[alert] ${pid}#0: no more than 1024 processes can be spawned`;
    expect(await reload(200, alert, true)).toMatch(expected);
  });

  test('fails if workers are missing, although the log says nothing', async () => {
    expect(await reload(20, foreign, true, 2)).toBe('proofTimeout: only 1 of 2 new workers within 3 s');
  });
});

test('the slots for workers are limited by the table of processes, and by open files', async () => {
  const master = startMaster();
  for (const title of ['worker process', 'worker process', 'worker process is shutting down'])
    host.start('nginx', { parent: master.pid, title: `nginx: ${title}` });
  const slots = async (count: string, logs = 0) => {
    const servers = Array.from(
      { length: logs },
      (_, at) => `server { access_log /${at}; error_log /0; access_log /$host/${at}; }`,
    );
    const text = `${count && `worker_processes ${count};`} http { ${servers.join(' ')} }`;
    return (await analyze([change(MAIN, '', text, 'main')], master)).workerSlots?.(master);
  };
  expect(await slots('auto')).toMatchObject({ free: 1_021, old: 1, needed: 8 });
  expect(await slots('')).toMatchObject({ needed: 1 });
  host.processes.descriptors = async () => ({ limit: 1_024, open: 14 });
  expect(await slots('64')).toMatchObject({ free: 497, old: 1, needed: 64 });
  host.processes.descriptors = async () => ({ limit: 1_024, open: 724 });
  expect(await slots('64', 300)).toMatchObject({ free: 64 });
  expect(await slots('64', 301)).toMatchObject({ free: 63 });
});

describe.each([
  ['in the file', '', 'content_by_php_block { }'],
  ['in the file that includes it', 'content_by_php_block { }', ''],
])('with syntax that confetd does not understand %s', (_where, outer, inner) => {
  test.each([
    ['80 reuseport', '80', 'unknown'],
    ['[::]:80', '[::]:80 ipv6only=off', 'unknown'],
    ['80 reuseport', '80 reuseport; root /a', 'same'],
    ['80', '81 reuseport', 'same'],
  ])('the socket options after a change from %j to %j are %s', async (before, after, state) => {
    host.texts.set(MAIN, `http { ${outer} include sites/*; }`);
    const site = (listen: string): string => `server { listen ${listen}; ${inner} }`;
    const file = change(SITE, site(before), site(after));
    expect((await analyze([file], startMaster())).startupSettings(file, 'before', '').state).toBe(state);
  });
});

describe("nginx's warnings", () => {
  const conflict = 'conflicting server name "a" on 127.0.0.1:80, ignored';

  test('are found in both formats, without other lines', () => {
    const output = `2026/12/29 15:30:01 [warn] 31556#31556: ${conflict}
nginx: [warn] the "user" directive makes sense only if the master process runs with super-user privileges, ignored in /n.conf:1
nginx: the configuration file /n.conf syntax is ok
nginx: [warn] duplicate MIME type "text/html" in /etc/n.conf:2`;
    expect(readNginxWarnings(output)).toMatchObject([
      { text: conflict, path: undefined },
      { text: 'duplicate MIME type "text/html" in /etc/n.conf:2', path: '/etc/n.conf' },
    ]);
  });

  test('are the same in another line and directory, but not in another file or for another port', () => {
    const fingerprints = [
      'x in /etc/n.conf:2',
      'x in /tmp/copy/n.conf:7',
      'x in /etc/other.conf:2',
      conflict,
      conflict.replace('80', '81'),
    ].map((text) => readNginxWarnings(`nginx: [warn] ${text}`)[0]?.fingerprint);
    expect(fingerprints.map((one) => fingerprints.indexOf(one))).toEqual([0, 0, 2, 3, 4]);
  });

  test('are only those of the master process at a reload', () => {
    const log = `2026/12/29 15:30:01 [warn] 7#7: ${conflict}
2026/12/29 15:30:01 [warn] 8#8: *5 an upstream response is buffered to a temporary file`;
    expect(readNginxWarnings(log, 7)).toMatchObject([{ text: conflict }]);
  });
});
