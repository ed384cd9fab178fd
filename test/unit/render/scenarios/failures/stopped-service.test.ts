import { describe, expect, test } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import { renderOnce } from '../../../../../src/render/once.ts';
import { KEPT_UNTIL_START } from '../../../../support/messages.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { both, pair, started, WEB } from '../support/service-pair.ts';

const POLL_MS = 5_000;
const KEPT = `${KEPT_UNTIL_START} until web runs`;

/** The service has rejected x, and still runs with the previous one. */
async function rejected(more: Partial<Resource> = {}): Promise<Rig> {
  const rig = await started({}, more);
  await rig.put({ '/a': 'bad' });
  return rig;
}

/** Starts confetd again before the service, as a boot does. `whileDown` runs in between. */
async function reboot(rig: Rig, whileDown?: () => unknown, more: Partial<Resource> = {}): Promise<Rig> {
  await rig.renderer.shutdown();
  const { source, service } = rig;
  service.status = 'is stopped';
  await whileDown?.();
  const next = await started({ source, service, files: rig.files.reboot('all') }, more);
  source.confirm();
  await next.renderer.idle();
  return next;
}

async function startService(rig: Rig): Promise<void> {
  rig.service.status = 'runs';
  rig.service.restart();
  await rig.advance(POLL_MS);
}

