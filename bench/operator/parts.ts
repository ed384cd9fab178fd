import { availableParallelism } from 'node:os';
import { messageOf } from '../../src/lib/errors.ts';
import { confetdAndConfd } from '../reloads/programs.ts';
import { haproxy, nameAndVersion, nginx } from '../reloads/services.ts';
import type { Bench } from '../runner.ts';
import { runTrial, type Trial, type TrialOptions } from './host.ts';
import { HAPROXY_OPERATIONS, HOOK_OPERATIONS, NGINX_OPERATIONS, ONE_SHOT_OPERATIONS } from './operations.ts';
import { falseAlarms, notice, type Outcome } from './outcome.ts';
import { HAPROXY_SLIPS, NGINX_SLIPS, VARIABLE_SLIPS, type VariableSlip } from './slips.ts';
import { SCAN_MS } from './steps.ts';
import { describe, OPERATIONS, outcomesTable, type Row, type Scoring, SLIPS, totalsTable } from './table.ts';
import { tryVariableSlip } from './variable-slips.ts';

/** The rows of each table, by its title. */
type Subjects = Readonly<Record<string, readonly (Trial | VariableSlip)[]>>;

export function slips(bench: Bench): Promise<void> {
  return compare(bench, SLIPS, 0, {
    [nameAndVersion(nginx)]: NGINX_SLIPS,
    [nameAndVersion(haproxy)]: HAPROXY_SLIPS,
    'a starting program': VARIABLE_SLIPS,
  });
}

export function operations(bench: Bench): Promise<void> {
  return compare(bench, OPERATIONS, SCAN_MS, {
    [nameAndVersion(nginx)]: NGINX_OPERATIONS,
    [nameAndVersion(haproxy)]: HAPROXY_OPERATIONS,
    'one-shots': ONE_SHOT_OPERATIONS,
    hooks: HOOK_OPERATIONS,
  });
}

/** Tries each row with confetd and with confd. If a trial can't be made, there is no table: its totals would mislead. */
async function compare(
  bench: Bench,
  scoring: Scoring,
  patienceMs: number,
  subjects: Subjects,
): Promise<void> {
  const [, { name: confdName }] = confetdAndConfd();
  const results = new Map<string, (Row | undefined)[]>();
  const failures: string[] = [];
  const jobs: Job[] = [];
  for (const [title, trials] of Object.entries(subjects)) {
    const rows: (Row | undefined)[] = [];
    results.set(title, rows);
    for (const [index, trial] of (bench.quick ? trials.slice(0, 2) : trials).entries()) {
      const name = `${title}, ${trial.name}`;
      if (!bench.wants({ name })) continue;
      jobs.push(async (onWait) => {
        try {
          const row = await runRow(trial, patienceMs, onWait);
          const alarms =
            scoring === OPERATIONS && 'steps' in trial ? falseAlarms(row.confetd, trial.leaves) : [];
          if (alarms.length > 0) throw new Error(`confetd_problem has false alarms: ${alarms.join(', ')}`);
          rows[index] = row;
          process.stderr.write(`${name}: ${describe(row.confetd)} (confd: ${describe(row.confd)})\n`);
        } catch (error) {
          failures.push(name);
          process.stderr.write(`${name} failed: ${messageOf(error)}\n`);
        }
      });
    }
  }
  await runAll(jobs);
  if (failures.length > 0) throw new Error(`these rows couldn't be tried: ${failures.join('; ')}`);
  const tables = [...results]
    .map(([title, rows]) => [title, rows.filter((row) => row !== undefined)] as const)
    .filter(([, rows]) => rows.length > 0);
  const all = tables.flatMap(([, rows]) => rows);
  if (all.length > 0) bench.report.addTable(totalsTable(scoring, all, confdName));
  for (const [title, rows] of tables) bench.report.addTable(outcomesTable(scoring, title, rows, confdName));
}

async function runRow(trial: Trial | VariableSlip, patienceMs: number, onWait: () => void): Promise<Row> {
  const busy = new Set(['confetd', 'confd']);
  async function run(tool: TrialOptions['tool']): Promise<Outcome> {
    const rest = (): void => {
      busy.delete(tool);
      if (busy.size === 0) onWait();
    };
    try {
      return await ('variables' in trial
        ? tryVariableSlip(tool, trial.variables)
        : runTrial(trial, { tool, patienceMs, onWait: rest }));
    } catch (error) {
      throw new Error(`${tool}: ${messageOf(error)}`);
    } finally {
      rest();
    }
  }
  const [confetd, confd] = await Promise.all([run('confetd'), run('confd')]);
  const { name, isControl = false } = trial;
  if (isControl && [confetd, confd].some((outcome) => (outcome.harm ?? notice(outcome)) !== undefined))
    throw new Error(JSON.stringify({ confetd, confd }));
  return { name, isControl, confetd, confd };
}

type Job = (onWait: () => void) => Promise<void>;

/** Runs one job for each core. A job that begins a long wait makes room for the next. */
async function runAll(jobs: readonly Job[]): Promise<void> {
  const queue = jobs.values();
  const started: Promise<void>[] = [];
  async function work(): Promise<void> {
    for (const job of queue) await new Promise<void>((next) => started.push(job(next).finally(next)));
  }
  await Promise.all(Array.from({ length: availableParallelism() }, work));
  await Promise.all(started);
}
