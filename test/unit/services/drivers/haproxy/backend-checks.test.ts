import { describe, expect, test } from 'vitest';
import {
  findBackendsAtRisk,
  readBackendResults,
} from '../../../../../src/services/drivers/haproxy/backend-checks.ts';
import { parseCommandLine } from '../../../../../src/services/drivers/haproxy/configuration/command-line.ts';
import { ConfigurationReader } from '../../../../../src/services/drivers/haproxy/configuration/configuration.ts';
import { CommandSocket } from '../../../../../src/services/drivers/haproxy/runtime/command-socket.ts';
import { SimulatedHost } from '../../simulated-host.ts';
import { haproxySpec } from './driver-rig.ts';

const [A, B] = ['server a 10.0.0.1:80 check', 'server b 10.0.0.2:80 check'];
const WEB = `listen web\n${A}\n${B}`;
const CHECK = 'option httpchk GET /health';
const forever = new AbortController().signal;

/**
 * A HAProxy with the servers `a` and `b` in `web`, of which those in `up` are up; with null, it can't be asked. `rows` are
 * those of `show stat`.
 */
async function haproxy(before: string, after: string, up: string | null = 'ab', rows = '', dest?: string) {
  const os = new SimulatedHost();
  os.texts.set('/haproxy.cfg', `${after}\n`);
  const states = ['a', 'b'].map((name) => `7 web ${name} ${up?.includes(name) ? 2 : 0} 1`);
  const request = async (_path: string, command: string): Promise<string> =>
    command.startsWith('show stat ')
      ? `# pxname,svname,status,check_status,check_code,\n${rows.replace(/.+/g, 'web,$&,')}`
      : ['1', '# be_id be_name srv_name srv_op_state srv_uweight', ...states].join('\n');
  const socket = new CommandSocket('', 'worker', { request }, os.clock);
  const connector = {
    async connectToWorker() {
      if (up === null) throw new Error('no answer');
      return { socket, master: undefined, recipient: undefined };
    },
  };
  const invocation = {
    ...parseCommandLine('haproxy -f /haproxy.cfg'),
    isRunning: true,
    root: '',
    directory: '/',
  };
  const files = [
    { dest: '/haproxy.cfg', before: Buffer.from(`${before}\n`), after: Buffer.from(`${after}\n`) },
    ...(dest
      ? [{ dest, role: 'fragment', before: Buffer.from('PORT=1'), after: Buffer.from('PORT=2') }]
      : []),
  ];
  const configuration = await os.finish(new ConfigurationReader(os).read(invocation, files));
  const [main, deps] = [os.start('haproxy'), { os, connector }];
  const query = { spec: haproxySpec, main, names: ['web'] };
  return {
    atRisk: async () =>
      (await os.finish(findBackendsAtRisk({ main, files }, configuration, deps, forever))).map(
        ({ name, hadServerUp }) => ({ name, hadServerUp }),
      ),
    async state(sinceReloadMs = 0, sinceUpdateMs = new Map<string, number>()) {
      const found = await os.finish(
        readBackendResults({ ...query, sinceReloadMs, sinceUpdateMs }, configuration, deps, forever),
      );
      if (found?.has('web') === false) return 'passed';
      return found?.get('web') === undefined ? 'pending' : 'failed';
    },
  };
}

describe('a backend that comes into use', () => {
  const using = (name: string) => `frontend main\ndefault_backend ${name}\nbackend other`;
  const web = `\nbackend web\n${A}\n${B}`;

  test.each([
    ['is at risk if its servers are down', web, '', [{ name: 'web', hadServerUp: true }]],
    ["isn't at risk if a server is up", web, 'b', []],
    ["isn't at risk if HAProxy can't be asked", web, null, []],
    ['has lost nothing if it is new', '', '', [{ name: 'web', hadServerUp: false }]],
  ])('%s', async (_name, before, up, expected) => {
    expect(await (await haproxy(using('other') + before, using('web') + web, up)).atRisk()).toEqual(expected);
  });
});

