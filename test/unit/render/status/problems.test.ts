import { expect, test } from 'vitest';
import type { RawProblem } from '../../../../src/render/status/encode.ts';
import { listNotes } from '../../../../src/render/status/sum-up.ts';
import { Rig, resource, sourceOf } from '../scenarios/support/rig.ts';

const failed = (subject: string, detail: string): RawProblem => ({
  subject,
  reason: { code: 'TemplateFailed', detail },
});

test('an error in a template that was never valid is reported once, and keys are not blamed', async () => {
  const rig = new Rig({ source: sourceOf({}) }).template('a', 'BROKEN').template('b', 'BROKEN');
  rig.files.put('/out/a', 'by hand');
  await rig.start(resource('a', { subtrees: ['/a'] }), resource('b', { subtrees: ['/b'] }));
  const { problems, notices } = await rig.renderer.wait(await rig.put({ '/a': '1' }), 1_000);
  expect(problems).toMatchObject([
    { subject: '/out/a', reason: { usesLastValid: false, steps: [{ command: '' }, { command: '' }] } },
  ]);
  expect(notices).toMatchObject([{ subject: '', reason: { message: expect.stringContaining('b.hbs') } }]);
  expect(rig.renderer.status()).toMatchObject({
    configErrors: [],
    configErrorCount: 2,
    resources: [{ cause: undefined, status: { warnings: [] } }, {}],
  });
});

test("the failures of many other files don't displace the warning that a change is unverified", () => {
  const others = Array.from({ length: 150 }, (_, at) => failed(`/${at}`, 'no such key'));
  const unverified: RawProblem = {
    subject: '/web',
    reason: { code: 'Unverified', service: 'web', detail: '' },
  };
  const { listed: notices, more: moreNotices } = listNotes([...others, unverified], []);
  expect([notices.length, moreNotices]).toEqual([100, 51]);
  expect(notices[0]).toMatchObject({ subject: '/web', reason: { code: 'Unverified' } });
});
