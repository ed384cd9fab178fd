import { spawnSync } from 'node:child_process';
import { messageOf } from '../../../src/lib/errors.ts';
import type { Confd } from '../../confd.ts';
import { type Figure, median } from '../../report.ts';
import type { Bench } from '../../runner.ts';
import { lastOldCells, latencyCells } from '../cells.ts';
import { confetdAndConfd } from '../programs.ts';
import { nameAndVersion, nginx } from '../services.ts';
import { Upstreams } from '../upstreams.ts';
import { HAPROXY_SCENARIOS, haproxy, withHaproxyInPath } from './haproxy.ts';
import { NGINX_SCENARIOS } from './nginx.ts';
import { type BadChange, type LatencyRow, type Scenario, UPSTREAMS } from './scenario.ts';
import { type RoundResult, Subject } from './subject.ts';

const SCENARIOS = [...HAPROXY_SCENARIOS, ...NGINX_SCENARIOS];

interface RowResult {
  readonly row: LatencyRow;
  readonly confetd: readonly RoundResult[];
  readonly confd: readonly RoundResult[];
}

/** Measures the time from a put until the clients of HAProxy or nginx get the change, with confetd and confd. */
export function latency(bench: Bench): Promise<void> {
  return withServices(() => measureScenarios(bench));
}

/** Measures only the rows with these names, and reports them as figures. */
export function latencyAgainst(bench: Bench, confd: Confd, names: readonly string[]): Promise<void> {
  return withServices(async () => {
    for (const scenario of SCENARIOS)
      for (const row of scenario.rows.filter((row) => names.includes(row.name) && bench.wants(row)))
        await bench.attempt(row.name, 'all', () =>
          withSubjects(scenario, confetdAndConfd(confd), async (ours, theirs) => {
            const result = await compare(bench, row, ours, theirs);
            const figure: Figure = { name: row.name, unit: 'ms', better: 'lower' };
            const lastOld: Figure = { ...figure, name: lastOldName(row) };
            for (const [kind, rounds] of [
              ['confetd', result.confetd],
              [confd.name, result.confd],
            ] as const)
              for (const [at, { latenciesMs, lastOldMs }] of rounds.entries()) {
                bench.report.round = at + 1;
                bench.report.add(figure, kind, median(latenciesMs));
                if (lastOldMs !== undefined) bench.report.add(lastOld, kind, lastOldMs);
              }
          }),
        );
  });
}

function lastOldName({ name }: LatencyRow): string {
  return `${name}, last old answer`;
}

function withServices(run: () => Promise<void>): Promise<void> {
  if (spawnSync('socat', ['-V']).status !== 0)
    throw new Error('confd needs socat to reload HAProxy: apt-get install socat');
  return withHaproxyInPath(run);
}

async function measureScenarios(bench: Bench): Promise<void> {
  const programs = confetdAndConfd();
  const [, { name: confd }] = programs;
  const rows: string[][] = [];
  const rounds: Record<string, readonly RoundResult[]> = {};
  for (const scenario of SCENARIOS) {
    const wanted = scenario.rows.filter((row) => bench.wants(row));
    if (wanted.length === 0) continue;
    await bench.attempt(wanted.map(({ name }) => name).join('; '), 'all', () =>
      withSubjects(scenario, programs, async (ours, theirs) => {
        const results: RowResult[] = [];
        for (const row of wanted) results.push(await compare(bench, row, ours, theirs));
        const outcomes = await tryBadChanges(bench, wanted, ours);
        for (const result of results) {
          const { name, bad } = result.row;
          rows.push([name, ...latencyCells(result.confetd, result.confd), outcomes.get(bad) ?? '']);
          if (result.row.showsOldAnswers === true)
            rows.push([lastOldName(result.row), ...lastOldCells(result.confetd, result.confd), '']);
          rounds[`${name}, confetd`] = result.confetd;
          rounds[`${name}, ${confd}`] = result.confd;
        }
      }),
    );
  }
  const services = [haproxy, nginx].map(nameAndVersion).join(' and ');
  const header = [services, 'confetd', confd, 'ratio', 'reloads', 'failed requests', 'bad change'];
  if (rows.length > 0) bench.report.addTable({ header, rows, rounds });
}

async function withSubjects(
  scenario: Scenario,
  [confetd, confd]: ReturnType<typeof confetdAndConfd>,
  run: (confetd: Subject, confd: Subject) => Promise<void>,
): Promise<void> {
  const upstreams = await Upstreams.start(UPSTREAMS);
  let ours: Subject | undefined;
  let theirs: Subject | undefined;
  try {
    const setting = { scenario, upstreams, keys: await scenario.initialKeys(upstreams) };
    ours = await Subject.start(confetd, setting);
    theirs = await Subject.start(confd, setting);
    await Promise.all([ours.untilIdle(), theirs.untilIdle()]);
    await run(ours, theirs);
  } finally {
    await ours?.remove();
    await theirs?.remove();
    await upstreams.remove();
  }
}

/** Alternates between the programs, after a change that isn't counted. */
async function compare(bench: Bench, row: LatencyRow, ours: Subject, theirs: Subject): Promise<RowResult> {
  const began = performance.now();
  await Promise.all([ours.measure(row, 1), theirs.measure(row, 1)]);
  const confetd: RoundResult[] = [];
  const confd: RoundResult[] = [];
  const turns = [
    async () => confetd.push(await ours.measure(row)),
    async () => confd.push(await theirs.measure(row)),
  ];
  for (let round = 0; round < bench.rounds * (row.roundsFactor ?? 1); round++)
    for (const turn of turns.reverse()) await turn();
  process.stderr.write(`${row.name}: ${((performance.now() - began) / 1000).toFixed(1)} s\n`);
  return { row, confetd, confd };
}

/** Returns the cell for each bad change of these rows. One that does harm fails the benchmark. */
async function tryBadChanges(
  bench: Bench,
  rows: readonly LatencyRow[],
  subject: Subject,
): Promise<ReadonlyMap<BadChange, string>> {
  const cells = new Map<BadChange, string>();
  for (const bad of new Set(rows.map((row) => row.bad))) {
    try {
      await subject.survive(bad);
      cells.set(bad, `${bad.name}: not affected`);
    } catch (error) {
      bench.report.failed(`${bad.file}, ${bad.name}`, 'confetd', messageOf(error));
      cells.set(bad, `**${bad.name}: ${messageOf(error).replace(/:?\n.*/s, '')}**`);
    }
  }
  return cells;
}
