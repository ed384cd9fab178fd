import { chmodSync, copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { RenderService } from '../../../src/proto/generated/render.ts';
import type { Child } from '../../support/child.ts';
import { eventually, runConfetctl, scratch, writeFiles } from '../../support/daemon.ts';
import { foreignCall } from '../../support/foreign-call.ts';
import { CAN_ISOLATE, IsolatedHost } from '../../support/isolated-host.ts';
import { peer } from '../../support/peers.ts';
import { CONFETCTL, CONFETD } from '../../support/programs.ts';

/** A copy that every account may run. */
const ETCDCTL = join(writable(), 'etcdctl');

const [ROOT, EVE, PRIMARY, SUPPLEMENTARY, NEWCOMER, NAMELESS] = [0, 61_001, 61_002, 61_003, 61_004, 61_005];
const ACCOUNTS = {
  passwd: 'eve:x:61001:61001::/:\npat:x:61002:61000::/:\nsue:x:61003:61003::/:\nnew:x:61004:61004::/:\n',
  group: 'test-admin:x:61000:sue\n',
};
const DENIAL = "eve isn't one";
const SECRET = 'marker-value';
const MEMBER = 'http://127.0.0.1:2379';

let host: IsolatedHost;

/** Returns the body of the response, followed by its status code. */
async function curl(uid: number, ...args: readonly string[]): Promise<string> {
  return (await host.run(uid, 'curl', '-qsg', '--noproxy', '*', '-w', ' %{http_code}', ...args)).stdout;
}

async function etcdctl(uid: number, ...args: readonly string[]): Promise<string> {
  const { stdout, stderr } = await host.run(uid, ETCDCTL, ...args);
  return stdout + stderr;
}

/** A configuration directory that renders /secret, and has a file whose error quotes it despite its name. */
function confdir(): string {
  const directory = scratch();
  const resource = (name: string) =>
    `[template]\nsrc = "${name}"\ndest = "${directory}/${name}.out"\nkeys = ["/secret"]\nsensitive = false\n`;
  writeFiles(directory, {
    'conf.d/good.toml': resource('good'),
    'conf.d/bad.toml': resource('bad'),
    'templates/good': '{{getv "/secret" ""}}\n',
    'templates/bad': '{{getv (getv "/secret" "/secret")}}\n',
  });
  return directory;
}

/** Starts a daemon as root, with the group from the environment, and waits until `url` is healthy. */
async function start(url: string, ...args: readonly string[]): Promise<Child> {
  const command = [...CONFETD, '--data-dir', join(scratch(), 'data'), '--confdir', confdir()];
  const daemon = host.spawn(ROOT, [...command, ...args], { CONFETD_ADMIN_GROUP: 'test-admin' });
  await eventually(async () => expect(await curl(ROOT, `${url}/health`)).toMatch(/ 200$/), {
    what: () => daemon.output,
  });
  return daemon;
}

/** Starts a daemon that is killed when the test ends. */
async function startOther(url: string, ...args: readonly string[]): Promise<void> {
  const daemon = await start(url, '--listen-client-urls', url, ...args);
  onTestFinished(async () => {
    await daemon.end('SIGKILL');
  });
}

describe.skipIf(!CAN_ISOLATE || peer('etcdctl') === undefined)('with --admin-group', () => {
  let other: IsolatedHost;
  beforeAll(async () => {
    copyFileSync(peer('etcdctl') ?? '', ETCDCTL);
    [host, other] = await Promise.all([IsolatedHost.start(ACCOUNTS), IsolatedHost.start()]);
    await start(
      MEMBER,
      ...['--listen-client-urls', 'http://[::]:2379', '--advertise-client-urls', MEMBER],
      ...['--metrics-addr', '127.0.0.1:9100', '--bcrypt-cost', '4'],
    );
    // The addresses are added after the daemon has started. `left` and `right` are two of the host's interfaces on one
    // link.
    await host.sh(`
      ip link add lan type veth peer name lan netns ${other.pid}
      ip link add left type veth peer name right
      for device in lan left right; do ip link set $device addrgenmode none up; done
      ip address add 10.9.0.1/24 dev lan
      ip address add fd09::1/64 dev lan nodad
      ip address add fe80::1/64 dev lan nodad
      ip address add fe80::a/64 dev left nodad
      ip address add fe80::b/64 dev right nodad
      ip route add local 10.8.0.0/16 dev lo`);
    await other.sh(`
      ip link set lan addrgenmode none up
      ip address add 10.9.0.2/24 dev lan
      ip address add fd09::2/64 dev lan nodad
      ip address add fe80::2/64 dev lan nodad`);
    for (const words of [
      ['put', '/secret', SECRET],
      ['user', 'add', 'root:pw'],
      ['user', 'grant-role', 'root', 'root'],
    ])
      expect(await host.run(ROOT, ETCDCTL, ...words)).toMatchObject({ code: 0 });
  });

  test('an ordinary account can neither read nor change keys, by any protocol', async () => {
    const commands = [
      ['get', '/secret'],
      ['put', '/secret', 'changed'],
      ['watch', '/secret', '--rev', '1'],
      ['lease', 'grant', '10'],
      ['member', 'add', 'x', '--peer-urls', 'http://127.0.0.1:1', '--learner'],
      ['user', 'add', 'eve:pw'],
      ['snapshot', 'save', join(writable(), 'snapshot')],
    ];
    for (const words of commands) expect(await etcdctl(EVE, ...words), words.join(' ')).toContain(DENIAL);
    const requests = [
      ['/v2/keys/secret'],
      ['/v2/keys/secret', '-XPUT', '-d', 'value=changed'],
      ['/v2/members'],
      ['/v3/kv/range', '-d', '{"key":"L3NlY3JldA=="}'],
      ['/v3/watch', '-d', '{}'],
      ['/v3/render/status', '-d', '{}'],
      ['/health/../v2/keys/secret', '--path-as-is'],
      ['/ui/%2e%2e/v2/keys/secret', '--path-as-is'],
    ];
    for (const [path, ...args] of requests)
      expect(await curl(EVE, MEMBER + path, ...args), path).toMatch(new RegExp(`${DENIAL}.* 403$`));
    expect(await etcdctl(ROOT, 'get', '/secret')).toContain(SECRET);
  });

  test("endpoint health doesn't take that denial for the answer of a majority", async () => {
    expect(await host.run(EVE, ...CONFETCTL, 'endpoint', 'health')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(DENIAL),
    });
  });

  test('root and members of the group have access, including a newly added member', async () => {
    for (const uid of [ROOT, PRIMARY, SUPPLEMENTARY]) {
      expect(await etcdctl(uid, 'put', '/by', `${uid}`)).toBe('OK\n');
      expect(await curl(uid, `${MEMBER}/v2/keys/secret`)).toContain(SECRET);
    }
    expect(await etcdctl(NAMELESS, 'get', '/secret')).toContain(`no account has the user ID ${NAMELESS}`);
    expect(await etcdctl(NEWCOMER, 'get', '/secret')).toContain("new isn't one");
    await host.sh(`text=$(sed '/^test-admin:/s/$/,new/' /etc/group); echo "$text" > /etc/group`);
    expect(await etcdctl(NEWCOMER, 'get', '/secret')).toContain(SECRET);
  });

  test.each([
    ['127.0.0.2', '127.9.9.9'],
    ['127.0.0.1', '10.9.0.1'],
    ['10.9.0.1', '10.9.0.1'],
    ['10.9.0.1', '10.8.7.6'],
    ['[::1]', 'fd09::1'],
    ['[fd09::1]', 'fd09::1'],
    ['[::ffff:10.9.0.1]', undefined],
    ['[fe80::1%25lan]', undefined],
  ])('is enforced on every address of the host: to %s from %s', async (to, from) => {
    const args = [`http://${to}:2379/v2/keys/secret`, ...(from === undefined ? [] : ['--interface', from])];
    expect(await curl(EVE, ...args)).toContain(DENIAL);
    expect(await curl(SUPPLEMENTARY, ...args)).toContain(SECRET);
  });

  test('a local connection whose owner is unknown is rejected', async () => {
    const unknown = /the owner of this connection is unknown.* 403$/;
    expect(await curl(EVE, '--interface', 'if!lo', `${MEMBER}/v2/keys/secret`)).toMatch(unknown);
    expect(await curl(EVE, 'http://[fe80::b%25left]:2379/v2/keys/secret')).toMatch(unknown);
  });

  test('other hosts are served as before', async () => {
    for (const to of ['10.9.0.1', '[fd09::1]', '[fe80::1%25lan]']) {
      const url = `http://${to}:2379/v2/keys/secret`;
      expect((await other.run(EVE, 'curl', '-qsg', '--noproxy', '*', url)).stdout, to).toContain(SECRET);
    }
  });

  test('health, metrics and the static files of the UI stay open, and contain no values', async () => {
    for (const path of ['/health', '/livez', '/readyz?verbose', '/metrics', '/ui', '/ui/page.js'])
      expect(await curl(EVE, MEMBER + path), path).toMatch(/ 200$/);
    expect(await grpcCall(EVE, MEMBER, '/grpc.health.v1.Health/Check')).toContain('grpc-status: 0');
    await eventually(async () =>
      expect(await curl(ROOT, `${MEMBER}/v3/render/status`, '-d', '{}')).toContain(SECRET),
    );
    for (const url of [MEMBER, 'http://127.0.0.1:9100']) {
      await eventually(async () =>
        expect(await curl(EVE, `${url}/readyz/render`)).toContain('bad.out\tfailed'),
      );
      for (const path of ['/readyz/render', '/health', '/metrics'])
        expect(await curl(EVE, url + path), path).not.toContain(SECRET);
    }
  });

  test('the peer port closes the connections of an ordinary account', async () => {
    expect(await curl(EVE, 'http://127.0.0.1:2380/version')).toBe(' 000');
    expect(await curl(ROOT, 'http://127.0.0.1:2380/version')).not.toBe(' 000');
  });

  test("an ordinary account can't make the status report a second cluster", async () => {
    const [url, peerUrl] = ['http://127.0.0.1:2679', 'http://127.0.0.1:2680'];
    await startOther(url, '--advertise-client-urls', url, '--listen-peer-urls', peerUrl);
    const statusAfterCall = async (uid: number) => {
      await curl(uid, ...foreignCall(peerUrl, 'caller:2380', writable()));
      return (await host.run(ROOT, ...CONFETCTL, '--endpoints', url, 'status')).stdout;
    };
    expect(await statusAfterCall(EVE)).not.toContain('caller:2380');
    expect(await statusAfterCall(PRIMARY)).toContain('caller:2380');
  });

  /** Enables authentication, watches as an ordinary account, and disables it again. */
  async function whileUsersAreEnabled(url: string, more = async () => {}): Promise<void> {
    expect(await etcdctl(ROOT, 'auth', 'enable')).toContain('Enabled');
    const asRoot = ['--endpoints', url, '--user', 'root:pw'];
    expect(await etcdctl(EVE, '--endpoints', url, 'get', '/secret')).toContain('user name is empty');
    expect(await etcdctl(EVE, ...asRoot, 'get', '/secret')).toContain(SECRET);
    await more();
    const watches = [
      host.spawn(EVE, [ETCDCTL, ...asRoot, 'watch', '/watched', '--rev', '1']),
      host.spawn(EVE, [
        'curl',
        '-qsN',
        '--noproxy',
        '*',
        '-u',
        'root:pw',
        `${url}/v2/keys/watched?wait=true&stream=true&waitIndex=1`,
      ]),
    ];
    await etcdctl(ROOT, ...asRoot, 'put', '/watched', 'before');
    for (const watch of watches) await watch.printed('before');
    expect(await etcdctl(ROOT, '--user', 'root:pw', 'auth', 'disable')).toContain('Disabled');
    await Promise.all(watches.map(({ exited }) => exited));
    expect(await etcdctl(EVE, ...asRoot, 'get', '/secret')).toContain(DENIAL);
  }

  test('authentication takes precedence once it is enabled, and disabling it closes the streams of ordinary accounts', () =>
    whileUsersAreEnabled(MEMBER));

  test('a proxy applies the group while its cluster has no authentication, and always for its own files', async () => {
    const proxy = 'http://127.0.0.1:3379';
    await startOther(proxy, '--proxy', 'on');
    expect(await etcdctl(EVE, '--endpoints', proxy, 'get', '/secret')).toContain(DENIAL);
    expect(await curl(EVE, `${proxy}/v2/keys/secret`)).toContain(DENIAL);
    expect(await curl(EVE, `${proxy}/health`)).toMatch(/ 200$/);
    expect(await etcdctl(PRIMARY, '--endpoints', proxy, 'get', '/secret')).toContain(SECRET);
    await whileUsersAreEnabled(proxy, async () => expect(await grpcCall(EVE, proxy)).toContain(DENIAL));
  });

  test('a daemon without a member shows its files only to the group', async () => {
    const url = 'http://127.0.0.1:4379';
    await startOther(url, '--backend', 'etcdv3', '--node', MEMBER, '--watch');
    expect(await grpcCall(EVE, url)).toContain(DENIAL);
    await eventually(async () => expect(await grpcCall(PRIMARY, url)).toContain(SECRET));
    expect(await curl(EVE, `${url}/readyz/render`)).not.toContain(SECRET);
  });

  test('a Unix socket is no way around the group, whatever its mode is', async () => {
    const directory = scratch();
    chmodSync(directory, 0o755);
    const url = 'http://127.0.0.1:7379';
    const [plain = '', secure = '', peers = ''] = ['plain', 'secure', 'peers'].map((name) =>
      join(directory, name),
    );
    await startOther(
      url,
      ...['--listen-client-urls', `unix://${plain},unixs://${secure},${url}`, '--advertise-client-urls', url],
      ...['--listen-peer-urls', `unix://${peers}`, '--auto-tls'],
    );
    for (const path of [plain, secure, peers]) chmodSync(path, 0o777);
    for (const [uid, http, grpc] of [
      [EVE, DENIAL, DENIAL],
      [SUPPLEMENTARY, 'Key not found', 'OK'],
    ] as const) {
      expect(await curl(uid, '--unix-socket', plain, 'http://localhost/v2/keys/none')).toContain(http);
      expect(await curl(uid, '-k', '--unix-socket', secure, 'https://localhost/v2/keys/none')).toContain(
        http,
      );
      expect(await etcdctl(uid, '--endpoints', `unix://${plain}`, 'put', 'a', 'b')).toContain(grpc);
    }
    expect(await curl(EVE, '--unix-socket', peers, 'http://localhost/version')).toBe(' 000');
    expect(await curl(ROOT, '--unix-socket', peers, 'http://localhost/version')).not.toBe(' 000');
  });

  test('a verified client certificate counts as a credential, but TLS alone does not', async () => {
    const certs = join(writable(), 'certs');
    expect(await runConfetctl(['certs', 'init', 'a=127.0.0.1'], { cwd: join(certs, '..') })).toMatchObject({
      code: 0,
    });
    await host.sh(`chmod -R a+rX ${certs}`);
    const [ca = '', cert = '', key = ''] = ['ca.crt', 'client.crt', 'client.key'].map((name) =>
      join(certs, 'a', name),
    );
    for (const [port, trust, expected] of [
      [5379, ['--trusted-ca-file', ca], /Key not found/],
      [6379, [], new RegExp(DENIAL)],
    ] as const) {
      const [plain, secure] = [`http://127.0.0.1:${port}`, `https://127.0.0.1:${port + 1}`];
      await startOther(
        plain,
        ...[
          '--listen-client-urls',
          `${plain},${secure}`,
          '--advertise-client-urls',
          plain,
          '--listen-peer-urls',
          '',
        ],
        ...['--cert-file', join(certs, 'a/server.crt'), '--key-file', join(certs, 'a/server.key'), ...trust],
      );
      const args = ['--cacert', ca, '--cert', cert, '--key', key, `${secure}/v2/keys/none`];
      expect(await curl(EVE, ...args)).toMatch(expected);
      expect(await curl(PRIMARY, ...args)).toContain('Key not found');
    }
  });
});

