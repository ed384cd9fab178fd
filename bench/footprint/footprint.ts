import { existsSync } from 'node:fs';
import { confd, peer } from '../../test/support/peers.ts';
import { type Distribution, npmPackage, selected, versionsOf } from '../distributions.ts';
import type { Figure } from '../report.ts';
import type { Bench } from '../runner.ts';
import { programVersion, Server } from '../servers.ts';
import { IDLE_AFTER_MS, IdleHosts } from './idle.ts';
import { Samples } from './samples.ts';
import type { Programs } from './setup.ts';
import { shortRuns } from './short-runs.ts';
import { manyResources } from './start.ts';
import { footprintTable, ROWS } from './table.ts';

/** The short runs that are main figures. */
const SHORT_RUNS = ['replace', 'create', 'put'] as const;

const FULL = { idleRounds: 3, idleAfterMs: IDLE_AFTER_MS, idleWindowMs: 60_000 };
const QUICK = { idleRounds: 1, idleAfterMs: 2_000, idleWindowMs: 5_000 };
const RESOURCES = 1_000;

export function footprintDistributions(): readonly Distribution[] {
  return selected === npmPackage ? [selected] : [selected, npmPackage];
}

/** Short runs, idle daemons and a start with many resources, for the executable and the npm package. */
export async function footprint(bench: Bench): Promise<void> {
  const distributions = footprintDistributions();
  for (const distribution of distributions) requireNode(distribution);
  const programs = { distributions, peers: findPeers(bench) };
  const { idleRounds, idleAfterMs, idleWindowMs } = bench.quick ? QUICK : FULL;
  const { rounds } = bench;
  const samples = new Samples();
  const attempt = async (name: string, run: () => Promise<void>): Promise<void> => {
    if (bench.wants({ name })) await bench.attempt(name, 'all', run);
  };
  const idle = new IdleHosts();
  try {
    // The idle programs start first, so that the other measurements use the time until theirs.
    await attempt('idle', async () => {
      for (let round = 0; round < idleRounds; round++) await idle.add(programs);
    });
    await withStore(bench, async (store) => {
      for (const metric of [...SHORT_RUNS, 'replaceFromEtcd'] as const)
        await attempt(ROWS[metric].name, () => shortRuns(samples, metric, programs, store, rounds));
      await attempt(ROWS.start.name, () =>
        manyResources(samples, programs, store, { resources: RESOURCES, rounds }),
      );
    });
    await attempt('idle', () => idle.measure(samples, idleAfterMs, idleWindowMs));
  } finally {
    await idle.remove();
  }
  for (const { name, node } of distributions) {
    const nodeVersion = programVersion(node);
    bench.report.addTable(footprintTable(samples, { name, nodeVersion }, name === selected.name));
  }
}

/** For the quick check: compares the short runs with an empty Node.js, whose start is most of their time. */
export async function shortRunsAgainstNode(bench: Bench): Promise<void> {
  requireNode(selected);
  const programs = { distributions: [selected], peers: undefined };
  const samples = new Samples();
  await withStore(bench, async (store) => {
    for (const metric of SHORT_RUNS) {
      const { name, unit } = ROWS[metric];
      const figure: Figure = {
        name: `${name}, ${selected.name}`,
        unit,
        better: 'lower',
        isMain: true,
      };
      if (!bench.wants(figure)) continue;
      await shortRuns(samples, metric, programs, store, bench.rounds);
      for (const [kind, subject] of [
        ['confetd', selected.name],
        ['node -e 0', `Node.js of the ${selected.name}`],
      ] as const) {
        for (const [at, value] of samples.of(metric, subject).entries()) {
          bench.report.round = at + 1;
          bench.report.add(figure, kind, value);
        }
      }
    }
  });
}

/** Throws unless the empty Node.js that a distribution is compared with has the version that it runs on. */
function requireNode(distribution: Distribution): void {
  const { node } = versionsOf(distribution);
  if (!existsSync(distribution.node) || programVersion(distribution.node) !== node)
    throw new Error(
      `Node.js ${node} isn't at ${distribution.node}: build with npm run executable in this checkout`,
    );
}

/** Throws if one is missing, rather than publish a table without it. */
function findPeers({ kinds }: Bench): Programs['peers'] {
  if (!kinds.includes('etcd')) return undefined;
  const [confdPath, etcdctl] = [confd(), peer('etcdctl')];
  if (confdPath === undefined || etcdctl === undefined)
    throw new Error("confd or etcdctl isn't installed: BENCH_KINDS=confetd measures without them");
  return { confd: confdPath, etcdctl };
}

/** All clients use the same store, so that it makes no difference between them. */
async function withStore({ kinds }: Bench, use: (store: Server) => Promise<void>): Promise<void> {
  const store = await Server.start(kinds.includes('etcd') ? 'etcd' : 'confetd');
  try {
    await use(store);
  } finally {
    await store.remove();
  }
}
