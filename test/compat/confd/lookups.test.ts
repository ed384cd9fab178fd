import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type Child, killChildren } from '../../support/child.ts';
import { scratch, writeFiles } from '../../support/daemon.ts';
import { CAN_ISOLATE, IsolatedHost } from '../../support/isolated-host.ts';
import { DNS_UNANSWERED, FILE_KEPT } from '../../support/messages.ts';
import { confd, peer } from '../../support/peers.ts';
import { CONFETCTL, CONFETD } from '../../support/programs.ts';

const CONFD = confd();
const DNSMASQ = peer('dnsmasq');

const MANY = Array.from({ length: 100 }, (_, at) => `10.1.0.${at + 100}`);
const ZONE = [
  '--host-record=web.one.test,10.0.0.9,fd00::9',
  '--host-record=web.one.test,10.0.0.10',
  '--host-record=web.two.test,10.0.0.2',
  '--host-record=db.two.test,10.0.0.3',
  '--host-record=web.two.test.one.test,10.0.0.4',
  '--host-record=mixed.one.test,fd00::5',
  '--host-record=mixed.two.test,10.0.0.5',
  '--host-record=listed.test,10.0.0.6,fd00::6',
  '--host-record=under_score.test,10.0.0.7',
  '--host-record=xn--bcher-kva.test,10.0.0.8',
  '--host-record=odd.test,::1.2.3.4',
  '--cname=alias.test,web.one.test',
  '--srv-host=_http._tcp.one.test,b.test,80,1,5',
  '--srv-host=_http._tcp.one.test,a.test,9,2,0',
  '--srv-host=_http._tcp.one.test,a.test,10,2,0',
  '--srv-host=_http._tcp.app.two.test,c.test,81',
  '--srv-host=_none._tcp.one.test',
  '--srv-host=web.service.consul,d.test,82',
  '--srv-host=plain.two.test,e.test,83',
  ...MANY.map((address) => `--host-record=many.test,${address}`),
];
const ETC = {
  'resolv.conf': 'nameserver 127.0.0.1\nsearch one.test two.test.\n',
  'nsswitch.conf': 'hosts: files dns\n',
  hosts:
    '127.0.0.1 localhost\n10.9.0.1 Listed.test short # comment\n10.9.0.2\tlisted.test.\nFD00:0::0A six\nwrong bad\n',
};
const WEB = '[10.0.0.10 10.0.0.9 fd00::9]';

