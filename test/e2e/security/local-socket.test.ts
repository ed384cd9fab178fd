import { chmodSync, chownSync, mkdirSync, readdirSync } from 'node:fs';
import { connect } from 'node:http2';
import { createConnection } from 'node:net';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { issue } from '../../support/certificates.ts';
import { directoryWith, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';
import { CAN_ISOLATE, IsolatedHost } from '../../support/isolated-host.ts';
import { REVEAL_FORBIDDEN } from '../../support/messages.ts';
import { CONFETCTL, CONFETD } from '../../support/programs.ts';

const [ROOT, STRANGER, ADMIN, SERVICE] = [0, 61_001, 61_002, 61_003];
const ACCOUNTS = {
  passwd: 'eve:x:61001:61001::/:\npat:x:61002:61002::/:\nsvc:x:61003:61003::/:\n',
  group: 'test-admin:x:61002:\n',
};
const [LIKE_TMP, LIKE_RUN] = [0o1777, 0o755];

let host: IsolatedHost;

/** A place for sockets, with functions that run both programs there. */
function runtimeRoot(mode: number) {
  const root = scratch();
  chmodSync(root, mode);
  return {
    root,
    /** Starts a daemon with one file, and returns the path of that file. */
    start: async (uid: number, flags: string, env = {}): Promise<string> => {
      const directory = directoryWith({ 'templates/a.tmpl': '{{getv "/a" "none"}}' });
      const dest = join(directory, 'a.out');
      writeFiles(directory, {
        'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${dest}"\nkeys = ["/a"]\n`,
      });
      chownSync(directory, uid, uid);
      const command = [...CONFETD, '--confdir', directory, ...flags.split(' ')];
      const daemon = host.spawn(uid, command, { CONFETD_RUNTIME_DIR: root, ...env });
      onTestFinished(async () => {
        await daemon.end('SIGKILL');
      });
      await waitForFile(dest, () => true, { what: () => daemon.output });
      return dest;
    },
    ctl: (uid: number, line: string) =>
      host.run(uid, 'env', `CONFETD_RUNTIME_DIR=${root}`, ...CONFETCTL, ...line.split(' ')),
    createFor: (uid: number, name: string): string => {
      mkdirSync(join(root, name), 0o755);
      chownSync(join(root, name), uid, uid);
      return join(root, name);
    },
  };
}

const shows = (text: string) => ({ code: 0, stdout: expect.stringContaining(text) });
const failsWith = (text: string) => ({ code: 1, stderr: expect.stringContaining(text) });
const NO_USER = 'user name is empty';
const QUICK_STATUS = 'status --local --dial-timeout 100ms';

describe.skipIf(!CAN_ISOLATE)('the local socket', () => {
  beforeAll(async () => {
    host = await IsolatedHost.start(ACCOUNTS);
  });

  test.each([ROOT, SERVICE])("admits only root, the daemon's account %i and its admin group", async (uid) => {
    const { root, start, ctl, createFor } = runtimeRoot(LIKE_RUN);
    const RUNTIME_DIRECTORY = createFor(uid, 'confetd');
    const dest = await start(uid, '--backend env --admin-group test-admin', { RUNTIME_DIRECTORY });
    for (const caller of new Set([ROOT, uid]))
      expect(await ctl(caller, `why --local --reveal ${dest}`)).toMatchObject(shows(dest));
    expect(await ctl(ADMIN, 'status --local')).toMatchObject(shows(dest));
    expect(await ctl(ADMIN, `why --local --reveal ${dest}`)).toMatchObject(failsWith(REVEAL_FORBIDDEN));
    expect(await ctl(STRANGER, QUICK_STATUS)).toMatchObject(failsWith('sudo confetctl --endpoints unix://'));
    await host.sh(`chmod 666 ${root}/*/*.sock`);
    expect(await ctl(STRANGER, 'status --local')).toMatchObject(failsWith("eve isn't one"));
  });

  test("of a stranger is never chosen, and doesn't keep the real daemon from answering", async () => {
    const { start, ctl, createFor } = runtimeRoot(LIKE_TMP);
    const squatted = createFor(STRANGER, 'confetd-0');
    const foreign = await start(STRANGER, '--backend env');
    const refused = await ctl(ROOT, `${QUICK_STATUS} --user root:secret`);
    expect(refused).toMatchObject(failsWith('run by user eve'));
    expect(refused.stderr).not.toContain('secret');
    expect(await ctl(ROOT, `status --local ${/--endpoints \S+/.exec(refused.stderr)?.[0]}`)).toMatchObject(
      shows(foreign),
    );
    const real = await start(ROOT, '--backend env');
    expect(await ctl(ROOT, 'status --local')).toMatchObject(shows(real));
    expect(await ctl(STRANGER, 'status --local')).toMatchObject(shows(foreign));
    expect(readdirSync(squatted)).toEqual([]);
  });

  test("of a member leads to its store, and a stranger's default port fails --strict", async () => {
    const { start, ctl } = runtimeRoot(LIKE_TMP);
    const dataDir = scratch();
    chownSync(dataDir, STRANGER, STRANGER);
    await start(STRANGER, `--data-dir ${dataDir}`);
    const foreign = 'belongs to user eve';
    expect(await ctl(ROOT, 'wait')).toMatchObject({ code: 0, stderr: expect.stringContaining(foreign) });
    expect(await ctl(ADMIN, 'wait --strict')).toMatchObject(failsWith(foreign));
    expect(await ctl(STRANGER, 'put /a 1 --wait --strict')).toMatchObject({ code: 0, stderr: '' });
    // The only host drains through its store too.
    expect((await ctl(STRANGER, 'wait --drain=127.0.0.1:1')).stderr).not.toContain('this socket');
  });

  test('needs no user from root, but from all others, on the port, and for forwarded requests', async () => {
    const { root, start, ctl, createFor } = runtimeRoot(LIKE_RUN);
    const RUNTIME_DIRECTORY = createFor(SERVICE, 'confetd');
    const dataDir = scratch();
    chownSync(dataDir, SERVICE, SERVICE);
    const dest = await start(SERVICE, `--data-dir ${dataDir} --admin-group test-admin`, {
      RUNTIME_DIRECTORY,
    });
    for (const line of ['user add root:pw', 'user grant-role root root', 'user add web:pw', 'auth enable'])
      expect(await ctl(ROOT, line)).toMatchObject({ code: 0 });
    for (const line of [`why --local --reveal ${dest}`, `pause ${dest}`, `resume ${dest}`, 'status'])
      expect(await ctl(ROOT, line)).toMatchObject(shows(dest));
    expect(await ctl(ROOT, 'pause --user web:pw')).toMatchObject(failsWith('permission denied'));
    for (const caller of [ADMIN, SERVICE])
      expect(await ctl(caller, 'pause')).toMatchObject(failsWith(NO_USER));
    for (const line of ['pause --endpoints 127.0.0.1:2379', 'pause --hosts *', 'get /a'])
      expect(await ctl(ROOT, line)).toMatchObject(failsWith(NO_USER));

    const [name = ''] = readdirSync(join(root, 'confetd')).filter((one) => one.endsWith('.sock'));
    const session = connect('http://localhost', {
      createConnection: () => createConnection(join(RUNTIME_DIRECTORY, name)),
    });
    onTestFinished(() => session.destroy());
    const errorOf = (headers: object) =>
      new Promise((resolve, reject) => {
        const call = { ':method': 'POST', ':path': '/confetdpb.Render/Status' };
        session
          .request({ ...call, 'content-type': 'application/grpc', ...headers })
          .on('response', (response) => resolve(response['grpc-message'] ?? ''))
          .on('error', reject)
          .end(Buffer.alloc(5));
      });
    expect(await errorOf({})).toBe('');
    for (const header of ['via', 'grpcgateway-accept', 'forwarded', 'x-forwarded-for'])
      expect(await errorOf({ [header]: 'a' })).toContain(NO_USER);
  });

  test('is no way around client certificates, which can still name a user', async () => {
    const { start, ctl, createFor } = runtimeRoot(LIKE_RUN);
    const ca = await issue('ca', { ca: true });
    const { crt, key } = await issue('root', { by: ca, hosts: ['127.0.0.1'] });
    const certs = directoryWith({ ca: ca.crt, crt, key });
    const serverTls = `--trusted-ca-file ${certs}/ca --cert-file ${certs}/crt --key-file ${certs}/key`;
    const clientTls = `--cacert ${certs}/ca --cert ${certs}/crt --key ${certs}/key`;
    const url = 'https://127.0.0.1:2379';
    const dataDir = scratch();
    for (const path of [dataDir, certs, ...readdirSync(certs).map((name) => join(certs, name))])
      chownSync(path, SERVICE, SERVICE);
    const dest = await start(
      SERVICE,
      `--data-dir ${dataDir} --admin-group test-admin --listen-client-urls ${url} --advertise-client-urls ${url} --client-cert-auth ${serverTls}`,
      { RUNTIME_DIRECTORY: createFor(SERVICE, 'confetd') },
    );
    expect(await ctl(ROOT, 'status --local')).toMatchObject(shows(dest));
    expect(await ctl(ADMIN, QUICK_STATUS)).toMatchObject(failsWith('127.0.0.1:2379'));
    for (const line of ['user add root:pw', 'user grant-role root root', 'auth enable'])
      expect(await ctl(ROOT, `${line} ${clientTls}`)).toMatchObject({ code: 0 });
    expect(await ctl(SERVICE, `status --local ${clientTls}`)).toMatchObject(shows(dest));
  });
});
