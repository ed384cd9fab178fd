import { type Confd, originalConfd, requireFork } from '../../confd.ts';
import { PATHS, put } from '../../messages.ts';
import { requireConfd } from '../../reloads/programs.ts';
import { type Figure, median } from '../../report.ts';
import type { Bench } from '../../runner.ts';
import { sleep } from '../../timeout.ts';
import { Daemon } from './daemon.ts';
import { TEMPLATES } from './onetime.ts';
import { renderers } from './process.ts';

const FILE = 'upstreams.conf';
/** confd searches all keys for each `gets`, so the number of loops decides much of its time. */
const LOOPS = {
  'a loop for each upstream': TEMPLATES.tmpl,
  'one loop over all keys': `{{range gets "/services/*/*"}}
  server {{.Value}};
{{end}}
`,
};
const SERVERS = 20;
const CHANGES = 5;

/** Changes one key of a file with 500 upstreams, with each template and against both confds. */
export async function largeFile(bench: Bench): Promise<void> {
  const others = { confd: originalConfd(requireConfd()), 'the fork': requireFork() };
  for (const [loops, template] of Object.entries(LOOPS))
    for (const [other, confd] of Object.entries(others))
      await compare(
        bench,
        { name: `${loops}, against ${other}`, unit: 'ms', better: 'lower' },
        template,
        confd,
      );
}

async function compare(bench: Bench, figure: Figure, template: string, confd: Confd): Promise<void> {
  const count = (bench.quick ? 50 : 500) * SERVERS;
  const key = (index: number): string => `/services/web-${Math.floor(index / SERVERS)}/${index % SERVERS}`;
  let sequence = 0;

  /** Returns the milliseconds until the file has the new value. */
  const changeOne = async ({ client, destinations }: Daemon): Promise<number> => {
    const value = `10.1.0.1:${++sequence}`;
    const began = performance.now();
    const [swapped] = await Promise.all([
      destinations.waitFor(FILE, `${value};`),
      // A prime stride spreads the changes over the file.
      client.call(PATHS.put, put(key((sequence * 997) % count), value)),
    ]);
    return swapped - began;
  };
  const run = async (daemon: Daemon, program: string): Promise<void> => {
    const times: number[] = [];
    while (times.length < CHANGES) {
      times.push(await changeOne(daemon));
      await sleep(50);
    }
    bench.report.add(figure, program, median(times));
  };
  const programs = renderers(confd);
  const start = async (program: string): Promise<Daemon> => {
    const sample = { name: FILE, keys: ['/services'], template, engine: 'tmpl' } as const;
    const daemon = await Daemon.start([sample], programs.get(program));
    await daemon.client.loadAll(Array.from({ length: count }, (_, at) => [key(at), '10.0.0.1:80'] as const));
    await changeOne(daemon);
    return daemon;
  };
  await bench.paired([...programs.keys()], start, [{ figure, run }]);
}
