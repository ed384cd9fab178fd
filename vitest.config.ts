import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

// Node.js 20 reads these certificates at every start, which takes longer than starting without them. Only npm needs them.
process.env.TEST_CA_CERTS ??= process.env.NODE_EXTRA_CA_CERTS ?? '';
delete process.env.NODE_EXTRA_CA_CERTS;

// A hash with the default cost can take longer on a busy machine than clients wait for a log-in.
process.env.CONFETD_BCRYPT_COST = '4';

const UNIT = 'test/unit/**/*.test.ts';

/** Unit tests that try thousands of crashes, histories or broken inputs. */
const EXHAUSTIVE = [
  'test/unit/**/{*crash,*fuzz,chaos,malformed,store-model}.test.ts',
  'test/unit/store/member/{durability,interrupted-start,long-entries,directory/state-directory}.test.ts',
  'test/unit/{render/scenarios/applying/group-tables,render/scenarios/status/scale,store/mvcc/backend/lmdb-file,store/mvcc/backend/full-disk,lib/fs/directory-lock}.test.ts',
];

/** Unit tests that take seconds, because of large inputs, many keys to generate or many files to sync. */
const LARGE = [
  'cli/confetctl/{run,certificates/commands,files/status,hosts/commands}',
  'fleet/rollout/{rollouts,slot-coordinator}',
  'config/{confd,etcd}-flag-table',
  'render/confdir/{resolve,problems,schema/schema,toml/positions}',
  'render/{desired/definitions/expansion,reconcile/controller}',
  'render/scenarios/{applying/convergence,configuration/for-each,reloads/loops}',
  'render/template/{engines/*/limits,functions/validation}',
  'server/{malformed-input,authorization/client-certificates,methods/txn-conflicts}',
  'store/auth/simple-tokens',
  'store/member/{apply/permissions,directory/{state-directory-lmdb,wal-directory},peers/admission}',
  'store/mvcc/{etcd-bugs,versions,backend/{contract,flipped-bits,long-batch}}',
  'store/wal/recovery',
].map((files) => `test/unit/${files}.test.ts`);

/** Unit tests that wait for real timers or processes, so that a busy machine can disturb them. */
const REAL_TIME = [
  'client/{client,connection,keepalive,watch}',
  'lib/{fs/{complete-files,watch-entry},net/http,subprocess/run}',
  'main/threads/renderer/server',
  'render/backends/{http-nodes,retry,tls}',
  'render/confdir/watch',
  'render/service/{regex-search,supervisor/supervisor}',
  'render/template/engines/samples',
  'server/{peer-api,grpc/services/watch/stream,listener/{listener,http-over-http2},proxy/*-forwarder}',
  'store/transport/{disconnects,invalid-input,network,snapshots}',
].map((files) => `test/unit/${files}.test.ts`);

/** `npm test` aims at a minute on two cores, and leaves these to `npm run test:all` and CI. */
const NOT_QUICK = [...EXHAUSTIVE, ...LARGE, ...REAL_TIME];

/** The files that take longest. */
const SLOW = [
  '/test/unit/render/scenarios/crashes/service-crash.test.ts',
  '/test/e2e/samples.test.ts',
  '/test/e2e/cluster/',
  '/test/e2e/daemon/package.test.ts',
  '/test/e2e/fleet/register.test.ts',
  '/test/compat/tutorials/',
  '/test/sim/',
  '/test/compat/http2/fuzz.test.ts',
];

/** Starts with the slowest files, so that no worker is left with one at the end while the others are idle. */
class SlowFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number =>
      SLOW.findIndex((slow) => moduleId.includes(slow));
    return (await super.sort(files)).sort((a, b) => rank(b) - rank(a));
  }
}

export default defineConfig({
  test: {
    sequence: { sequencer: SlowFirst },
    alias: { 'fast-check': fileURLToPath(new URL('test/support/runner/fast-check.ts', import.meta.url)) },
    // Bounds for what hangs, not for what is slow: the machine may be busy.
    testTimeout: 60_000,
    hookTimeout: 60_000,
    expect: { poll: { timeout: 30_000 } },
    pool: 'forks',
    // Many tests make much garbage.
    execArgv: ['--min-semi-space-size=32', '--max-semi-space-size=32'],
    setupFiles: ['test/support/runner/before-file.ts'],
    // As many processes as workers for all files, which halves the time of the unit tests. A module that files share must
    // register no hooks when it is imported: that happens once per process.
    isolate: false,
    // Many tests wait for sockets, disks or other processes, so three workers are needed to keep two cores busy.
    maxWorkers: Number(process.env.TEST_WORKERS ?? 3),
    reporters: process.env.CI === undefined ? ['default'] : ['default', 'json'],
    outputFile: { json: 'out/vitest.json' },
    projects: [
      { extends: true, test: { name: 'unit', include: [UNIT], exclude: NOT_QUICK } },
      { extends: true, test: { name: 'slow-unit', include: NOT_QUICK } },
      {
        extends: true,
        test: {
          name: 'system',
          include: ['test/**/*.test.ts'],
          exclude: [UNIT],
          testTimeout: 120_000,
          hookTimeout: 120_000,
          globalSetup: 'test/support/runner/report-etcd-version.ts',
          setupFiles: ['test/support/runner/after-file.ts'],
        },
      },
    ],
  },
});