/**
 * Makes a gRPC call with an empty request. It uses curl because ordinary accounts may be unable to read this checkout.
 */
async function grpcCall(uid: number, url: string, path: string = RenderService.status.path): Promise<string> {
  const emptyMessage = join(writable(), 'request');
  writeFileSync(emptyMessage, Buffer.alloc(5));
  const grpc = ['--http2-prior-knowledge', '-i', '-H', 'content-type: application/grpc'];
  return await curl(uid, ...grpc, '--data-binary', `@${emptyMessage}`, url + path);
}

function writable(): string {
  const directory = scratch();
  chmodSync(directory, 0o777);
  return directory;
}

describe.skipIf(!CAN_ISOLATE)('without the name of a group', () => {
  /** Starts a member with a secret, on a host of its own. */
  async function startAs(uid: number, ...args: readonly string[]): Promise<Child> {
    host = await IsolatedHost.start(ACCOUNTS);
    const directory = writable();
    const command = [...CONFETD, '--data-dir', join(directory, 'data'), '--confdir', directory, ...args];
    const daemon = host.spawn(uid, command, { CONFETD_RUNTIME_DIR: directory });
    onTestFinished(async () => {
      await daemon.end('SIGKILL');
    });
    await eventually(async () =>
      expect(await curl(ROOT, `${MEMBER}/v2/keys/secret`, '-XPUT', '-d', `value=${SECRET}`)).toContain(
        SECRET,
      ),
    );
    return daemon;
  }

  test.each([ROOT, PRIMARY])("only root and the daemon's account %i are served", async (uid) => {
    await startAs(uid);
    const refusal = /eve isn't one of them: use sudo, or start confetd with --admin-group GROUP/;
    expect(await curl(uid, `${MEMBER}/v2/keys/secret`)).toContain(SECRET);
    expect(await curl(EVE, `${MEMBER}/v2/keys/secret`)).toMatch(refusal);
    expect(await curl(EVE, `${MEMBER}/v3/kv/range`, '-d', '{"key":"L3NlY3JldA=="}')).toMatch(refusal);
    expect((await host.run(EVE, ...CONFETCTL, 'get', '/secret')).stderr).toMatch(refusal);
    expect(await curl(EVE, 'http://127.0.0.1:2380/version')).toBe(' 000');
    expect(await curl(EVE, `${MEMBER}/health`)).toMatch(/ 200$/);
  });

  test('a store proxy has the same gate, and the link of --demo admits single requests', async () => {
    await startAs(ROOT);
    const url = 'http://127.0.0.1:3379';
    const flags = ['--proxy', 'on', '--listen-client-urls', url, '--demo', '--confdir', scratch()];
    const proxy = host.spawn(ROOT, [...CONFETD, '--data-dir', join(scratch(), 'data'), ...flags]);
    onTestFinished(async () => {
      await proxy.end('SIGKILL');
    });
    const token = (await proxy.printed(/#token=\w{32}/)).slice(-32);
    const [v2, v3] = [[`${url}/v2/keys/secret`], [`${url}/v3/kv/range`, '-d', '{"key":"L3NlY3JldA=="}']];
    const withToken = (text: string) => ['-H', `confetd-page-token: ${text}`];
    for (const request of [v2, v3]) {
      expect(await curl(EVE, ...withToken('0'.repeat(32)), ...request)).toContain(DENIAL);
      // curl sends both requests on one connection.
      expect(
        await curl(EVE, ...withToken(token), ...request, '--next', '--noproxy', '*', ...request),
      ).toMatch(new RegExp(` 200{.*${DENIAL}`));
    }
  });

  test("'*' admits all accounts", async () => {
    await startAs(ROOT, '--admin-group', '*');
    expect(await curl(NAMELESS, `${MEMBER}/v2/keys/secret`)).toContain(SECRET);
    expect(await curl(EVE, 'http://127.0.0.1:2380/version')).not.toBe(' 000');
  });
});