describe('a file whose last change the service has rejected', () => {
  test('stays as it is at a boot, and says why', async () => {
    const rig = await reboot(await rejected());
    await rig.advance(3_600_000);
    expect(rig.out('x')).toBe('1');
    expect(rig.status('x').state).toBe('failed');
    expect(rig.status('x').lastError).toContain('web: [emerg] bad line');
    expect(rig.status('x').lastError).toContain(KEPT);
    expect(rig.status('y').state).toBe('up_to_date');
  });

  test('stays through further boots, and whatever the keys yield', async () => {
    const first = await reboot(await rejected());
    const rig = await reboot(first, () => first.source.put({ '/a': 'bad, and more' }));
    const revision = await rig.put({ '/a': '2', '/b': '2' });
    expect(both(rig)).toEqual(['1', '2']);
    expect((await rig.wait(revision, 1_000)).problems).toHaveLength(1);
  });

  test('stays without a restart of confetd too', async () => {
    const rig = await rejected();
    rig.service.status = 'is stopped';
    await rig.put({ '/a': 'bad again' });
    expect(rig.out('x')).toBe('1');
    expect(rig.status('x').lastError).toContain(KEPT);
  });

  test('stays if the member has the keys from before the bad one at first', async () => {
    const before = await rejected();
    await before.renderer.shutdown();
    before.service.status = 'is stopped';
    const rig = await started({ service: before.service, files: before.files.reboot('all') });
    await rig.put({ '/a': 'bad' });
    expect(rig.out('x')).toBe('1');
  });

  test('gets new content once the service runs, and is then like any other', async () => {
    const rig = await reboot(await rejected());
    await rig.put({ '/a': '2' });
    await startService(rig);
    expect(rig.service.running).toEqual({ x: '2', y: '1' });
    expect(rig.status('x')).toMatchObject({ state: 'up_to_date', lastError: '' });
    rig.service.status = 'is stopped';
    await rig.put({ '/a': '3' });
    expect(rig.out('x')).toBe('3');
  });

  test('is rejected once more by the service that has started, and then left alone', async () => {
    const rig = await reboot(await rejected());
    const tried = rig.service.applied.length;
    await startService(rig);
    for (let poll = 0; poll < 20; poll++) await rig.advance(POLL_MS);
    expect(rig.service.applied.slice(tried)).toEqual(['change x=bad y=1', 'rollback x=1 y=1']);
    expect(rig.status('x').lastError).not.toContain(KEPT);
    expect((await reboot(rig)).out('x')).toBe('1');
  });

  test('is like any other after the change was undone while the service ran', async () => {
    const before = await rejected();
    await before.put({ '/a': '1' });
    expect((await reboot(before, () => before.source.put({ '/a': '2' }))).out('x')).toBe('2');
  });

  test('is like any other once the service runs after the change was undone', async () => {
    const rig = await reboot(await rejected());
    await rig.put({ '/a': '1' });
    expect(rig.status('x').state).toBe('up_to_date');
    await startService(rig);
    expect((await reboot(rig, () => rig.source.put({ '/a': '2' }))).out('x')).toBe('2');
  });

  test('is like any other after the change was undone while the service is stopped', async () => {
    const rig = await reboot(await rejected());
    await rig.put({ '/a': '1' });
    const revision = await rig.put({ '/a': '2' });
    expect([rig.out('x'), (await rig.wait(revision, 1_000)).problems]).toEqual(['2', []]);
  });

  test('is like any other after the change was undone while confetd was stopped too', async () => {
    const before = await rejected();
    const rig = await reboot(before, () => before.source.put({ '/a': '1' }));
    await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('2');
  });

  test('gets new content if confetd starts the service, which has crashed', async () => {
    const rig = await rejected();
    rig.service.running = undefined;
    await rig.put({ '/a': '2' });
    expect(rig.service.running).toEqual({ x: '2', y: '1' });
  });

  test.each(['/out/x', undefined])('is written with a warning by `retry %s`', async (dest) => {
    const rig = await reboot(await rejected());
    await rig.put({ '/a': '2' });
    rig.renderer.controls.retry(dest);
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('2');
    expect(rig.log.join('\n')).toContain('may not start with');
  });

  test('is not written by `accept`', async () => {
    const rig = await reboot(await rejected());
    await rig.renderer.controls.accept('/out/x');
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('1');
  });

  test('is rendered from the keys with a warning if the good file is gone, and can then be corrected', async () => {
    const before = await rejected();
    const rig = await reboot(before, () => before.files.remove('/out/x'));
    const warnings = () => JSON.stringify(rig.renderer.status().resources[0]?.status?.warnings);
    expect(rig.out('x')).toBe('bad');
    expect(warnings()).toContain('may not start with');
    await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('2');
    expect(warnings()).not.toContain('may not start with');
  });

  test('counts as gone if it was emptied, but not if it was edited', async () => {
    const edited = await rejected();
    const rig = await reboot(edited, () => edited.files.put('/out/x', 'corrected by hand'));
    expect(rig.out('x')).toBe('corrected by hand');
    await rig.put({ '/a': '2' });
    expect((await reboot(rig, () => rig.files.put('/out/x', ''))).out('x')).toBe('2');
  });

  test('stays if another file of its [[group]] is gone, whose keys have not changed', async () => {
    const grouped = { groupName: 'site' };
    const before = await rejected(grouped);
    expect(both(await reboot(before, () => before.files.remove('/out/y'), grouped))).toEqual(['1', '1']);
  });

  test('stays away if it is an item that vanishes for a moment', async () => {
    const forEach = { glob: '/sites/*', root: '/sites', subtrees: [''], prune: true };
    const rig = new Rig({ source: sourceOf({ '/sites/a/text': '1' }) });
    await rig.template('site', '~text').start(resource('site', { ...WEB, dest: '/out/{{name}}', forEach }));
    await rig.put({ '/sites/b/text': 'bad' });
    rig.service.status = 'is stopped';
    await rig.put({ '/sites/b/text': null });
    await rig.put({ '/sites/b/text': 'bad' });
    expect([rig.out('a'), rig.out('b')]).toEqual(['1', undefined]);
    await rig.put({ '/sites/b/text': null });
    await startService(rig);
    expect(rig.statuses().map(({ dest }) => dest)).toEqual(['/out/a']);
  });

  test('stays away if there was none before, and keeps no supervised command from starting', async () => {
    const before = new Rig({ source: sourceOf({ '/a': 'bad', '/b': '1' }) });
    await before.template('x', '$/a').template('y', '$/b').start(resource('y', WEB));
    await before.configure(...pair());
    await before.renderer.idle();
    const rig = await reboot(before);
    expect(both(rig)).toEqual([undefined, '1']);
    expect(rig.events.map(({ type }) => type)).toContain('complete');
  });

  test('keeps the other files of its [[group]] too', async () => {
    const grouped = { groupName: 'site' };
    const rig = await reboot(await rejected(grouped), undefined, grouped);
    await rig.put({ '/b': '2' });
    expect(both(rig)).toEqual(['1', '1']);
    await rig.put({ '/a': '2' });
    await startService(rig);
    expect(both(rig)).toEqual(['2', '2']);
  });

  test('is restored if the service is stopped just before the reload', async () => {
    const rig = await rejected();
    rig.service.during = () => {
      rig.service.status = 'is stopped';
    };
    await rig.put({ '/a': 'bad again' });
    expect(rig.out('x')).toBe('1');
    expect(rig.status('x').lastError).toContain(KEPT);
  });

  test('is restored if the host goes down during another attempt', async () => {
    const before = await rejected();
    let files = before.files;
    before.service.during = () => {
      files = before.files.reboot('all');
      before.service.during = () => {};
    };
    await before.put({ '/a': 'bad again' });
    expect(files.text('/out/x')).toBe('bad again');
    const { source, service } = before;
    service.status = 'is stopped';
    const rig = await started({ source, service, files });
    expect(rig.out('x')).toBe('1');
    expect(rig.status('x').lastError).toContain(KEPT);
  });

  test('stays in a one-shot, which fails', async () => {
    const rig = await rejected();
    await rig.renderer.shutdown();
    rig.service.status = 'is stopped';
    const { signal } = new AbortController();
    const settings = { templates: '/c/templates', stateDirectory: '/state', signal };
    expect((await renderOnce(pair(), rig.source, rig.deps, settings)).ok).toBe(false);
    expect(rig.out('x')).toBe('1');
  });

  test('keeps no one-shot from starting its command, except with --strict', async () => {
    const rig = await rejected();
    await rig.renderer.shutdown();
    rig.service.status = 'is stopped';
    const { signal } = new AbortController();
    const run = async (strict: boolean) => {
      const options = { startsCommand: true, strict };
      const settings = { templates: '/c/templates', stateDirectory: '/state', options, signal };
      return (await renderOnce(pair(), rig.source, rig.deps, settings)).ok;
    };
    expect([await run(false), await run(true), rig.out('x')]).toEqual([true, false, '1']);
    expect(rig.log.filter((line) => line.endsWith('the command gets the last good file'))).toHaveLength(1);
  });

  test('needs a probe that passes, even if that fails with the last good file too', async () => {
    const rig = await rejected();
    expect(rig.service.changes.at(-2)?.requiresProbe).toBe(false);
    await rig.put({ '/a': '2' });
    expect(rig.service.changes.at(-1)?.requiresProbe).toBe(true);
  });
});

describe('a file that wants a port of another process', () => {
  test('stays as it is at a boot, although that process has yet to start', async () => {
    const before = await started();
    before.service.obstacleIn = (content) => (content === 'taken' ? 'port 81 is in use' : undefined);
    await before.put({ '/a': 'taken' });
    before.service.obstacleIn = () => undefined;
    const rig = await reboot(before);
    expect(rig.out('x')).toBe('1');
    expect(rig.status('x').lastError).toContain('port 81 is in use');
  });

  test('can be corrected while the service has never run with it', async () => {
    const rig = await started();
    rig.service.status = 'is stopped';
    rig.service.obstacleIn = (content) => (content === 'taken' ? 'port 81 is in use' : undefined);
    await rig.put({ '/a': 'taken' });
    await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('2');
  });
});
