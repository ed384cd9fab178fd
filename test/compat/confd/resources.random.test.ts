import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Prng } from '../../../src/store/raft/prng.ts';
import { SEED } from '../../support/nightly.ts';
import { confd } from '../../support/peers.ts';
import { Rpc } from '../etcd/rpc.ts';
import { type Server, startServer } from '../etcd/servers.ts';
import { BACKENDS, type Backend, PAIRS, type ResourceCase, randomCases } from './random-resources.ts';
import { type ResourceResult, runWithConfd, runWithConfetd } from './run-resources.ts';

const RECORDED = 'test/support/fixtures/confd-directories.json';
const COUNT = 60;

let server: Server & { stop(): Promise<void> };
beforeAll(async () => {
  server = await startServer('confetd');
  const rpc = new Rpc(server.endpoint);
  for (const [key, value] of PAIRS) await rpc.put(key, value);
  rpc.close();
});
afterAll(() => server?.stop());

/** Pairs each resource with its result, so that a failure shows both. `made` is the field's name in the recording. */
const paired = (cases: readonly ResourceCase[], results: readonly ResourceResult[]) =>
  cases.map((resource, at) => ({ ...resource, made: results[at] }));

describe('produces the same files, modes and errors as confd 0.16.0', () => {
  const recorded = JSON.parse(readFileSync(RECORDED, 'utf8')) as Record<
    Backend,
    readonly (ResourceCase & { made: ResourceResult })[]
  >;

  test.each(BACKENDS)('from %s, as recorded', async (backend) => {
    expect(recorded[backend].length).toBeGreaterThan(50);
    expect(
      paired(
        recorded[backend].map(({ made: _made, ...resource }) => resource),
        await runWithConfetd(recorded[backend], backend, server.endpoint),
      ),
    ).toEqual(recorded[backend]);
  });
});

const program = confd();

describe.skipIf(program === undefined)(`matches a real confd on random resources (TEST_SEED=${SEED})`, () => {
  const random = new Prng(SEED);
  const theirs: Partial<Record<Backend, unknown>> = {};

  test.each(BACKENDS)('from %s', async (backend) => {
    const cases = randomCases(COUNT, (limit) => random.below(limit));
    const results = await runWithConfd(program ?? '', cases, backend, server.endpoint);
    // confetd always reports a check_cmd that it can't parse; confd does so only when the file changes.
    const isBroken = (at: number) => cases[at]?.toml.includes('"test {{.src"') === true;
    const expected = paired(
      cases,
      results.map((made, at) => ({ ...made, failed: made.failed || isBroken(at) })),
    );
    theirs[backend] = expected;
    expect(paired(cases, await runWithConfetd(cases, backend, server.endpoint))).toEqual(expected);
  });

  // CONFD_RECORD=1 overwrites the recording that the tests above use.
  afterAll(() => {
    if (process.env.CONFD_RECORD !== undefined)
      writeFileSync(RECORDED, `${JSON.stringify(theirs, undefined, 1)}\n`);
  });
});
