import { beforeEach, describe, expect, test } from 'vitest';
import { findCredentials, findStaleMounts } from '../../../../src/services/process/copies.ts';
import { webSpec } from '../fake-web-server.ts';
import { SimulatedHost, type SimulatedProcess, systemError } from '../simulated-host.ts';

const DEST = '/srv/my site/web.conf';
let host: SimulatedHost;
let main: SimulatedProcess;

beforeEach(() => {
  host = new SimulatedHost();
  main = host.start('web', { hasOtherMounts: true });
  host.texts.set(DEST, 'new');
});

describe('a service with mounts of its own', () => {
  const sees = (path: string, text: string) => host.texts.set(`/proc/${main.pid}/root${path}`, text);
  const stale = async () => [...(await findStaleMounts([DEST], main, host))];

  test('lacks a file only if it sees other content', async () => {
    expect(await stale()).toEqual([]);
    sees(DEST, 'new');
    expect(await stale()).toEqual([]);
    sees(DEST, 'old');
    expect(await stale()).toEqual([DEST]);
  });

  test("lacks a file if it sees another one that can't be compared, but not if it sees the same one", async () => {
    sees(DEST, 'old');
    host.files.read = () => Promise.reject(systemError('EACCES'));
    expect(await stale()).toEqual([DEST]);
    const identity = await host.files.identify(DEST);
    host.files.identify = async () => identity;
    expect(await stale()).toEqual([]);
  });

  test('lacks a replaced file that is mounted at another path', async () => {
    const mount = (source: string) => `98 70 254:0 ${source} /etc/web.conf ro - ext4 /dev/vda rw\n`;
    sees('/etc/web.conf', 'old');
    host.texts.set(`/proc/${main.pid}/mountinfo`, mount('/my\\040site/other.conf//deleted'));
    expect(await stale()).toEqual([]);
    host.texts.set(`/proc/${main.pid}/mountinfo`, mount('/volume/web.conf//deleted'));
    expect(await stale()).toEqual([DEST]);
  });
});

describe('the credentials of a unit', () => {
  const BUSCTL =
    'busctl --json=short get-property org.freedesktop.systemd1 /org/freedesktop/systemd1/unit/my_2dapp_401_2eservice org.freedesktop.systemd1.Service LoadCredential LoadCredentialEncrypted';
  const dests = ['/etc/app/app.conf', '/etc/app/d/x', '/etc/credstore/key', '/etc/app/other.conf'];
  const find = () =>
    findCredentials(
      dests,
      { ...webSpec, unit: 'my-app@1.service' },
      main,
      host,
      new AbortController().signal,
    );
  beforeEach(() => {
    host.systemd = true;
  });

  test('cost no query if it has none', async () => {
    expect([await find(), host.ran]).toEqual([new Set(), []]);
  });

  test('are files, the files of a directory, and those of a store', async () => {
    host.texts.set(`/proc/${main.pid}/root/run/credentials/my-app@1.service`, '');
    expect(await find()).toBeUndefined();
    // As systemd 257 prints it.
    const output =
      '{"type":"a(ss)","data":[["d","/etc/app/d"],["key","key"],["c","/etc/app/app.conf"]]}\n{"type":"a(ss)","data":[]}\n';
    host.commands.set(BUSCTL, () => ({ output }));
    expect(await find()).toEqual(new Set(dests.slice(0, 3)));
  });
});
