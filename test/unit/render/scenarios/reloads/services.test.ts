import { describe, expect, test } from 'vitest';
import { ServiceStatus_Result, ServiceStep_Kind } from '../../../../../src/proto/generated/render.ts';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import type { RenderOptions } from '../../../../../src/render/model/options.ts';
import { renderOnce } from '../../../../../src/render/once.ts';
import { firstLineOf, rejectedBy } from '../../../../support/reasons.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { both, pair, started, WEB } from '../support/service-pair.ts';

describe('a service', () => {
  test('takes all files of a reconcile at once, and is then in use', async () => {
    const rig = await started();
    await rig.put({ '/a': '2', '/b': '2' });
    expect(rig.service.applied).toEqual(['change x=1 y=1', 'change x=2 y=2']);
    expect(rig.status('x')).toMatchObject({ state: 'up_to_date', pending: '', lastError: '' });
    expect(rig.files.stateOfFiles()).toHaveLength(2);
    expect(rig.commands).toEqual([]);
  });

  test('that rejects a change gets the previous files back, and says why', async () => {
    const rig = await started();
    const revision = await rig.put({ '/a': 'bad', '/b': '2' });
    expect(both(rig)).toEqual(['1', '1']);
    expect(rig.service.applied.slice(1)).toEqual(['change x=bad y=2', 'rollback x=1 y=1']);
    expect(rig.status('x')).toMatchObject({ state: 'failed', pending: 'retry in 1s' });
    expect(rig.status('x').lastError).toBe(
      [
        'web rejected the new file, so it was rolled back: no new workers',
        'web: [emerg] bad line',
        'It is tried again after a change',
      ].join('\n'),
    );
    expect(rig.status('x')).toMatchObject({
      service: {
        result: ServiceStatus_Result.REJECTED,
        steps: [{ kind: ServiceStep_Kind.RELOAD, ok: false }],
        restored: {
          result: ServiceStatus_Result.ACTIVE,
          steps: [{ kind: ServiceStep_Kind.RELOAD, ok: true }],
        },
      },
      lines: { added: 1, removed: 1 },
      cause: { revision, count: 1, keys: [{ key: '/a' }] },
    });
    const { errors, files, timedOut } = await rig.wait(revision, 1);
    expect([errors.length, files, timedOut]).toEqual([2, [], false]);
  });

  test('that is stopped is a warning for those who wait for its file', async () => {
    const rig = await started();
    rig.service.status = 'is stopped';
    expect(await rig.wait(await rig.put({ '/a': '2' }), 1)).toMatchObject({
      errors: [],
      warnings: ['/out/x: web: it was stopped. It reads the file when it starts'],
    });
    expect((await rig.wait(await rig.put({ '/other': '2' }), 1)).warnings).toEqual([]);
  });

  test('must answer the probes of the files that have changed, and all for a file that has none', async () => {
    const probeOf = (http: string): Partial<Resource> => ({
      ...WEB,
      probe: { http, tcp: undefined, command: undefined, timeoutMs: 1 },
    });
    const rig = await started();
    rig.service.passesProbe = () => true;
    rig.template('z', 'z $/c');
    await rig.put({ '/c': '1' });
    await rig.configure(resource('x', probeOf('x')), resource('y', probeOf('y')), resource('z', WEB));
    await rig.renderer.idle();
    const probedAfter = async (keys: Record<string, string>) => {
      await rig.put(keys);
      return rig.service.changes.at(-1)?.probes?.map(({ http }) => http);
    };
    expect(await probedAfter({ '/b': '2' })).toEqual(['y']);
    expect(await probedAfter({ '/a': '2' })).toEqual(['x']);
    expect(await probedAfter({ '/a': '3', '/b': '3' })).toEqual(['x', 'y']);
    expect(await probedAfter({ '/c': '2' })).toEqual(['x', 'y']);
  });

  test('is not reloaded with the previous files if it was never notified of the new ones', async () => {
    const rig = await started();
    const { service } = rig;
    service.apply = async () => {
      service.applied.push('asked');
      const answer = { status: 'rejected', reason: 'no permission', output: '', steps: [] } as const;
      return { ...answer, notified: false };
    };
    await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('1');
    expect(service.applied.slice(1)).toEqual(['asked']);
    expect(rig.status('x').lastError).toBe(
      "web doesn't know of the new file yet, so it was rolled back: no permission",
    );
    // The file may be good, so it isn't given up.
    await rig.advance(1_000);
    expect(service.applied.slice(1)).toEqual(['asked', 'asked']);
  });
});

