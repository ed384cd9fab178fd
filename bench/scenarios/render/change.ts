import { percentiles } from '../../closed-loop.ts';
import type { Confd } from '../../confd.ts';
import { PATHS, put } from '../../messages.ts';
import type { Figure } from '../../report.ts';
import type { Bench } from '../../runner.ts';
import { sleep } from '../../timeout.ts';
import { Daemon } from './daemon.ts';
import { installedConfd, renderers } from './process.ts';

const TEMPLATE = `upstream web {
{{range gets "/services/web/*"}}
  server {{.Value}}; # {{base .Key}}
{{end}}
}
`;
const SAMPLE = { name: 'upstream.conf', keys: ['/services'], template: TEMPLATE, engine: 'tmpl' } as const;
const INSTANCES = 20;

function figure(what: string, more?: Pick<Figure, 'isMain'>): Figure {
  return { name: `key change to file swapped: ${what}`, unit: 'ms', better: 'lower', ...more };
}

/**
 * Changes one key and waits for a file with 20 servers. There are no commands, because their duration depends on the
 * user's service.
 */
export function change(bench: Bench): Promise<void> {
  return changeAgainst(bench, installedConfd(bench), { isMain: true });
}

export async function changeAgainst(
  bench: Bench,
  confd: Confd | undefined,
  more?: Pick<Figure, 'isMain'>,
): Promise<void> {
  const middle = figure('median', more);
  let sequence = 0;
  const run = async ({ client, destinations }: Daemon, program: string): Promise<void> => {
    const fromCall: number[] = [];
    const fromResponse: number[] = [];
    for (let count = bench.quick ? 20 : 100; count > 0; count--) {
      const value = `10.1.0.1:${++sequence}`;
      const called = performance.now();
      const [swapped, responded] = await Promise.all([
        destinations.waitFor(SAMPLE.name, `${value};`),
        client
          .call(PATHS.put, put(`/services/web/${sequence % INSTANCES}`, value))
          .then(() => performance.now()),
      ]);
      await sleep(2);
      fromCall.push(swapped - called);
      fromResponse.push(swapped - responded);
    }
    const total = percentiles(fromCall);
    const afterResponse = percentiles(fromResponse);
    bench.report.add(middle, program, total.p50Ms);
    bench.report.add(figure('p99'), program, total.p99Ms);
    bench.report.add(figure("median, from the put's response"), program, afterResponse.p50Ms);
    bench.report.add(figure("p99, from the put's response"), program, afterResponse.p99Ms);
  };
  const programs = renderers(confd);
  const start = async (program: string): Promise<Daemon> => {
    const daemon = await Daemon.start([SAMPLE], programs.get(program));
    const { client, destinations } = daemon;
    for (let index = 0; index < INSTANCES; index++)
      await client.call(PATHS.put, put(`/services/web/${index}`, `10.0.0.${index}:80`));
    await destinations.waitFor(SAMPLE.name, `10.0.0.${INSTANCES - 1}:80`);
    return daemon;
  };
  await bench.paired([...programs.keys()], start, [{ figure: middle, run }]);
}
