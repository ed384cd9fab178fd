import { expect, test } from 'vitest';
import type { Change } from '../../../src/ui/api/messages.js';
import { viewOf } from '../../../src/ui/model/host.js';
import { Laggards } from '../../../src/ui/recent.js';

const change = (key: string, revision: number): Change => ({
  key,
  revision,
  kind: 'put',
  value: '',
  previous: undefined,
  at: undefined,
  author: '',
});

const host = (name: string, revision: number, subtree: string) =>
  viewOf({
    name,
    isAlive: true,
    files: ['/a'],
    report: { revision, total: 1, subtrees: [subtree], files: [], troubled: 0, errors: [] },
  });

test('a host is behind if it doesn’t come to apply a change that concerns it', async () => {
  const laggards = new Laggards();
  const recent = [change('/web/a', 9), change('/other', 5)];
  const hosts = [host('current', 9, '/web'), host('stuck', 7, '/web'), host('unconcerned', 7, '/db')];
  const find = async (time: number, now = hosts) => [...(await laggards.find(now, recent, time))];
  expect(await find(0)).toEqual([]);
  expect(await find(5_000)).toEqual(['stuck']);
  // It moves on, so it is only slow.
  expect(await find(6_000, [host('stuck', 8, '/web')])).toEqual([]);
});

test('in a rollout, a host is behind as soon as it lacks the change', async () => {
  const found = await new Laggards().find([host('next', 7, '/web')], [change('/web/a', 9)], 0, true);
  expect([...found]).toEqual(['next']);
});