describe('the backends that a reload puts at risk', () => {
  const tracking = `listen web\nserver a 10.0.0.1:80 track checks/a\nbackend checks\n${A}`;
  const template = 'listen web\nserver-template s 2 web.test:80 check';

  test.each([
    ['a new check', WEB, `${WEB}\n${CHECK}`],
    ['a check in the defaults', WEB, `defaults\n${CHECK}\n${WEB}`],
    ['a port in default-server', WEB, `defaults\ndefault-server port 81\n${WEB}`],
    ['another expected answer', `${WEB}\n${CHECK}`, `${WEB}\n${CHECK}\nhttp-check expect status 204`],
    ['TLS', WEB, WEB.replaceAll('check', 'check ssl')],
    ['other ports', WEB, WEB.replaceAll(':80', ':81')],
    [
      'another value of a variable',
      `global\nsetenv P 1\nsetenv Q "$P"\n${WEB}\ndefault-server port 1\noption httpchk "/$Q"`,
      `global\nsetenv P 2\nsetenv Q "$P"\n${WEB}\ndefault-server port 1\noption httpchk "/$Q"`,
    ],
    ['checks where there were none', WEB.replaceAll(' check', ''), WEB],
    ['the check of a tracked server', tracking, `${tracking}\n${CHECK}`],
    ['the check of a server-template', template, `${template}\n${CHECK}`],
    ['a check beside a backup without one', WEB, `${WEB}\nserver sorry 10.0.0.3:80 backup\n${CHECK}`],
  ])('include one with %s', async (_name, before, after) => {
    expect(await (await haproxy(before, after)).atRisk()).toEqual([{ name: 'web', hadServerUp: true }]);
  });

  test.each([
    ['a timeout and a comment', WEB, `${WEB}\ntimeout server 5s # longer`],
    ['a variable that it ignores', `global\nsetenv P 1\n${WEB}`, `global\nsetenv P 2\n${WEB}`],
    ['weights and limits', WEB, WEB.replaceAll('check', 'check weight 5 maxconn 10')],
    ['other names', WEB, WEB.replaceAll('server ', 'server x')],
    ['a removed server', WEB, `listen web\n${B}`],
    ['an unchanged server that is up', WEB, `${WEB} port 81`],
    ['removed checks', WEB, `${WEB.replaceAll(' check', '')}\n${CHECK}`],
    ['a server without checks', WEB, `${WEB}\nserver c 10.0.0.3:80\n${CHECK}`],
    ['no requests', WEB, `${WEB.replace('listen', 'backend')}\n${CHECK}`],
    ['a neighbour whose check changes', WEB, `${WEB}\nbackend other\n${A}\n${CHECK}`],
  ])('leave out one with %s', async (_name, before, after) => {
    expect(await (await haproxy(before, after)).atRisk()).toEqual([]);
  });

  test.each([
    ['ca-file /tls/ca.pem', '/tls/ca.pem', 1],
    ['ca-file ca.pem', '/tls/ca.pem', 1],
    ['ca-file /tls', '/tls/ca.pem', 1],
    ['ca-file "$CA"', '/tls/ca.pem', 1],
    ['crl-file /tls/crl.pem', '/tls/crl.pem', 1],
    ['crt /tls/client.pem', '/tls/client.pem.key', 1],
    ['crt @own/client', '/tls/stored.key', 1],
    ['port "$PORT"', '/etc/default/haproxy', 1],
    ['ca-file /tls/ca.pem', '/tls/site.pem', 0],
  ])('with %j and a change of %s are %d', async (options, dest, count) => {
    const store = 'crt-store own\nload crt /tls/a.pem key /tls/stored.key alias client';
    const text = `global\nsetenv CA /tls/ca.pem\n${store}\ndefaults\ndefault-server ${options}\n${WEB}`;
    expect(await (await haproxy(text, text, 'ab', '', dest)).atRisk()).toHaveLength(count);
  });

  test.each([`listen web\n${B}`, `listen web\n${A} weight 0\n${B}`])(
    'include one that loses its only server that is up: %j',
    async (after) => {
      expect(await (await haproxy(WEB, after, 'a')).atRisk()).toEqual([{ name: 'web', hadServerUp: true }]);
    },
  );

  test('depend on the servers that are up', async () => {
    const atRisk = async (up: string) => (await haproxy(WEB, `${WEB} port 81`, up)).atRisk();
    expect(await atRisk('b')).toEqual([{ name: 'web', hadServerUp: true }]);
    expect(await atRisk('')).toEqual([{ name: 'web', hadServerUp: false }]);
  });

  test.each([
    ['backup', false],
    ['check backup', true],
  ])('with only a server with %j up, had one up: %s', async (options, hadServerUp) => {
    const before = `listen web\n${A}\nserver b 10.0.0.2:80 ${options}`;
    const { atRisk } = await haproxy(before, `${before}\n${CHECK}`, 'b');
    expect(await atRisk()).toEqual([{ name: 'web', hadServerUp }]);
  });

  test.each([
    ['', false],
    [`listen web\n${A} disabled`, false],
    [WEB, true],
  ])("go by the previous file %j if HAProxy can't be asked", async (before, hadServerUp) => {
    const { atRisk } = await haproxy(before, `${WEB}\n${CHECK}`, null);
    expect(await atRisk()).toEqual([{ name: 'web', hadServerUp }]);
  });
});

