import { etcdVersion } from '../test/support/peers.ts';
import { makeDirectory } from './cleanup.ts';
import { failures } from './cluster/failures.ts';
import { puts } from './cluster/puts.ts';
import { deployment } from './deployment/deployment.ts';
import { describeDistribution, NODE_FLAGS, selectExecutable, selected } from './distributions.ts';
import { fleet } from './fleet/fleet.ts';
import { footprint, footprintDistributions, shortRunsAgainstNode } from './footprint/footprint.ts';
import { operations, slips } from './operator/parts.ts';
import { writePage } from './page/page.ts';
import { hasSection, type SectionName } from './page/sections.ts';
import { quick } from './quick.ts';
import { latency } from './reloads/latency/latency.ts';
import { badChanges, longRequests } from './reloads/reloads.ts';
import { describeMachine, save } from './results.ts';
import { Bench, type Options } from './runner.ts';
import { fork } from './scenarios/fork.ts';
import { hooks } from './scenarios/hooks.ts';
import { kv } from './scenarios/kv.ts';
import { largeReads } from './scenarios/large-reads.ts';
import { longList } from './scenarios/long-list.ts';
import { longPoll } from './scenarios/long-poll.ts';
import { memory } from './scenarios/memory.ts';
import { million } from './scenarios/million.ts';
import { newClients } from './scenarios/new-clients.ts';
import { change } from './scenarios/render/change.ts';
import { largeFile } from './scenarios/render/large-file.ts';
import { monitoring } from './scenarios/render/monitoring.ts';
import { onetime } from './scenarios/render/onetime.ts';
import { render } from './scenarios/render/render.ts';
import { scale } from './scenarios/render/scale.ts';
import { sites } from './scenarios/render/sites.ts';
import { slowDisk } from './scenarios/render/slow-disk.ts';
import { waits } from './scenarios/render/waits.ts';
import { tls } from './scenarios/tls.ts';
import { users } from './scenarios/users.ts';
import { v2 } from './scenarios/v2.ts';
import { watch } from './scenarios/watch.ts';
import type { ServerKind } from './servers.ts';

type Scenario = (bench: Bench) => Promise<void>;

/** The last three compare confetd only with itself, for contributors, and have no section in bench/results.md. */
type PartName = SectionName | 'long-list' | 'monitoring' | 'waits';

const PARTS: Readonly<Record<PartName, Scenario>> = {
  'bad-changes': badChanges,
  slips,
  operations,
  reloads: latency,
  'long-requests': longRequests,
  deployment,
  // Imported late, so that the other parts don't load Vitest, which the helpers of these three use.
  kubernetes: async (bench) => (await import('./scenarios/kubernetes.ts')).kubernetes(bench),
  'list-sync': async (bench) => (await import('./scenarios/list-sync.ts')).listSync(bench),
  rollouts: async (bench) => (await import('./scenarios/rollouts.ts')).rollouts(bench),
  render,
  'large-file': largeFile,
  'slow-disk': slowDisk,
  fork,
  scale,
  sites,
  waits,
  monitoring,
  hooks,
  fleet,
  kv,
  'new-clients': newClients,
  'large-reads': largeReads,
  'long-list': longList,
  footprint,
  memory,
  tls,
  users,
  watch,
  v2: (bench) => v2(bench).then(() => longPoll(bench)),
  million,
  cluster: puts,
  failures,
};

/** The scenarios that measure main figures. */
const MAIN: Readonly<Partial<Record<PartName, readonly Scenario[]>>> = {
  kv: [kv],
  'large-reads': [largeReads],
  footprint: [shortRunsAgainstNode],
  watch: [watch],
  v2: [v2],
  million: [million],
  render: [change, onetime],
  cluster: [puts],
};

/** With this, the main figures take about a minute on two slow cores. */
const MAIN_EFFORT = { rounds: 3, warmUpCalls: 7_000 };

const USAGE = `usage: npm run bench -- [${Object.keys(PARTS).join('] [')}] [--quick]
       npm run bench -- quick [PART…] [--record]

Measures these parts, by default all, and writes bench/results.md, from which \`npm run docs\` takes the main figures.
With --quick, only checks that they work.
quick prints the main figures in a minute, beside those in bench/recorded.json, which --record writes.

BENCH_ROUNDS=5        pairs of short measurements
BENCH_LONG_ROUNDS=1   repetitions of measurements that take minutes; some are then shorter
BENCH_KINDS=confetd,etcd
BENCH_ONLY=REGEXP     only the measurements whose names match, such as '^puts, 100 '
BENCH_NODE_FLAGS=…    runs the npm package with these flags, such as '--cpu-prof --cpu-prof-dir=/tmp/profiles'
CONFD=PATH            confd 0.16.0, if it isn't in ~/.cache/confetd-peers/confd-0.16
CONFD_FORK=PATH       abtreece/confd 0.41 or newer, if it isn't in ~/.cache/confetd-peers/confd-0.41
TEST_EXECUTABLE=PATH  measures this executable. Otherwise one is built; quick and --quick run the npm package
`;

