import { describe, expect, test } from 'vitest';
import { assumedConfigOf } from '../../../../../src/render/confdir/index.ts';
import { load } from '../../../../../src/render/confdir/load.ts';
import { notRunning } from '../../../../../src/render/model/index.ts';
import { EXPECTED_TEXT, RELOAD_CMD_PER_FILE, UNKNOWN_RECIPE } from '../../../../support/messages.ts';
import { reasonText } from '../../../../support/reasons.ts';
import { loadResource, problems, root, template, useDirectory, write } from '../temporary-confdir.ts';

useDirectory();

const MAIN = ['[template]', 'src = "nginx.hbs"', 'dest = "/etc/nginx/nginx.conf"'];

async function resource(...lines: readonly string[]) {
  const found = await loadResource([...lines, ''].join('\n'), { cwd: '/srv', env: { PORT: '81' } });
  if (found === undefined) throw new Error('no resource');
  return found;
}

describe('service', () => {
  test('gets the commands, the reload and the proof from its recipe', async () => {
    const found = await resource(...MAIN, 'service = "nginx"', 'reload_cmd_timeout = "9s"');
    expect(found).toMatchObject({
      checkCmd: 'nginx -t -c {{src|quoted}} "$@"',
      verifyCmd: undefined,
      combinedVerifyCmd: 'nginx -t -c /etc/nginx/nginx.conf "$@"',
      reloadCmd: undefined,
      minReloadIntervalMs: undefined,
      service: {
        name: 'nginx',
        id: 'nginx',
        programs: ['nginx', 'openresty', 'angie'],
        pidFile: '/run/nginx.pid',
        unit: 'nginx.service',
        reload: { signal: 'SIGHUP' },
        startCmd: 'nginx "$@" -c /etc/nginx/nginx.conf',
        proof: { type: 'workers', title: '^(nginx|angie): worker process( #\\d+)?$' },
        probe: undefined,
        reloadTimeoutMs: 9_000,
        proofTimeoutMs: 3_000,
      },
    });
  });

  test('verifies the whole configuration after the swap of a file that is only a part of it', async () => {
    const found = await resource(...MAIN.slice(0, 2), 'dest = "/etc/nginx/a.conf"', 'service = "nginx"');
    expect(found).toMatchObject({
      checkCmd: undefined,
      verifyCmd: 'nginx -t -c /etc/nginx/nginx.conf "$@"',
    });
  });

  test('is a separate instance if the main file is elsewhere, with its other files next to it', async () => {
    const found = await resource(...MAIN.slice(0, 2), 'dest = "x/nginx.conf"', 'service = "nginx"');
    expect(found).toMatchObject({
      checkCmd: 'nginx -t -c {{src|quoted}} "$@"',
      verifyCmd: undefined,
      mainFileHint:
        '/srv/x/nginx.conf is assumed to be the main file of nginx. If /etc/nginx/nginx.conf includes it, write service = { name = "nginx", config = "/etc/nginx/nginx.conf" }',
      service: {
        id: 'nginx config=/srv/x/nginx.conf',
        pidFile: '/srv/x/nginx.pid',
        logFile: '/srv/x/error.log',
        unit: undefined,
        startCmd: 'nginx "$@" -c /srv/x/nginx.conf',
      },
    });
    const haproxy = await resource(
      ...['[[group]]', 'service = { name = "haproxy", pid_file = "a.pid" }'],
      ...['[[group.template]]', 'src = "a"', 'dest = "/x/haproxy.cfg"'],
    );
    expect(haproxy).toMatchObject({
      checkCmd: 'haproxy -c -f {{src|quoted}} "$@"',
      service: { pidFile: '/srv/a.pid', proof: { socket: '/x/haproxy-master.sock' } },
    });
  });

  test.each([
    ['below the default directory', 'dest = "/etc/nginx/sites/nginx.conf"', 'service = "nginx"'],
    [
      'with a config of its own',
      'dest = "/srv/nginx.conf"',
      'service = { name = "nginx", config = "/etc/nginx/nginx.conf" }',
    ],
    ['for each item', 'dest = "/srv/{{name}}/nginx.conf"', 'for_each = "/sites/*"\nservice = "nginx"'],
  ])('is the default instance for a file with the name of the main file %s', async (_where, ...lines) => {
    const found = await resource(...MAIN.slice(0, 2), ...lines);
    expect(found).toMatchObject({
      verifyCmd: 'nginx -t -c /etc/nginx/nginx.conf "$@"',
      service: { id: 'nginx' },
    });
  });

  test('has settings: relative paths are resolved like dest, and another instance has another id', async () => {
    const found = await resource(
      ...['[template]', 'src = "a"', 'dest = "out/nginx.conf"'],
      'service = { name = "nginx", config = "./out/nginx.conf", pid_file = "\x24{PORT}.pid", log_file = "", options = "-q" }',
    );
    expect(found.checkCmd).toBe('nginx -q -t -c {{src|quoted}} "$@"');
    expect(found.service).toMatchObject({
      id: 'nginx config=/srv/out/nginx.conf',
      pidFile: '/srv/81.pid',
      logFile: undefined,
      startCmd: 'nginx "$@" -q -c /srv/out/nginx.conf',
    });
  });

  test('checks a file before the swap if the service needs no main file for that', async () => {
    const found = await resource(
      ...MAIN.slice(0, 2),
      'dest = "/etc/hosts.d/web"',
      'service = "dnsmasq-hosts"',
    );
    expect(found).toMatchObject({
      checkCmd: expect.stringContaining('{{src|quoted}}'),
      verifyCmd: undefined,
    });
  });

  test('has settings whose defaults contain others', async () => {
    const found = await resource(...MAIN, 'service = { name = "php-fpm", version = "8.4" }');
    expect(found.service).toMatchObject({
      id: 'php-fpm config=/etc/php/8.4/fpm/php-fpm.conf',
      programs: ['php-fpm8.4'],
      pidFile: '/run/php/php8.4-fpm.pid',
    });
  });

  test('has its commands overridden by those of the resource', async () => {
    const own = ['check_cmd = "c {{src}}"', 'verify_cmd = "v"', 'reload_cmd = "r"'];
    const found = await resource(...MAIN, 'service = "nginx"', ...own);
    expect(found).toMatchObject({
      checkCmd: 'c {{src}}',
      verifyCmd: 'v',
      combinedVerifyCmd: undefined,
      reloadCmd: 'r',
    });
    expect(found.service).toMatchObject({ reload: { command: 'r' }, proof: { type: 'workers' } });
  });

  test('is any systemd unit', async () => {
    const found = await resource(...MAIN, 'service = "my app.service"');
    expect(found.service).toMatchObject({
      name: 'my app.service',
      id: 'my app.service',
      unit: 'my app.service',
      reload: { command: "systemctl reload 'my app.service'" },
      proof: { type: 'query' },
    });
    const named = await resource(...MAIN, 'service = { name = "systemd", unit = "a.service" }');
    expect(named.service).toMatchObject({ name: 'systemd', id: 'systemd unit=a.service', unit: 'a.service' });
  });

  test('has a probe', async () => {
    const probe =
      'probe = { http = "http://127.0.0.1:\x24{PORT}/", host = "a", tcp = "[::1]:80", command = ["a"], timeout = 2 }';
    const found = await resource(...MAIN, 'service = "nginx"', probe);
    expect(found.probe).toEqual({
      http: 'http://127.0.0.1:81/',
      host: 'a',
      tcp: '[::1]:80',
      command: ['a'],
      timeoutMs: 2_000,
    });
  });

  test.each([
    ['nginx', 'http://shop.test/'],
    ['nginx', 'http://10.0.0.1.shop.test/'],
    ['nginx', 'http://localhost.shop.test/'],
    ['haproxy', 'http://127.0.0.1/'],
  ])('%s needs no host for a probe of %s', async (name, http) => {
    expect(await problems(template(`service = "${name}"\nprobe = { http = "${http}" }`))).toEqual([]);
  });

  test('reloads once for a group, whose files can only be checked together', async () => {
    const group = (...files: readonly string[]) => [
      '[[group]]',
      'service = "nginx"',
      ...files.flatMap((dest) => ['[[group.template]]', 'src = "a"', `dest = "/etc/nginx/${dest}"`]),
    ];
    const verifyCmd = 'nginx -t -c /etc/nginx/nginx.conf "$@"';
    await write('a.toml', group('nginx.conf', 'a.conf').join('\n'));
    const { resources, problems } = await load(root);
    expect(problems).toEqual([]);
    expect(resources).toMatchObject([
      { checkCmd: undefined, verifyCmd, service: { id: 'nginx' } },
      { checkCmd: undefined, verifyCmd, service: { id: 'nginx' } },
    ]);
    expect(await resource(...group('nginx.conf'))).toMatchObject({
      checkCmd: 'nginx -t -c {{src|quoted}} "$@"',
      verifyCmd: undefined,
    });
  });
});

