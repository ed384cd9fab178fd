import { expect, test } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/index.ts';
import { planProposal, planVerification } from '../../../../../src/render/reconcile/commands/check-plan.ts';
import { resource } from '../../scenarios/support/rig.ts';

const file = (name: string, settings: Partial<Resource>) => ({
  resource: resource(name, settings),
  content: Buffer.from(name),
});

test('files share one run of a verify command, with the longest timeout and the newest revision', () => {
  const a = file('a', { verifyCmd: 'verify', verifyTimeoutMs: 2_000 });
  const b = file('b', { verifyCmd: 'verify', verifyTimeoutMs: 1_000 });
  const swapped = [a, b].map((one, revision) => ({ file: one, revision, isChecked: true }));
  expect(planVerification(swapped)).toMatchObject([
    { files: [a, b], inputs: [a, b], timeoutMs: 2_000, revision: 1 },
  ]);
});

test('checks come first, and the verify command of a group gets all of its files and no others', () => {
  const a = file('a', { groupName: 'g', verifyCmd: 'verify' });
  const b = file('b', { groupName: 'g' });
  const c = file('c', { checkCmd: 'check' });
  expect(planProposal([a, b, c], 1)).toMatchObject([
    { kind: 'check', files: [c], inputs: [c] },
    { kind: 'verify', files: [a], inputs: [a, b] },
  ]);
});

test('a removed file has no content to check, so the combined command judges its removal', () => {
  const main = file('a', { checkCmd: 'check', combinedVerifyCmd: 'verify' });
  expect(planProposal([main], 1)).toMatchObject([{ command: 'check' }]);
  expect(planProposal([{ ...main, content: undefined }], 1)).toMatchObject([{ command: 'verify' }]);
});