describe('the answer of the checks', () => {
  const stateOf = async (text: string, rows: string, ms?: number) =>
    (await haproxy(text, text, '', rows)).state(ms);
  const FAILED = 'a,DOWN,L7STS,404';

  test.each([
    ['a,UP 1/3,INI,\nb,UP 1/3,INI,', 'pending'],
    [`${FAILED}\nb,UP 1/3,* INI,`, 'pending'],
    [`${FAILED}\nb,UP,L7OK,200`, 'passed'],
    [`${FAILED}\nb,UP 2/3,L7STS,500`, 'pending'],
    [`${FAILED}\nb,DOWN 1/2,L7OK,200`, 'pending'],
    [`${FAILED}\nb,DOWN,L4CON,`, 'failed'],
    [`${FAILED}\nb,MAINT,,`, 'failed'],
    [`${FAILED}\nb,DRAIN,L7OK,200`, 'failed'],
    ['a,no check,,\nb,no check,,', 'passed'],
    ['a,MAINT (resolution),,\nb,MAINT (resolution),,', 'pending'],
  ])('to %j is %s', async (rows, state) => {
    expect(await stateOf(WEB, rows)).toBe(state);
  });

  test.each([
    [100, 'pending'],
    [3_000, 'passed'],
  ])('%d ms after a server has got another address without a reload is %s', async (ms, state) => {
    const web = await haproxy(WEB, WEB, '', `${FAILED}\nb,UP,L7OK,200`);
    expect(await web.state(60_000, new Map([['web/b', ms]]))).toBe(state);
  });

  test.each([
    ['a,UP,L7OK,0\nb,UP,L7OK,0', 4_000, 'pending'],
    ['a,DOWN,L7STS,0\nb,DOWN,L7STS,0', 4_000, 'pending'],
    ['a,UP,L7OK,200\nb,DOWN,L7STS,0', 0, 'passed'],
    ['a,UP,* L4OK,\nb,DOWN,L4CON,', 6_000, 'pending'],
    ['a,UP,L4OK,\nb,DOWN,L4CON,', 6_000, 'passed'],
    // HAProxy may delay the first check of `b` by the interval of `a`.
    ['a,MAINT,,\nb,UP,L4OK,', 4_000, 'pending'],
  ])('with a server state file, to %j after %d ms is %s', async (rows, ms, state) => {
    const text = `listen web\nload-server-state-from-file global\n${A} inter 5s\n${B} inter 100ms`;
    expect(await stateOf(text, rows, ms)).toBe(state);
  });
});
