// What the driver answers if a file or a response of HAProxy is unreadable or too large.
import { X509Certificate } from 'node:crypto';
import { beforeEach, describe, expect, test } from 'vitest';
import { Resolver, Targets } from '../../../../../src/services/drain/targets.ts';
import type { ProcessInfo } from '../../../../../src/services/os/operating-system.ts';
import type { FileChange } from '../../../../../src/services/types.ts';
import { issueKeyPair } from '../../../../e2e/services/tls.ts';
import { SimulatedHost, systemError } from '../../simulated-host.ts';
import { DriverRig, STATS, haproxySpec as spec } from './driver-rig.ts';

const { signal } = new AbortController();
const COLUMNS = 'be_id be_name srv_name srv_addr srv_port srv_uweight srv_admin_state srv_check_state';
const SERVER = 'server a 10.0.0.1:80';

let host: SimulatedHost;
let main: ProcessInfo;
let rig: DriverRig;
let denied: Set<string>;
/** The last three columns of the server web/a. */
let state: string | Error;

beforeEach(() => {
  host = new SimulatedHost();
  main = host.start('haproxy', { title: 'haproxy -f /main.cfg -f /other.cfg -f /conf.d' });
  denied = new Set();
  state = '1 0 0';
  host.texts.set('/other.cfg', '').set('/conf.d', '');
  const original = { ...host.files };
  host.files.read = async (path, maxBytes = 0) => {
    if (denied.has(path)) throw systemError('EACCES');
    if ((host.texts.get(path)?.length ?? 0) > maxBytes) throw new Error('too large');
    return original.read(path);
  };
  host.files.expand = async () => [];
  host.files.list = (path) =>
    denied.has(path) ? Promise.reject(systemError('EACCES')) : original.list(path);
  host.files.identify = async (path) => {
    const identity = await original.identify(path);
    return identity && { ...identity, isDirectory: path === '/conf.d' };
  };
  host.unixSockets.set(STATS, (command) => {
    if (command.startsWith('show stat')) return '# pxname,svname,status,check_status,\nweb,a,DOWN,L4CON,';
    if (!command.startsWith('show servers')) return `Pid: ${main.pid}\n`;
    if (state instanceof Error) throw state;
    return `1\n# ${COLUMNS}\n1 web a 10.0.0.1 80 ${state}\n`;
  });
  rig = new DriverRig(host);
});

const finish = <T>(result: T | Promise<T>): Promise<T> => host.finish(Promise.resolve(result));

describe('a new value of a map', () => {
  const RULE = 'use_backend %[path,map(/a.map)]';

  test.each([
    [`frontend f\n${RULE}`, 1],
    [`frontend f\n${RULE}\nlisten new\n${SERVER}`, 0],
    [`frontend f\n${RULE}\nbackend "$NAME"`, 0],
    [`frontend f\n${RULE}\ndefault_backend web`, 0],
    [`defaults\ndefault_backend web\nfrontend f\n${RULE}`, 0],
    [`frontend f\ndisabled\n${RULE}`, 0],
    [`listen f\n${RULE}\n${SERVER}`, 0],
    [`frontend f\nuse_backend be_%[path,map(/a.map)]\nbackend be_new\n${SERVER}`, 0],
    ['frontend f\nuse_backend %[path,map(/a.map),upper]', 0],
  ])('with %j has %i warnings, and none if a file is unreadable', async (text, count) => {
    host.texts.set('/main.cfg', `${text}\nbackend web\n${SERVER}\n`).set('/a.map', 'a web\n');
    const files = [{ dest: '/a.map', before: Buffer.from('a web\n'), after: Buffer.from('a new\n') }];
    expect((await finish(rig.analyze(files, main))).warnings).toHaveLength(count);
    denied.add('/other.cfg');
    expect((await finish(new DriverRig(host).analyze(files, main))).warnings).toBeUndefined();
  });
});

describe('a drain', () => {
  const BY_MAP = `frontend f\nuse_backend %[path,map(/a.map)]\nbackend web\n${SERVER}`;

  async function routes(text: string): Promise<string | undefined> {
    host.texts.set('/main.cfg', text);
    const targets = new Targets([{ host: '10.0.0.1', port: 80 }], new Resolver(host));
    return (await finish(rig.driver.routing?.({ spec, main, targets }, signal)))?.routes.join();
  }

  test.each(['/other.cfg', '/conf.d'])('by weight 0 needs %s, which may have persistence', async (path) => {
    state = '0 0 0';
    expect(await routes(`listen web\n${SERVER} weight 0`)).toBe('');
    denied.add(path);
    rig = new DriverRig(host);
    expect(await routes(`listen web\n${SERVER} weight 0`)).toContain(`can't read ${path}`);
    state = '1 1 0';
    expect(await routes(`listen web\n${SERVER} disabled`)).toBe('');
  });

  test('by host name names a file that may have resolvers, whereas one by address goes on', async () => {
    host.texts.set('/main.cfg', `listen web\n${SERVER}`);
    const servers = (asked: readonly ProcessInfo[]) =>
      finish(rig.driver.servers?.({ spec, main, replaced: [], asked }, signal));
    denied.add('/other.cfg');
    await expect(servers([main])).rejects.toThrow("can't read /other.cfg");
    expect((await servers([]))?.servers).not.toEqual([]);
  });

  test("follows a map of 6 MB, and names one that it can't read", async () => {
    host.texts.set('/a.map', `/${'a'.repeat(52)} green\n`.repeat(100_000));
    expect(await routes(BY_MAP)).toBe('');
    denied.add('/a.map');
    expect(await routes(BY_MAP)).toContain("can't read /a.map");
    expect(await routes(BY_MAP.replace('%[', 'api_%['))).toBe('');
  });

  test("doesn't go by the files if the worker's list of servers is too long", async () => {
    state = new Error('too long');
    await expect(routes(`listen web\n${SERVER} disabled`)).rejects.toThrow('too long');
  });
});

