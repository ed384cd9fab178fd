import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { defineConfig } from 'vitest/config';

// Reading these certificates would slow down each process. Only npm needs them.
process.env.TEST_CA_CERTS ??= process.env.NODE_EXTRA_CA_CERTS ?? '';
delete process.env.NODE_EXTRA_CA_CERTS;

// A hash with the default cost can take longer on a busy machine than clients wait for a log-in.
process.env.CONFETD_BCRYPT_COST = '4';

// Many tests wait for sockets, disks or other processes, so one further worker keeps the cores busy. More of them would
// slow down the services, for which confetd has real deadlines.
process.env.TEST_WORKERS ??= String(availableParallelism() + 1);

// A test's path says when it runs: see "Tests" in docs/CONTRIBUTING.md.
const SLOW_UNIT = 'test/unit/**/*.slow.test.ts';
const ALONE = 'test/{e2e,compat}/**/*.alone.*test.ts';

/** The patterns of --exclude, which Vitest doesn't apply to a project that has an `exclude` of its own. */
const { exclude: excluded = [] } = parseArgs({
  options: { exclude: { type: 'string', multiple: true } },
  strict: false,
}).values;

/** The settings of tests that start real processes. */
const WITH_PROCESSES = {
  testTimeout: 120_000,
  hookTimeout: 120_000,
  globalSetup: 'test/support/runner/report-etcd-version.ts',
  setupFiles: ['test/support/runner/after-file.ts'],
};

export default defineConfig({
  test: {
    alias: { 'fast-check': fileURLToPath(new URL('test/support/runner/fast-check.ts', import.meta.url)) },
    // Bounds for what hangs, not for what is slow: the machine may be busy.
    testTimeout: 60_000,
    hookTimeout: 60_000,
    expect: { poll: { timeout: 30_000 } },
    pool: 'forks',
    // Keeps the compiled modules for the next run.
    fsModuleCache: true,
    // Many tests make much garbage.
    execArgv: ['--min-semi-space-size=32', '--max-semi-space-size=32'],
    setupFiles: ['test/support/runner/before-file.ts'],
    // As many processes as workers for all files, which halves the time of the unit tests. A module that files share must
    // register no hooks when it is imported: that happens once per process.
    isolate: false,
    maxWorkers: Number(process.env.TEST_WORKERS),
    reporters: process.env.CI === undefined ? ['default'] : ['default', 'json'],
    outputFile: { json: 'out/vitest.json' },
    // For `npm run coverage`. The page runs only in a browser.
    coverage: {
      include: ['src/**/*.ts'],
      exclude: ['src/proto/generated/**', 'src/ui/**'],
      reporter: ['text-summary', 'html'],
      reportOnFailure: true,
    },
    projects: [
      { name: 'unit', include: ['test/unit/**/*.test.ts'], exclude: [SLOW_UNIT] },
      { name: 'slow-unit', include: [SLOW_UNIT] },
      { name: 'system', include: ['test/{e2e,compat}/**/*.test.ts'], exclude: [ALONE], ...WITH_PROCESSES },
      { name: 'alone', include: [ALONE], maxWorkers: 1, sequence: { groupOrder: 1 }, ...WITH_PROCESSES },
      { name: 'sim', include: ['test/sim/**/*.test.ts'] },
      { name: 'nightly', include: ['test/nightly/**/*.test.ts'], ...WITH_PROCESSES },
    ].map((test) => ({
      extends: true,
      test: { ...test, exclude: [...(test.exclude ?? []), ...excluded.map(String)] },
    })),
  },
});