function isPart(name: string): name is PartName {
  return Object.hasOwn(PARTS, name);
}

function positive(name: string, fallback: number): number {
  const value = Number(process.env[name] ?? fallback);
  if (!Number.isInteger(value) || value < 1) throw new Error(`${name} must be an integer of at least 1`);
  return value;
}

function readKinds(etcdVersion: string | undefined): ServerKind[] {
  const requested = process.env.BENCH_KINDS?.split(',');
  if (requested === undefined) {
    if (etcdVersion !== undefined) return ['confetd', 'etcd'];
    process.stderr.write("etcd isn't installed: measuring only confetd\n");
    return ['confetd'];
  }
  return requested.map((kind) => {
    if (kind !== 'confetd' && kind !== 'etcd')
      throw new Error(`BENCH_KINDS: ${kind} is neither confetd nor etcd`);
    return kind;
  });
}

async function run(scenarios: readonly Scenario[], name: string, options: Options): Promise<Bench> {
  const bench = new Bench(options);
  for (const scenario of scenarios) await bench.attempt(name, 'all', () => scenario(bench));
  if (bench.report.failures.length > 0) process.exitCode = 1;
  return bench;
}

async function main(args: readonly string[]): Promise<void> {
  const named = args.filter((arg) => !arg.startsWith('--'));
  const [flag, ...otherFlags] = args.filter((arg) => arg.startsWith('--'));
  const isQuick = flag === '--quick';
  const onlyMain = named[0] === 'quick';
  if (onlyMain) named.shift();
  const parts: readonly string[] = named.length > 0 ? named : Object.keys(PARTS);
  const flags = onlyMain ? ['--record'] : ['--quick'];
  if (!parts.every(isPart) || otherFlags.length > 0 || (flag !== undefined && !flags.includes(flag))) {
    process.stderr.write(USAGE);
    process.exitCode = 2;
    return;
  }
  const etcd = etcdVersion();
  const options = {
    kinds: readKinds(etcd),
    quick: isQuick || onlyMain,
    rounds: positive('BENCH_ROUNDS', isQuick ? 1 : 5),
    longRounds: positive('BENCH_LONG_ROUNDS', 1),
  };
  if (options.kinds.includes('etcd')) process.stdout.write(`The reference is etcd ${etcd}\n`);
  if (onlyMain) {
    const wants = ({ isMain }: { isMain?: true }) => isMain === true;
    await quick(async () => {
      const rows = [];
      for (const part of parts) {
        const { report } = await run(MAIN[part] ?? [], part, { ...options, ...MAIN_EFFORT, wants });
        rows.push(...report.rows().filter(({ isMain }) => isMain));
      }
      return rows;
    }, flag === '--record');
    return;
  }
  // The executable takes long to build, and accepts no flags for Node.js.
  if (!isQuick && NODE_FLAGS.length === 0) selectExecutable();
  const peers = options.kinds.includes('etcd') && etcd !== undefined ? { etcd } : {};
  const only = process.env.BENCH_ONLY;
  const wants = ({ name }: { name: string }) => only === undefined || new RegExp(only).test(name);
  for (const part of parts) {
    const machine = await describeMachine();
    const bench = await run([PARTS[part]], part, { ...options, wants });
    bench.report.print();
    if (bench.report.isEmpty) continue;
    const measured = part === 'footprint' ? footprintDistributions() : [selected];
    const confetd = measured.map(describeDistribution).join(' and ');
    const results = { machine, versions: { confetd, ...peers }, ...bench.results() };
    process.stdout.write(`${await save(part, results)}\n`);
    if (!hasSection(part)) continue;
    // Figures from a smoke test, of only some measurements, of the npm package, or without etcd's aren't published.
    if (!isQuick && only === undefined && options.kinds.length === 2 && selected.name === 'executable')
      process.stdout.write(`${await writePage(part, results)}\n`);
    else process.stdout.write('bench/results.md keeps its figures, which are more exact or complete\n');
  }
}

// Node.js would read these certificates, which takes time, and no program here needs them.
delete process.env.NODE_EXTRA_CA_CERTS;
// A daemon that is killed leaves its socket behind.
process.env.CONFETD_RUNTIME_DIR = await makeDirectory('sockets');
process.env.CONFETD_STATE_HOME = await makeDirectory('state');
await main(process.argv.slice(2));
process.exit();
