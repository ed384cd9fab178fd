import { expect, test } from 'vitest';
import { PreviewedFile_Effect } from '../../../../src/proto/generated/render.ts';
import { type ChangesSince, changesAnywhere, fileImpact } from '../../../../src/ui/model/impact.ts';
import { reportedFile } from '../../../support/file-status.ts';
import { failed, host, waitingHost } from './support.ts';

const dest = '/web.conf';
// Those that have kept an earlier file are at revision 3.
const views = [
  host('current', [dest]),
  host('checked', [dest], [failed(dest)]),
  host('halted', [dest], [reportedFile(dest, 'blocked', 'RolloutHalted', '')]),
  waitingHost('waiting'),
  host('not rolled back', [dest], [reportedFile(dest, 'failed', 'ReloadFailed', '')]),
  host('other', ['/other.conf']),
];
const bad = { key: '/web/a', revision: 5, previous: 'good', value: 'bad' };
const changed = { dest, subtrees: ['/web'], effect: PreviewedFile_Effect.CHANGED };
const impact = (value: string, history: ChangesSince | undefined) =>
  fileImpact(changed, views, [{ key: '/web/a', value }], history, () => false);

test('an undo changes no file that never got the change', () => {
  const unrelated = { ...bad, key: '/db', revision: 6 };
  expect(impact('good', { since: 3, changes: [unrelated, bad] })).toEqual({
    changing: ['current', 'not rolled back'],
    unchanged: ['checked', 'halted', 'waiting'],
  });
});

test('an undo changes all files if the template was edited during the failure', () => {
  const history = { since: 3, changes: [bad] };
  const writes = [{ key: '/web/a', value: 'good' }];
  expect(fileImpact(changed, views, writes, history, (name) => name === 'checked').unchanged).toEqual([]);
});

test('a file that the serving host has kept still changes on the hosts that took the later version', () => {
  const file = { dest, subtrees: ['/web'], effect: PreviewedFile_Effect.UNCHANGED };
  const changesOn = (...names: string[]) => {
    const some = views.filter((view) => names.includes(view.host.name));
    return changesAnywhere(
      file,
      fileImpact(file, some, [], undefined, (name) => name === names[0]),
    );
  };
  expect(changesOn('checked', 'current')).toBe(true);
  expect(changesOn('checked')).toBe(false);
  expect(changesOn('current')).toBe(false);
});

test.each([
  ['gets a third value', 'better', { since: 3, changes: [bad] }],
  ['lacks another change too', 'good', { since: 3, changes: [{ ...bad, key: '/web/b', revision: 6 }, bad] }],
  [
    'is older than the restored value',
    'good',
    { since: 3, changes: [bad, { ...bad, revision: 4, previous: 'old', value: 'good' }] },
  ],
  ['is older than the known changes', 'good', { since: 4, changes: [bad] }],
  ['has an unknown history', 'good', undefined],
])('a kept file changes if it %s', (_, value, history) => {
  expect(impact(value, history).unchanged).toEqual([]);
});