describe('a problem with a service', () => {
  test.each([
    ['service = "ngnix"', `4:11 error ${UNKNOWN_RECIPE} "ngnix": did you mean "nginx"?`],
    ['service = "../nginx"', new RegExp(String.raw`^4:11 error ${UNKNOWN_RECIPE} "\.\./nginx": `)],
    [
      'service = "billing"',
      `4:11 error ${UNKNOWN_RECIPE} "billing": name a systemd unit such as "billing.service", or write the recipe services/billing.toml next to conf.d`,
    ],
    ['service = 1', `4:11 error service is 1: ${EXPECTED_TEXT} service = "…"`],
    ['service = { config = "a" }', /^4:1 error name is missing: write service = \{ name = "nginx", … \}/],
    ['service = { name = "nginx", optoins = "" }', '4:29 error unknown key optoins: did you mean options?'],
    ['service = { name = "nginx", config = 1 }', /^4:38 error config is 1: expected text in quotes/],
    [
      'service = "systemd"',
      '4:11 error systemd needs a unit: write service = { name = "systemd", unit = "…" }',
    ],
    ['probe = { tcp = "a:1" }', /^4:9 error probe requires a service: write service = "nginx"/],
    ['service = "nginx"\nprobe = { tcp = "a:1", status = 200 }', /error status requires http/],
    [
      'service = "nginx"\nprobe = { http = "http://a/", host = "http://b" }',
      /error host is .*: expected a name/,
    ],
    ['service = "nginx"\nprobe = { http = "http://a/", host = "{{name}}" }', /error host has a placeholder/],
    ...['http://127.0.0.1:81/health', 'HTTPS://[::1]', 'http://ann:pw@10.0.0.1?a', 'http://localhost/'].map(
      (http): [string, RegExp] => [
        `service = "nginx"\nprobe = { http = "${http}" }`,
        /^5:9 error probe needs a host, or nginx's default site may answer/,
      ],
    ),
    ['service = "nginx"\nprobe = {}', /^5:9 error probe is empty: write http = "…"/],
    ['service = "nginx"\nprobe = { http = "a/b" }', /^5:18 error http is "a\/b": expected a URL such as/],
    ['service = "nginx"\nprobe = { tcp = "a:0" }', /^5:17 error tcp is "a:0": expected HOST:PORT/],
    [
      'service = "nginx"\nrollback_on_reload_failure = true',
      /^5:30 error a service always gets its previous file back/,
    ],
    ['service = "nginx"\nreload_cmd = "a {{.dest}}"', new RegExp(`^5:14 error ${RELOAD_CMD_PER_FILE}`)],
  ])('names line, column and key: %s', async (line, expected) => {
    const found = await problems(template(line));
    expect(found).toHaveLength(1);
    expect(found[0]).toMatch(expected);
  });
});

