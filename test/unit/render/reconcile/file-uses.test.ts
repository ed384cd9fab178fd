import { expect, test, vi } from 'vitest';
import type { ManagedFile } from '../../../../src/render/desired/index.ts';
import { sha256 } from '../../../../src/render/disk/index.ts';
import { findUnused, type KnownRoles } from '../../../../src/render/reconcile/file-uses.ts';
import type { ConfigurationInspector } from '../../../../src/services/service.ts';

const PEM = Buffer.from('-----BEGIN CERTIFICATE-----');

/** Returns the state of one file on disk, and a function that tells whether an examination reads that file. */
function setUp(findPossiblyUnused: ConfigurationInspector['findPossiblyUnused']) {
  const disk = { sha256: sha256(PEM) };
  const roles = [{ name: 'certificate', files: [], content: '^-----BEGIN ' }];
  const resource = { dest: '/a', service: { driver: 'nginx' }, roles };
  const file = { dest: '/a', resource, destination: { disk } } as unknown as ManagedFile;
  const read = vi.fn(async () => ({ content: PEM }));
  const deps = {
    service: { reloader: { service: { configuration: { findPossiblyUnused, findUses: async () => ({}) } } } },
    disk: { files: { resolve: async (path: string) => path, read } },
    policy: { runsCommands: true },
    stopping: new AbortController().signal,
  } as unknown as Parameters<typeof findUnused>[1];
  const known: KnownRoles = new WeakMap();
  const isRead = async (): Promise<boolean> => {
    read.mockClear();
    await findUnused([file], deps, known);
    return read.mock.calls.length > 0;
  };
  return { disk, isRead };
}

test("a file is read only if it may be unused, or if the service can't tell", async () => {
  expect(await setUp(async () => []).isRead()).toBe(false);
  expect(await setUp(async () => ['/a']).isRead()).toBe(true);
  expect(await setUp(async () => undefined).isRead()).toBe(true);
});

test('the role of a file is known until its content changes', async () => {
  const { disk, isRead } = setUp(async ([file]) => (file?.role === 'certificate' ? [] : ['/a']));
  expect([await isRead(), await isRead()]).toEqual([true, false]);
  disk.sha256 = sha256(Buffer.from('server {}'));
  expect(await isRead()).toBe(true);
});
