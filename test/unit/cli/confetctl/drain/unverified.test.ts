import { expect, test } from 'vitest';
import { whyUnverified } from '../../../../../src/cli/confetctl/drain/unverified.ts';
import type { FleetAnswer } from '../../../../../src/fleet/index.ts';
import { DRAIN_UNVERIFIED } from '../../../../support/messages.ts';

const addresses = ['a:1', 'b:1'];
const change = { keys: [], since: 1 };
const replies = (...answers: readonly FleetAnswer<'drain'>[]) => ({
  answered: answers.map((answer, index) => ({ name: `host${index}`, answer })),
});

test('an address is doubtful only if no host with a load balancer has had it, and only after a change', () => {
  const hosts = replies(
    { state: 'drained', unlisted: addresses },
    { state: 'drained', unlisted: ['b:1'] },
    { state: 'unconcerned' },
  );
  expect(whyUnverified(hosts, { addresses, change })).toEqual([
    expect.stringContaining(`the drain of b:1 ${DRAIN_UNVERIFIED}`),
  ]);
  expect(whyUnverified(hosts, { addresses })).toEqual([]);
});

test("a name is doubtful if any host can't say what it stands for", () => {
  const hosts = replies({ state: 'drained' }, { state: 'drained', unconfirmed: ['a:1'] });
  expect(whyUnverified(hosts, { addresses })).toEqual([
    expect.stringMatching(/of a:1 .* on host1 can't say/),
  ]);
});
