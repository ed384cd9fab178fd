import { expect, test } from 'vitest';
import { Mirror } from '../../../../../src/backends/index.ts';
import { MirrorView } from '../../../../../src/render/desired/keys/view.ts';
import { Sensitivity } from '../../../../../src/render/desired/sensitive/sensitivity.ts';
import { resource } from '../../scenarios/support/rig.ts';

const SET = '/_templates/prod';
const whole = { sensitive: true, subtrees: ['', SET], templateRoot: SET };

function lookups(key: string, pattern?: string) {
  const view = new MirrorView(new Mirror(), { prefix: '', subtrees: [''] });
  view.get(key);
  if (pattern !== undefined) view.glob(pattern);
  return view.dependencies;
}

test('a sensitive file that may read every key masks its template set, and what it has read or would list', async () => {
  const file = resource('a', whole);
  const sensitivity = new Sensitivity(async () => true);
  const masked = () => sensitivity.subtrees({ resources: [file], hooks: [] });
  await sensitivity.assess(file);
  expect(masked()).toContain('');
  sensitivity.onRendered(file, undefined, lookups('/tls/key', '/users/*'), false);
  expect(masked()).toEqual([SET, '/tls/key', '/users']);
  sensitivity.onRendered(file, undefined, lookups('/early'), true);
  sensitivity.onRecord(file, { readSet: { keys: ['/old'], trees: [], patterns: [] } });
  expect(masked()).toEqual([SET, '/early', '/old', '/tls/key', '/users']);
});

test('a sensitive file with keys masks all of them', async () => {
  const file = resource('a', { sensitive: true, subtrees: ['/tls'] });
  const sensitivity = new Sensitivity(async () => true);
  await sensitivity.assess(file);
  sensitivity.onRendered(file, undefined, lookups('/tls/key'), false);
  expect(sensitivity.subtrees({ resources: [file], hooks: [] })).toEqual(['/tls']);
});
