import { describe, expect, test } from 'vitest';
import { LayeredSource } from '../../../../../src/backends/layered/source.ts';
import { reasonPattern } from '../../../../support/reasons.ts';
import type { MemoryFiles } from '../support/memory-files.ts';
import { type ManualSource, Rig, resource, sourceOf } from '../support/rig.ts';

type Keys = Readonly<Record<string, string>>;

/** A renderer of the file x, whose keys come from defaults, a store and secrets. */
function layered(keys: { defaults?: Keys; store?: Keys; secrets?: Keys }, files?: MemoryFiles) {
  const defaults = Object.assign(sourceOf(keys.defaults ?? {}), { origin: 'file:a' });
  const store = sourceOf(keys.store ?? {}, 5);
  const secrets = Object.assign(sourceOf(keys.secrets ?? {}), { origin: 'vault:a' });
  const source = Object.assign(new LayeredSource([defaults, store, secrets], store), {
    sendSnapshot() {
      for (const layer of [defaults, secrets, store]) {
        layer.find('there');
        layer.sendSnapshot();
      }
    },
  });
  const rig = new Rig({ source: source as unknown as ManualSource, ...(files && { files }) });
  const start = (template: string) => rig.template('x', template).start(resource('x', { subtrees: ['/a'] }));
  return { rig, defaults, store, secrets, start };
}

describe('a layer that loses its keys blocks the file, although others have keys in the same place', () => {
  test.each([
    ['defaults', 'file'],
    ['secrets', 'vault'],
  ] as const)('%s', async (name, backend) => {
    const layers = layered({ defaults: { '/a/1': 'd' }, store: { '/a/2': 's' }, secrets: { '/a/3': 'v' } });
    const rig = await layers.start('*/a/*');
    layers[name].keys.clear();
    layers[name].sendSnapshot();
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('d,s,v');
    expect(rig.status('x').lastError).toMatch(
      reasonPattern({ code: 'KeysMissing', kind: 'vanished', keys: ['/a'], backend }),
    );
  });

  test('also after a restart, but not if its keys were only overridden', async () => {
    const first = await layered({ defaults: { '/a/1': 'd' }, store: { '/a/2': 's' } }).start('*/a/*');
    await first.renderer.shutdown();
    const keys = { defaults: { '/a/1': 'd' }, store: { '/a/2': 's' }, secrets: { '/a/1': 'v' } };
    const second = await layered(keys, first.files).start('*/a/*');
    expect(second.out('x')).toBe('v,s');
    await second.renderer.shutdown();
    const third = await layered({ ...keys, secrets: {} }, first.files).start('*/a/*');
    expect([third.out('x'), third.status('x').state]).toEqual(['v,s', 'blocked']);
  });
});

describe('an existing file without a record', () => {
  test('is not replaced with the defaults while the store is empty', async () => {
    const { rig, store, start } = layered({ defaults: { '/a/1': 'd' } });
    rig.files.put('/out/x', 'by hand');
    await start('*/a/*');
    expect([rig.out('x'), rig.status('x').state]).toEqual(['by hand', 'blocked']);
    store.put({ '/a/2': 's' });
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('d,s');
  });

  test('is replaced if a higher layer has all its keys', async () => {
    const { rig, start } = layered({ secrets: { '/a/1': 'v' } });
    rig.files.put('/out/x', 'by hand');
    await start('$/a/1');
    expect(rig.out('x')).toBe('v');
  });
});

test('a store that is replaced blocks the file', async () => {
  const { store, start } = layered({ defaults: { '/a/1': 'd' }, store: { '/a/1': 's' } });
  const rig = await start('$/a/1');
  store.origin = 'c2';
  store.keys.clear();
  store.sendSnapshot();
  await rig.renderer.idle();
  expect([rig.out('x'), rig.status('x').state]).toEqual(['s', 'blocked']);
});

test('keys whose leases have all expired are kept', async () => {
  const { store, rig } = layered({
    defaults: { '/a/port': '80' },
    store: { '/a/s/1': '1', '/a/s/2': '2' },
  });
  store.isLeased = () => true;
  await rig
    .template('x', '$/a/port */a/s/*')
    .start(resource('x', { subtrees: ['/a'], keepExpired: ['/a/s'] }));
  store.put({ '/a/s/1': null });
  store.put({ '/a/s/2': null });
  await rig.renderer.idle();
  expect(rig.out('x')).toBe('80 2');
});

test('permission to read the keys in the store is not enough to see a diff', async () => {
  const rig = await layered({ defaults: { '/a/1': 'd' } }).start('$/a/1');
  expect((await rig.renderer.why('/out/x', '', 10)).diffIsPrivate).toBe(true);
});