test.each([
  ['"nginx"', "starts. If its main file isn't /etc/nginx/nginx.conf, set the service's config"],
  ['{ name = "nginx", config = "/etc/nginx/nginx.conf" }', 'starts'],
])('with service = %s, the warning about a stopped service ends with %j', async (service, end) => {
  const found = await resource(...MAIN.slice(0, 2), 'dest = "/opt/a.conf"', `service = ${service}`);
  const warning = notRunning('nginx', 'stopped', {
    assumedConfig: found && assumedConfigOf(found),
    isOptional: false,
  });
  expect(reasonText(warning).slice(-end.length)).toBe(end);
});

test.each([
  ['/etc/nginx/nginx.conf', 'nginx', undefined],
  ['/opt/conf/haproxy.cfg', 'haproxy', undefined],
  ['/opt/conf/nginx.conf', 'nginx', true],
])('beside %s of %s, the instance of a file of nginx is assumed: %s', async (main, service, expected) => {
  const table = (dest: string, name: string) =>
    `[[template]]\nsrc = "a"\ndest = "${dest}"\nservice = "${name}"\n`;
  await write('a.toml', table('/a/a.pem', 'nginx') + table(main, service));
  const { resources } = await load(root);
  expect(resources.map((one) => one.isInstanceAssumed)).toEqual([expected, undefined]);
});
