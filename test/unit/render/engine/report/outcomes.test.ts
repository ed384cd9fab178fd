import { describe, expect, it } from 'vitest';
import { type Outcome, Outcomes } from '../../../../../src/render/engine/report/outcomes.js';
import { ManualClock } from '../rig.js';

const MANY = 3_000;

function outcomeOf(dest: string, more: Partial<Outcome> = {}): Outcome {
  const range = { from: 2, to: 2 };
  return { dest, range, revision: 2, swappedAtMs: 1, endedAtMs: 1, error: '', waits: false, ...more };
}

describe('the outcomes of a revision that changes more files than are remembered', () => {
  it('include the only failure', async () => {
    const outcomes = new Outcomes(new ManualClock());
    outcomes.record(outcomeOf('/first', { error: 'check failed' }));
    for (let at = 0; at < MANY; at++) {
      outcomes.record(outcomeOf(`/${at}`));
      outcomes.record(outcomeOf(`/w${at}`, { waits: true }));
    }
    const { errors, files } = await outcomes.wait(2, 1000, 2);
    expect(errors).toEqual(['/first: check failed']);
    expect(files.length).toBeLessThan(MANY);
  });

  it('include a reload that was put off and failed afterwards', async () => {
    const outcomes = new Outcomes(new ManualClock());
    outcomes.record(outcomeOf('/first', { waits: true }));
    for (let at = 0; at < MANY; at++) outcomes.record(outcomeOf(`/${at}`));
    outcomes.reloaded(new Set(['/first']), 2, () => 'reload failed');
    expect((await outcomes.wait(2, 1000, 2)).errors).toEqual(['/first: reload failed']);
  });

  it('are bounded even if all of them are failures', async () => {
    const outcomes = new Outcomes(new ManualClock());
    for (let at = 0; at < MANY; at++) outcomes.record(outcomeOf(`/${at}`, { error: 'check failed' }));
    const { errors } = await outcomes.wait(2, 1000, 2);
    expect(errors.length).toBeGreaterThan(0);
    expect(errors.length).toBeLessThan(MANY);
  });
});
