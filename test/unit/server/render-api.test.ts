import { expect, test } from 'vitest';
import { Client } from '../../../src/client/client.ts';
import { silentLog } from '../../../src/lib/io/log.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../src/lib/node/random.ts';
import { RenderService } from '../../../src/proto/generated/render.ts';
import { RenderApi } from '../../../src/server/render-api.ts';
import { briefOf } from '../../support/brief-status.ts';

test('a daemon without a member serves its renderer, and nothing else', async () => {
  const clock = new NodeClock();
  let sourceError = '';
  const commands: string[] = [];
  const api = new RenderApi({
    hasStoreCredentials: false,
    render: {
      async briefStatus() {
        return briefOf(await this.status());
      },
      status: () =>
        Promise.resolve({
          resources: [],
          source: 'etcdv3',
          sourceRevision: 7,
          sourceRevisionAt: 0,
          sourceState: 'connected',
          sourceSince: 0,
          sourceWhere: 'h:2379',
          sourceError,
          sourceAuthError: '',
          configErrors: [],
          configErrorCount: 0,
          filesKnown: true,
          histograms: [],
          warnings: [],
          hidden: 0,
          hooks: [],
          hiddenHooks: 0,
          sensitiveSubtrees: [],
          reportedAs: '',
          host: '',
          configDigest: '',
          servesKeys: false,
          staleLists: [],
          halts: [],
          problems: [],
          skippedKeys: [],
          declared: [],
          changedRevision: 0,
        }),
      why: () => Promise.reject(new Error('not used')),
      wait: () =>
        Promise.resolve({
          files: [],
          latencyMs: 1,
          timedOut: false,
          problems: [],
          notices: [],
          moreNotices: 0,
          unread: false,
          unreadKeys: [],
          nearMisses: [],
          hooks: [],
        }),
      pause: async (dest, forMs) => {
        commands.push(`pause ${dest} ${forMs}`);
        return { keptIn: '' };
      },
      resume: async (dest = 'all') => void commands.push(`resume ${dest}`),
      accept: async (dest = 'all') => {
        commands.push(`accept ${dest}`);
        return { dests: [dest], effect: '' };
      },
      refresh: async () => ({ revision: 0, beganAt: 0 }),
      turn: async () => ({ isHeld: false, isWaiting: false }),
      validate: async () => [],
      retry: async (dest = 'all') => {
        commands.push(`retry ${dest}`);
        return [dest];
      },
      host: () => Promise.reject(new Error('not used')),
      origins: () => Promise.reject(new Error('not used')),
      describeChange: () => Promise.reject(new Error('not used')),
    },
    stores: ['http://h:2379'],
    clock,
    log: silentLog,
  });
  const { port } = await api.listen('http://127.0.0.1:0', 'elsewhere');
  const client = new Client({ endpoints: [`127.0.0.1:${port}`], clock, random: new NodeRandom() });
  try {
    expect((await client.renderStatus()).sourceRevision).toBe(7);
    await client.call(RenderService.pause, { dest: '/a', forMs: 5 }, 'write');
    await client.call(RenderService.resume, { dest: '' }, 'write');
    expect(await client.call(RenderService.accept, { dest: '/b' }, 'write')).toEqual({
      dests: ['/b'],
      effect: '',
    });
    expect(await client.call(RenderService.retry, { dest: '/c' }, 'write')).toEqual({
      dests: ['/c'],
    });
    expect(commands).toEqual(['pause /a 5', 'resume all', 'accept /b', 'retry /c']);
    const negative = client.call(RenderService.pause, { dest: '', forMs: -1 }, 'write');
    await expect(negative).rejects.toMatchObject({ code: 'invalid_argument' });
    await expect(client.put({ key: Buffer.from('a') })).rejects.toMatchObject({ code: 'unimplemented' });
    const page = await fetch(`http://127.0.0.1:${port}/`, { headers: { accept: 'text/html' } });
    expect(await page.text()).toContain('so does that one: http://h:2379/ui\n');
    const healthy = await fetch(`http://127.0.0.1:${port}/health`);
    expect([healthy.status, await healthy.json()]).toEqual([200, { health: 'true' }]);
    const scraped = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
    expect(scraped).toContain('\nconfetd_render_source_lost_seconds 0\n');
    expect(scraped).toContain('\nconfetd_render_source_revision 7\n');
    const ready = await fetch(`http://127.0.0.1:${port}/readyz/render`);
    expect([ready.status, await ready.text()]).toEqual([200, 'ok\n']);
    sourceError = 'connection refused';
    const lost = await fetch(`http://127.0.0.1:${port}/health`);
    expect([lost.status, await lost.json()]).toEqual([
      503,
      { health: 'false', reason: 'connection refused' },
    ]);
  } finally {
    client.close();
    await api.close();
  }
});