describe('a strict wait', () => {
  async function readiness(before: readonly FileChange[] = []) {
    const versions = { before, after: [], isReload: true };
    const query = {
      spec,
      main,
      since: 1,
      revision: 1,
      keys: [],
      versions,
      origin: undefined,
      changedAtMs: 0,
    };
    return finish(rig.driver.readiness?.(query, signal));
  }

  test("fails if a file that it can't read gives a server a health check", async () => {
    host.texts.set('/main.cfg', `listen web\n${SERVER}`);
    denied.add('/other.cfg');
    expect(await readiness()).toEqual({ state: 'ready' });
    state = '1 0 6';
    expect(await readiness()).toEqual({
      state: 'unobservable',
      detail: expect.stringContaining('/other.cfg'),
    });
  });

  test("judges a backend that a map it can't read may have left unused", async () => {
    const text = (rule: string) =>
      `frontend f\nuse_backend %[path,map(/a.map)]\n${rule}\nbackend web\n${SERVER} check`;
    const before = [{ dest: '/main.cfg', before: Buffer.from(text('')), after: undefined }];
    denied.add('/a.map');
    host.texts.set('/main.cfg', text('maxconn 5'));
    expect(await readiness(before)).toEqual({ state: 'ready' });
    rig = new DriverRig(host);
    host.texts.set('/main.cfg', text('default_backend web'));
    expect(await readiness(before)).toMatchObject({ state: 'pending' });
  });
});

test("a reload with a server state file is unverified if a file can't be read", async () => {
  const correct = (line: string) => {
    host.texts.set('/main.cfg', `defaults\n${line}\nlisten web\n${SERVER}`);
    return finish(rig.strategy.correct?.(main, signal));
  };
  denied.add('/other.cfg');
  expect(await correct('')).toBeUndefined();
  expect(await correct('load-server-state-from-file global')).toEqual({
    ok: false,
    text: expect.stringContaining('/other.cfg'),
  });
});

test.each([
  ['/other.cfg', true],
  ['/list', true],
  ['/a.pem', true],
  ['/c.pem', false],
])('without %s, it is unknown whether another certificate comes first: %s', async (path, isUnknown) => {
  const { crt } = await issueKeyPair();
  for (const name of ['a', 'b', 'c']) host.texts.set(`/${name}.pem`, `${name}\n${crt}`);
  host.texts
    .set('/list', '/a.pem\n/b.pem\n/c.pem\n')
    .set('/main.cfg', 'frontend f\nbind :443 ssl crt-list /list');
  denied.add(path);
  const found = await finish(rig.driver.findShadowed?.({ spec, main }, ['/b.pem'], signal));
  expect(found?.get('/b.pem')).toEqual(isUnknown ? { detail: expect.stringContaining(path) } : undefined);
});

test.each(['file', 'directory'])(
  'HAProxy is asked about an earlier certificate in a private %s',
  async (kind) => {
    const { crt } = await issueKeyPair();
    const { subjectAltName, subject, publicKey, fingerprint } = new X509Certificate(crt);
    host.texts.set('/b.pem', crt).set('/main.cfg', 'frontend f\nbind :443 ssl crt /private/a.pem crt /b.pem');
    denied.add('/private/a.pem');
    const original = { ...host.files };
    if (kind === 'file') host.texts.set('/private/a.pem', 'secret');
    else
      host.files.status = (path) =>
        denied.has(path) ? Promise.reject(systemError('EACCES')) : original.status(path);
    const find = async (description: string) => {
      const algorithm = publicKey.asymmetricKeyType === 'rsa' ? 'RSA2048' : 'EC256';
      host.unixSockets.set(STATS, (command) =>
        command.includes('show ssl cert')
          ? description && `Filename: /private/a.pem\nAlgorithm: ${algorithm}\n${description}\n`
          : `Pid: ${main.pid}\n`,
      );
      return (await finish(rig.driver.findShadowed?.({ spec, main }, ['/b.pem'], signal)))?.get('/b.pem');
    };
    const sameNames = `Subject Alternative Name: ${subjectAltName}\nSubject: /${subject}`;
    expect(await find('Subject: /CN=other.example')).toBeUndefined();
    expect(await find(sameNames)).toMatchObject({ other: '/private/a.pem' });
    expect(await find(`${sameNames}\nSHA1 FingerPrint: ${fingerprint.replaceAll(':', '')}`)).toBeUndefined();
    expect(await find('')).toEqual({ detail: expect.stringContaining('/private/a.pem') });
  },
);
