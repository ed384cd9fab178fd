import { expect, test } from 'vitest';
import { type LongRun, LongRuns } from '../../../../../src/main/threads/renderer/long-runs.ts';
import { CurrentTemplate } from '../../../../../src/templates/index.ts';
import { ManualClock } from '../../../../support/clocks.ts';

test('a run counts as in time only until its own timeout, however often it is asked about', async () => {
  const [clock, current] = [new ManualClock(), new CurrentTemplate()];
  const runs = new LongRuns(new CurrentTemplate(current.shared), clock);
  const unanswered = new Promise(() => {});
  /** The run that excuses a call, within the next second. */
  const excuse = async (): Promise<LongRun | undefined> => {
    const found = runs.blocking(unanswered, ({ elapsedMs, timeoutMs }) => elapsedMs <= timeoutMs);
    clock.advance(1_000);
    return await Promise.race([found, clock.yield().then(() => undefined)]);
  };

  expect(await excuse()).toBeUndefined();
  current.begin('/t/a', 120_000);
  expect(await excuse()).toMatchObject({ path: '/t/a' });
  clock.advance(100_000);
  expect(await excuse()).toMatchObject({ path: '/t/a' });
  clock.advance(30_000);
  expect(await excuse()).toBeUndefined();
  current.begin('/t/a', 120_000);
  expect(await excuse()).toMatchObject({ path: '/t/a' });
});