/** Calls, each with what confd 0.16.0 prints for it. */
type Cases = Readonly<Record<string, string>>;
const CASES: Cases = {
  'lookupIP "web.one.test"': WEB,
  'lookupIP "WEB.One.test."': WEB,
  'lookupIP "alias.test"': WEB,
  'lookupIP "web"': WEB,
  'lookupIP "web."': '[]',
  'lookupIP "db"': '[10.0.0.3]',
  'lookupIP "web.two.test"': '[10.0.0.2]',
  'lookupIP "none.test"': '[]',
  'lookupIP "many.test"': `[${MANY.join(' ')}]`,
  'lookupIPV4 "web"': '[10.0.0.10 10.0.0.9]',
  'lookupIPV6 "web"': '[fd00::9]',
  'lookupIPV4 "mixed"': '[]',
  'lookupIPV6 "db"': '[]',
  'lookupIP "odd.test"': '[::102:304]',
  'lookupIP "listed.test"': '[10.9.0.1 10.9.0.2]',
  'lookupIP "LISTED.test."': '[10.9.0.1 10.9.0.2]',
  'lookupIPV6 "listed.test"': '[]',
  'lookupIP "short"': '[10.9.0.1]',
  'lookupIP "short."': '[]',
  'lookupIP "six"': '[fd00::a]',
  'lookupIP "comment"': '[]',
  'lookupIP "bad"': '[]',
  'lookupIP "localhost"': '[127.0.0.1]',
  'lookupIP "10.2.3.4"': '[10.2.3.4]',
  'lookupIPV6 "10.2.3.4"': '[]',
  'lookupIP "FD00:0:0::01"': '[fd00::1]',
  'lookupIP "1:0:2:3:4:5:6:7"': '[1:0:2:3:4:5:6:7]',
  'lookupIPV4 "::ffff:10.2.3.4"': '[10.2.3.4]',
  'lookupIP "10.2.3.4."': '[]',
  'lookupIP "127.1"': '[]',
  'lookupIP "0x7f000001"': '[]',
  'lookupIP "[::1]"': '[]',
  'lookupIP ""': '[]',
  'lookupIP "."': '[]',
  'lookupIP "web.one.test:80"': '[]',
  'lookupIP "web.one.test "': '[]',
  'lookupIP "web.one.test\\x00x"': '[]',
  'lookupIP "web..test"': '[]',
  'lookupIP "-web.test"': '[]',
  'lookupIP "bücher.test"': '[]',
  'lookupIP "under_score.test"': '[10.0.0.7]',
  'lookupIP "hidden.onion"': '[]',
  [`lookupIP "${'a'.repeat(64)}.test"`]: '[]',
  [`lookupIP "${'abcd.'.repeat(49)}test"`]: '[]',
  'lookupSRV "http" "tcp" "one.test"': 'a.test.:10/2/0 a.test.:9/2/0 b.test.:80/1/5 ',
  'lookupSRV "http" "tcp" "app"': 'c.test.:81/0/0 ',
  'lookupSRV "http" "tcp" "app."': '',
  'lookupSRV "none" "tcp" "one.test."': '.:1/0/0 ',
  'lookupSRV "" "" "web.service.consul"': 'd.test.:82/0/0 ',
  'lookupSRV "" "" "_http._tcp.app.two.test"': 'c.test.:81/0/0 ',
  'lookupSRV "" "" "plain"': 'e.test.:83/0/0 ',
  'lookupSRV "" "tcp" "web.service.consul"': '',
  'lookupSRV "" "" "web.one.test"': '',
  'lookupSRV "" "" "alias.test"': '',
  'lookupSRV "" "" ""': '',
  'lookupSRV "http" "tcp" ""': '',
  'lookupSRV "a b" "tcp" "one.test"': '',
};
/** What the release of confd prints, which was built with Go 1.10. A build with Go 1.26 parses these addresses differently. */
const RELEASE_CASES: Cases = {
  'lookupIP "fe80::1%lo"': '[]',
  'lookupIP "010.2.3.4"': '[10.2.3.4]',
};
const CONFIGURATIONS: readonly [string, Partial<typeof ETC>, Cases][] = [
  ['a search list', {}, CASES],
  [
    'ndots',
    { 'resolv.conf': `${ETC['resolv.conf']}options rotate ndots:3\n` },
    { 'lookupIP "web.two.test"': '[10.0.0.4]', 'lookupIP "web.two.test."': '[10.0.0.2]' },
  ],
  [
    'a domain',
    { 'resolv.conf': `${ETC['resolv.conf']}domain two.test\n` },
    { 'lookupIP "web"': '[10.0.0.2]' },
  ],
  [
    'a first name server that is down',
    { 'resolv.conf': `nameserver 127.0.0.2\n${ETC['resolv.conf']}` },
    { 'lookupIP "db"': '[10.0.0.3]' },
  ],
  [
    'DNS before files',
    { 'nsswitch.conf': 'hosts: dns files\n' },
    { 'lookupIP "listed.test"': '[10.0.0.6 fd00::6]', 'lookupIP "short"': '[10.9.0.1]' },
  ],
  ['only files', { 'nsswitch.conf': 'hosts: files\n' }, { 'lookupIP "web"': '[]' }],
  [
    'other sources',
    { 'nsswitch.conf': 'hosts: files resolve [!UNAVAIL=return] myhostname\n' },
    { 'lookupIP "web"': WEB },
  ],
];

