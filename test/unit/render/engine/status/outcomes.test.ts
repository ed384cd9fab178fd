import { describe, expect, it } from 'vitest';
import { type Outcome, Outcomes } from '../../../../../src/render/engine/status/outcomes.js';
import { ManualClock } from '../rig.js';

const MANY = 3_000;
const FAILED = { code: 'TemplateFailed', detail: 'wrong' } as const;

function outcomeOf(dest: string, more: Partial<Outcome> = {}): Outcome {
  const range = { from: 2, to: 2 };
  return { dest, range, revision: 2, swappedAtMs: 1, endedAtMs: 1, reason: undefined, ...more };
}

describe('the outcomes of a revision that changes more files than are remembered', () => {
  it('include the only failure', async () => {
    const outcomes = new Outcomes(new ManualClock());
    outcomes.record(outcomeOf('/first', { reason: FAILED }));
    for (let at = 0; at < MANY; at++) {
      outcomes.record(outcomeOf(`/${at}`));
    }
    const { problems, files } = await outcomes.wait(2, 1000, 2);
    expect(problems).toEqual([{ dest: '/first', reason: FAILED }]);
    expect(files.length).toBeLessThan(MANY);
  });

  it('are bounded even if all of them are failures', async () => {
    const outcomes = new Outcomes(new ManualClock());
    for (let at = 0; at < MANY; at++) outcomes.record(outcomeOf(`/${at}`, { reason: FAILED }));
    const { problems } = await outcomes.wait(2, 1000, 2);
    expect(problems.length).toBeGreaterThan(0);
    expect(problems.length).toBeLessThan(MANY);
  });
});
