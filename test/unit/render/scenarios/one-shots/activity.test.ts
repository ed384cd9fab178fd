import { expect, test } from 'vitest';
import type { Activity } from '../../../../../src/render/model/events.ts';
import { renderOnce } from '../../../../../src/render/once.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';

test('a one-shot tells how many files there are, which it renders, and which commands it runs', async () => {
  const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').template('y', 'y $/a');
  const told: Activity[] = [];
  await renderOnce(
    [
      resource('x', { checkCmd: 'check', verifyCmd: 'verify', reloadCmd: 'reload' }),
      resource('y', { reloadCmd: 'reload' }),
    ],
    rig.source,
    rig.deps,
    {
      templates: '/c/templates',
      stateDirectory: undefined,
      onActivity: (activity) => told.push(activity),
      signal: new AbortController().signal,
    },
  );
  expect(told).toEqual([
    { type: 'files', count: 2 },
    { type: 'rendering', dest: '/out/x', revision: 1 },
    { type: 'rendering', dest: '/out/y', revision: 1 },
    { type: 'command', kind: 'check', dests: ['/out/x'] },
    { type: 'command', kind: 'verify', dests: ['/out/x'] },
    { type: 'command', kind: 'reload', dests: ['/out/x', '/out/y'] },
  ]);
});
