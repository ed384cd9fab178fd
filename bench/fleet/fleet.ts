import { format } from '../report.ts';
import type { Bench } from '../runner.ts';
import { growth } from './growth.ts';
import { traffic } from './traffic.ts';

const FULL = { processes: 30, files: 45, sites: 2_000, hosts: 1_000, puts: 10 };
const QUICK = { processes: 2, files: 5, sites: 20, hosts: 20, puts: 1 };
const CALCULATED_HOSTS = 10_000;
const KB = 1_000;

interface Line {
  readonly name: string;
  readonly measured: number;
  /** The unit in which the values are shown, and its size. */
  readonly unit?: readonly [string, number];
  /** The number of hosts that the value is proportional to. */
  readonly hosts?: number;
}

/** What a fleet costs etcd. */
export async function fleet(bench: Bench): Promise<void> {
  if (!bench.kinds.includes('etcd')) return;
  const { processes, files, sites, hosts, puts } = bench.quick ? QUICK : FULL;
  const unit = ['KB', KB] as const;
  const lines: Line[] = [];

  for (const [name, count, adds] of [
    [`growth for one put, ${processes} hosts with ${files} files`, files, false],
    [`growth for one new site among ${format(sites)}, ${processes} hosts`, sites, true],
  ] as const) {
    if (!bench.wants({ name })) continue;
    await bench.attempt(name, 'confetd', async () => {
      const { plain, waited } = await growth({ hosts: processes, sites: count, adds, puts });
      const common = { unit, hosts: processes };
      lines.push({ ...common, name, measured: plain });
      lines.push({ ...common, name: 'the same with `--wait`', measured: waited });
    });
  }

  if (bench.wants({ name: 'requests and events' }))
    await bench.attempt('requests and events', 'confetd', async () => {
      const [few, many] = [await traffic(hosts / 10, sites), await traffic(hosts, sites)];
      const ofMany = (name: string, measured: number): Line => ({
        name: `${name}, ${format(hosts)} hosts`,
        measured,
        hosts,
      });
      const status = ofMany(`read by \`status\`, ${format(sites)} files`, many.statusBytes);
      lines.push({ ...status, unit });
      lines.push({ ...ofMany('read by `put --wait`', many.waitBytes), unit });
      for (const [what, field] of [
        ['a put with a wait', 'wait'],
        ['a rollout', 'rollout'],
        ["a cluster hook's first run", 'firstHook'],
        ['a later run', 'nextHook'],
      ] as const)
        lines.push(
          { name: `requests and events of ${what}, ${hosts / 10} hosts`, measured: few[field] },
          ofMany('the same', many[field]),
          { name: 'their ratio', unit: ['×', 1], measured: many[field] / few[field] },
        );
      lines.push({ ...ofMany('heartbeats', many.heartbeatsPerSecond * hosts), unit: ['1/s', 1] });
    });

  const header = ['', 'unit', 'measured', `${format(CALCULATED_HOSTS)} hosts`];
  bench.report.addTable({ header, rows: lines.map(toRow) });
}

function toRow({ name, unit: [unit, size] = ['', 1], measured, hosts }: Line): readonly string[] {
  const show = (value: number | undefined): string => format(value && value / size);
  const calculated = hosts && Number(((measured * CALCULATED_HOSTS) / hosts).toPrecision(2));
  return [name, unit, show(measured), show(calculated)];
}