describe('an obstacle', () => {
  test('leaves the file alone until it is gone, and lets other files through', async () => {
    const rig = await started();
    rig.service.obstacleIn = (content) => (content === ':80' ? 'port 80 belongs to apache2' : undefined);
    await rig.put({ '/a': ':80', '/b': '2' });
    expect(both(rig)).toEqual(['1', '2']);
    expect(rig.status('x')).toMatchObject({
      state: 'failed',
      lastError: "web can't use the new file: port 80 belongs to apache2",
    });
    expect(rig.service.applied.at(-1)).toBe('change x=1 y=2');
    rig.service.obstacleIn = () => undefined;
    await rig.advance(2_000);
    expect(both(rig)).toEqual([':80', '2']);
  });

  test('blocks the whole [[group]] of the file, but no other file once the group is removed', async () => {
    const rig = await started({}, { groupName: 'g' });
    rig.service.obstacleIn = (content) => (content === ':80' ? 'port 80 belongs to apache2' : undefined);
    await rig.put({ '/a': ':80', '/b': '2' });
    expect(both(rig)).toEqual(['1', '1']);
    expect(rig.status('y')).toMatchObject({ state: 'blocked' });
    await rig.configure(...pair());
    await rig.renderer.idle();
    expect(both(rig)).toEqual(['1', '2']);
  });
});

describe('a service that is stopped, or shows nothing', () => {
  test.each([
    ['is stopped', 'it was stopped'],
    ['shows nothing', 'nothing to see'],
  ] as const)('%s: the file is in place, with a warning', async (status, reason) => {
    const rig = await started();
    rig.service.status = status;
    await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('2');
    expect(rig.status('x')).toMatchObject({ state: 'up_to_date', lastError: '' });
    expect(rig.status('x').warning).toContain(reason);
    rig.service.status = 'runs';
    await rig.put({ '/a': '3' });
    expect(rig.status('x').warning).toBe('');
  });
});

describe('a run that only renders once', () => {
  async function once(rig: Rig, options: Partial<RenderOptions> = {}) {
    const settings = { templates: '/c/templates', stateDirectory: undefined, options };
    const { ok, files } = await renderOnce(pair(), rig.source, rig.deps, {
      ...settings,
      signal: new AbortController().signal,
    });
    return [
      ok,
      ...files.map(({ written, error }) =>
        `${written ? 'written' : 'failed'} ${error.split('\n')[0]}`.trim(),
      ),
    ];
  }

  test('restores what the service rejects, and fails; it tries the same contents each time', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': 'bad', '/b': '1' }) });
    rig.template('x', '$/a').template('y', '$/b').files.put('/out/x', 'old');
    const why = firstLineOf(rejectedBy('web', 'no new workers'));
    expect(await once(rig)).toEqual([false, `failed ${why}`, `failed ${why}`]);
    expect(both(rig)).toEqual(['old', undefined]);
    await once(rig);
    expect(rig.service.applied.filter((one) => one.startsWith('change'))).toHaveLength(2);
    rig.service.status = 'is stopped';
    expect(await once(rig)).toEqual([true, 'written', 'written']);
    expect(rig.log.join()).toContain('web: it was stopped');
  });

  test('asks nothing of the service with sync-only', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }) })
      .template('x', '$/a')
      .template('y', '$/b');
    expect(await once(rig, { syncOnly: true })).toEqual([true, 'written', 'written']);
    expect(rig.service.applied).toEqual([]);
  });
});

describe('a reload of a service that the end of confetd interrupts', () => {
  test('is repeated at the next start; after that the previous files come back, and it waits for a change', async () => {
    let rig = await started();
    const { source, service } = rig;
    await rig.renderer.shutdown();
    source.put({ '/a': '2' });
    const starts: string[] = [];
    for (let start = 0; start < 6; start++) {
      const before = service.applied.length;
      rig = new Rig({ source, service, files: rig.files.reboot('all') });
      // Whatever reloads the service also stops confetd.
      service.during = () => {
        void rig.renderer.shutdown(0);
        rig.clock.advance(0);
      };
      await rig.start(...pair());
      await rig.renderer.shutdown(0);
      starts.push(service.applied.slice(before).join());
    }
    const [change, restore] = ['change x=2 y=1', 'rollback x=1 y=1'];
    expect(starts).toEqual([change, change, restore, restore, '', '']);
    service.during = () => {};
    rig = new Rig({ source, service, files: rig.files.reboot('all') });
    await rig.start(...pair());
    expect(rig.status('x')).toMatchObject({ state: 'failed', pending: 'reload at the next change' });
    expect(rig.status('x').lastError).toContain('does the command restart confetd?');
    await rig.put({ '/a': '3' });
    expect(service.running).toEqual({ x: '3', y: '1' });
  });
});

describe('a service that was taking a file when confetd was killed', () => {
  test("has to prove it at the next start, even if the source can't be reached", async () => {
    const rig = await started();
    const { source, service } = rig;
    const resumed: (boolean | undefined)[] = [];
    service.endsWhenBad = true;
    rig.files.fail = (step) => {
      if (step === 'applied') rig.files.crashAt = 0;
      return undefined;
    };
    expect(service.isResumed).toBe(false);
    source.put({ '/a': 'bad' });
    await rig.files.crashed;
    expect(service.running).toBeUndefined();
    const again = new Rig({ source, service, files: rig.files.reboot('all') });
    await again.renderer.start();
    service.during = () => void resumed.push(service.isResumed);
    await again.configure(...pair());
    await again.renderer.idle();
    // What the service did before can't excuse the file: it may have read it before confetd was killed.
    expect(resumed).toEqual([true, false]);
    expect(again.out('x')).toBe('1');
    expect(service.running).toEqual({ x: '1', y: '1' });
  });
});
