// Runs the trials in recipes/, each file in a booted host of its own:
//
//   TRIALS=all npx vitest run test/e2e/recipes/trials
//   TRIALS=named,knot SUITE=bookworm npx vitest run test/e2e/recipes/trials
//
// With TRIALS, a run that passes is recorded in results/, from which `npm run docs` writes README.md.
import { describe, test } from 'vitest';
import { BootedHost, canBootHosts, FIRST_BOOT_TIMEOUT_MS } from '../../../support/booted-host.ts';
import { NIGHTLY } from '../../../support/nightly.ts';
import { ALL_SUITES, loadTrials, NAMES, RELEASES, record } from './results.ts';
import { TrialRun } from './run.ts';

const { TRIALS, SUITE } = process.env;
const isFullRun = NIGHTLY || TRIALS !== undefined;
const selected = TRIALS ?? (NIGHTLY ? 'all' : 'nginx,haproxy');
const names = selected === 'all' ? NAMES : selected.split(',');
const suites =
  SUITE === undefined
    ? RELEASES.filter((suite) => isFullRun || suite === 'trixie')
    : ALL_SUITES.filter((suite) => suite === SUITE);

const cases = await Promise.all(
  names.flatMap((name) =>
    suites.map(async (suite) => ({ name, suite, data: (await loadTrials(name))(suite) })),
  ),
);

describe.skipIf(!canBootHosts())('trials', { concurrent: true, timeout: 2 * FIRST_BOOT_TIMEOUT_MS }, () => {
  for (const { name, suite, data } of cases) {
    if (data.suites?.includes(suite) === false) continue;
    test(`${name} on ${suite}`, async ({ onTestFinished }) => {
      const mounts = (await data.mounts?.()) ?? {};
      const host = await BootedHost.boot({ suite, allDaemons: isFullRun, preinstalled: true, mounts });
      onTestFinished(() => host.stop());
      const trials = new TrialRun(host, data, suite);
      const run = await trials.run();
      if (trials.faults.length > 0) throw new Error(`\n${trials.faults.join('\n')}`);
      if (TRIALS !== undefined) record(name, suite, run);
    });
  }
});
