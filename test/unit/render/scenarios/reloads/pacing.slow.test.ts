import { describe, expect, test } from 'vitest';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { SPEC } from '../support/simulated-service.ts';

const INTERVAL_MS = 30_000;
const WEB = { service: SPEC, minReloadIntervalMs: INTERVAL_MS };

async function started(options: ConstructorParameters<typeof Rig>[0] = {}): Promise<Rig> {
  const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }), ...options });
  rig.template('x', '$/a').template('y', '$/b');
  return rig.start(resource('x', WEB), resource('y', WEB));
}

describe('changes that come sooner than min_reload_interval after a reload', () => {
  test('wait before the swap, and are merged; callers wait with them', async () => {
    const rig = await started();
    const first = await rig.put({ '/a': '2' });
    let isAnswered = false;
    const answer = rig.wait(first, 60_000).finally(() => {
      isAnswered = true;
    });
    expect(rig.out('x')).toBe('1');
    expect(rig.status('x')).toMatchObject({ state: 'pending', lastError: '', pending: 'write in 30s' });
    await rig.advance(10_000);
    await rig.put({ '/a': '3' });
    await rig.put({ '/b': '3' });
    await rig.advance(19_000);
    expect([rig.out('x'), isAnswered]).toEqual(['1', false]);
    await rig.advance(1_000);
    expect(rig.service.applied).toEqual(['change x=1 y=1', 'change x=3 y=3']);
    expect(rig.files.seen.get('/out/x')).toEqual(new Set(['1', '3']));
    expect(await answer).toMatchObject({ timedOut: false, errors: [], files: [{ dest: '/out/x' }] });
    const { cause } = await rig.renderer.why('/out/x', '', 10);
    expect(cause).toMatchObject({ count: 2, keys: [{ key: '/a' }, { key: '/a' }] });
  });

  test('wait after a restart as well, but not in a run that has no later reconcile', async () => {
    const rig = await started();
    await rig.renderer.shutdown();
    rig.source.put({ '/a': '2' });
    const { source, service } = rig;
    const again = await started({ source, service, files: rig.files.reboot('all') });
    expect(again.out('x')).toBe('1');
    await again.advance(INTERVAL_MS);
    expect(again.out('x')).toBe('2');
  });

  test('are applied immediately if the service needs no reload for them, and that counts as none', async () => {
    const rig = await started();
    const { service } = rig;
    service.needsReload = async (files) =>
      files.some(({ after }) => after?.toString().startsWith('server') !== true);
    for (let server = 0; server < 100; server++) {
      await rig.put({ '/a': `server ${server}` });
      expect(service.running).toEqual({ x: `server ${server}`, y: '1' });
      await rig.advance(600);
    }
    expect(service.reloads).toBe(1);
    await rig.put({ '/a': 'listen 80' });
    expect([rig.out('x'), service.reloads]).toEqual(['listen 80', 2]);
    await rig.put({ '/a': 'listen 81' });
    expect(rig.out('x')).toBe('listen 80');
    await rig.put({ '/a': 'server 1' });
    expect(rig.out('x')).toBe('server 1');
  });
});