describe.skipIf(!CAN_ISOLATE || DNSMASQ === undefined)('lookups', { timeout: 120_000 }, () => {
  let host: IsolatedHost;
  beforeEach(async () => {
    host = await IsolatedHost.start();
    await host.setEtc(ETC);
  });
  afterEach(killChildren);

  /** Without `--local`, dnsmasq refuses every query for which it has no record. */
  async function nameServer(...flags: readonly string[]): Promise<Child> {
    const fixed = ['-d', '-C', '/dev/null', '--no-resolv', '--no-hosts', '-z', '-a', '127.0.0.1'];
    const server = host.spawn(0, [DNSMASQ ?? '', ...fixed, ...flags]);
    await server.printed('started');
    return server;
  }

  function project(template: string) {
    const confdir = scratch();
    const dest = join(confdir, 'out');
    writeFiles(confdir, {
      'conf.d/t.toml': `[template]\nsrc = "t.tmpl"\ndest = "${dest}"\nkeys = ["/"]\nsensitive = false\n`,
      'templates/t.tmpl': template,
    });
    return {
      confdir,
      once: (program: readonly string[], ...flags: readonly string[]) =>
        host.run(0, ...program, '-onetime', '-backend', 'env', '-confdir', confdir, ...flags),
      text: () => (existsSync(dest) ? readFileSync(dest, 'utf8') : undefined),
    };
  }

  describe.each([
    ['confetd', [...CONFETD, '--strict'], [['unusual addresses', {}, RELEASE_CASES]]],
    // The release has only Go's own resolver. A build with cgo would leave some lookups to the C library.
    ...(CONFD === undefined ? [] : [['confd', ['env', 'GODEBUG=netdns=go', CONFD], []] as const]),
  ] as const)('of %s', (_, program, more) => {
    test.each([...CONFIGURATIONS, ...more])('with %s', async (_name, etc, cases) => {
      await host.setEtc(etc);
      await nameServer('--local=/#/', '--local=//', ...ZONE);
      const calls = Object.keys(cases);
      const action = (call: string): string =>
        call.startsWith('lookupSRV')
          ? `{{range ${call}}}{{.Target}}:{{.Port}}/{{.Priority}}/{{.Weight}} {{end}}`
          : `{{${call}}}`;
      const { once, text } = project(calls.map(action).join('\n'));
      const { code, stderr } = await once(program);
      expect(code, stderr).toBe(0);
      const lines = text()?.split('\n') ?? [];
      expect(Object.fromEntries(calls.map((call, at) => [call, lines[at]]))).toEqual(cases);
    });

    test('with a name server that refuses the queries for IPv6', async () => {
      await nameServer('--address=/app.test/10.0.0.1');
      const { once, text } = project('{{lookupIP "app.test"}}');
      expect((await once(program)).code).toBe(0);
      expect(text()).toBe('[10.0.0.1]');
    });
  });

  test.each([
    ['is down', async () => {}],
    ['refuses', () => nameServer()],
    ['is silent', async () => (await nameServer()).signal('SIGSTOP')],
  ])('a one-shot only creates files while the name server %s', async (_, start) => {
    await start();
    const { once, text } = project('{{lookupIP "web"}} {{lookupSRV "" "" "web"}}');
    expect([(await once(CONFETD, '--strict')).code, text()]).toEqual([1, undefined]);
    expect(await once(CONFETD)).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('an empty list is used'),
    });
    expect(text()).toBe('[] []');
    expect(await once(CONFETD)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(FILE_KEPT),
    });
  });

  test('a supervised command starts with the file that is kept', async () => {
    const { confdir, text } = project('{{lookupIP "app.test"}}');
    const command = [
      'sh',
      '-c',
      'echo "running with $(cat "$0")"; exec sleep infinity',
      join(confdir, 'out'),
    ];
    const runUntilStarted = async (): Promise<void> => {
      const daemon = host.spawn(0, [...CONFETD, '--backend', 'env', '--confdir', confdir, '--', ...command]);
      await daemon.printed('running with [10.0.0.1]');
      await daemon.end('SIGTERM');
    };
    const server = await nameServer('--local=/#/', '--host-record=app.test,10.0.0.1');
    await runUntilStarted();
    await server.end('SIGTERM');
    await runUntilStarted();
    expect(text()).toBe('[10.0.0.1]');
  });

  test('a daemon keeps the servers during an outage, fails --strict, and recovers by itself', async () => {
    const server = await nameServer('--local=/#/', '--host-record=app.test,10.0.0.1');
    const { confdir, text } = project('{{getv "/a" "0"}} {{lookupIP "app.test"}}');
    const daemon = host.spawn(0, [...CONFETD, '--confdir', confdir, '--data-dir', join(scratch(), 'data')]);
    await daemon.printed('has been updated');
    const put = (...args: readonly string[]) => host.run(0, ...CONFETCTL, 'put', '/a', ...args, '--wait');

    await server.end('SIGTERM');
    expect(await put('1')).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('the last answer is used'),
    });
    expect((await put('2', '--strict')).code).toBe(1);
    // A check uses the daemon's last answers, and has the same warning.
    expect(await put('9', '--check', '--strict')).toMatchObject({
      code: 1,
      stdout: expect.stringContaining(DNS_UNANSWERED),
    });
    expect(text()).toBe('2 [10.0.0.1]');

    const second = await nameServer('--local=/#/', '--host-record=app.test,10.0.0.2');
    await daemon.until(() => text() === '2 [10.0.0.2]', 'the new address');
    expect((await put('3', '--strict')).code).toBe(0);

    await second.end('SIGTERM');
    for (const scope of ['--local', '--hosts=*'])
      expect(await host.run(0, ...CONFETCTL, 'wait', scope)).toMatchObject({
        code: 1,
        stderr: expect.stringContaining(DNS_UNANSWERED),
      });
    await nameServer('--local=/#/', '--host-record=app.test,10.0.0.3');
    expect((await host.run(0, ...CONFETCTL, 'wait', '--local', '--strict')).code).toBe(0);
    expect(text()).toBe('3 [10.0.0.3]');
  });
});
