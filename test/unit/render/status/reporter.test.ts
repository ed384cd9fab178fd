import { expect, test } from 'vitest';
import { checkFailed, reloadFailed } from '../../../support/reasons.ts';
import { Rig, resource, sourceOf } from '../scenarios/support/rig.ts';

const changedAt = Date.UTC(2026, 11, 23, 3, 12, 7);

test('a change is one line for each file, with the revision, the keys, and who changed them', async () => {
  const rig = new Rig({ source: sourceOf({ '/s/a': '1', '/s/b': '2' }) }).template('x', '*/s/*');
  await rig.start(resource('x'));
  expect(rig.lines.splice(0)).toEqual([
    {
      level: 'info',
      dest: '/out/x',
      resource: 'x',
      revision: 1,
      because: 'the renderer started',
      message: 'Target config /out/x has been updated',
    },
  ]);
  rig.source.author = {
    changedBy: { user: 'alice', certificate: '', isInternal: false, member: 'm1' },
    changedAt,
  };
  await rig.put({ '/s/a': null, '/s/c': '3' });
  expect(rig.lines.splice(0)).toEqual([
    expect.objectContaining({
      revision: 2,
      because:
        'delete /s/a by alice at 2026-12-23T03:12:07.000Z, put /s/c by alice at 2026-12-23T03:12:07.000Z',
    }),
  ]);
  rig.source.author = undefined;
  await rig.put(Object.fromEntries(Array.from({ length: 12 }, (_, at) => [`/s/${at}`, ''])));
  expect(rig.lines.splice(0)).toEqual([
    expect.objectContaining({ because: expect.stringMatching(/^(put \/s\/\d+, ){10}2 more$/) }),
  ]);
  rig.files.put('/out/x', 'by hand');
  await rig.renderer.resync();
  expect(rig.lines).toEqual([
    expect.objectContaining({
      level: 'warn',
      message: expect.stringContaining('/state/backup/out/x.edit.1'),
    }),
    expect.objectContaining({ because: 'the file was edited by hand' }),
  ]);
});

test('a change that fails its check is logged with its keys, a retry only if it fails in another way', async () => {
  const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
  await rig.start(resource('x', { checkCmd: 'check' }));
  rig.lines.splice(0);
  rig.onRun = () => 1;
  for (const value of ['2', '3']) {
    await rig.put({ '/a': value });
    expect(rig.lines.splice(0)).toEqual([
      {
        level: 'error',
        dest: '/out/x',
        resource: 'x',
        revision: Number(value),
        because: 'put /a',
        retryInMs: expect.toSatisfy(Number.isInteger),
        message: expect.stringMatching(new RegExp(`^${checkFailed('exit 1')}\\. Correct .*\\. Until .*$`)),
      },
    ]);
  }
  await rig.advance(120_000);
  expect(rig.lines).toEqual([]);
  rig.onRun = () => 2;
  await rig.advance(120_000);
  expect(rig.lines.splice(0)).toMatchObject([{ level: 'error', because: 'put /a' }]);
  rig.onRun = () => 0;
  await rig.advance(120_000);
  expect(rig.lines).toMatchObject([{ level: 'info', revision: 3, because: 'put /a' }]);
});

test('a failed reload is logged once for each change, and its success once', async () => {
  const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
  rig.output = () => 'no such unit\n';
  rig.onRun = () => 1;
  await rig.start(resource('x', { reloadCmd: 'reload' }));
  await rig.advance(120_000);
  await rig.put({ '/a': '2' });
  await rig.advance(120_000);
  expect(rig.commands).toHaveLength(4);
  const failed = {
    level: 'error',
    command: 'reload',
    dests: ['/out/x'],
    ms: 0,
    message: reloadFailed(1, 'no such unit'),
  };
  const updated = { level: 'info', message: 'Target config /out/x has been updated' };
  expect(rig.lines.splice(0)).toMatchObject([updated, failed, updated, failed]);
  rig.onRun = () => 0;
  await rig.advance(120_000);
  expect(rig.lines).toMatchObject([{ level: 'info', dests: ['/out/x'], message: 'reloaded' }]);
});
