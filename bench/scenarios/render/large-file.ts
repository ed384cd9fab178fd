import { PATHS, put } from '../../messages.js';
import { type Figure, median } from '../../report.js';
import type { Bench } from '../../runner.js';
import { sleep } from '../../timeout.js';
import { Daemon } from './daemon.js';
import { TEMPLATES } from './onetime.js';
import { renderers } from './process.js';

const SAMPLE = {
  name: 'upstreams.conf',
  keys: ['/services'],
  template: TEMPLATES.tmpl,
  engine: 'tmpl',
} as const;
const SERVERS = 20;
const CHANGES = 10;

/** Changes one key of a file with 500 upstreams. */
export async function largeFile(bench: Bench): Promise<void> {
  const count = (bench.quick ? 50 : 500) * SERVERS;
  const figure: Figure = {
    name: `one key changes in a file of ${count.toLocaleString('en')} keys: median`,
    unit: 'ms',
    better: 'lower',
  };
  const key = (index: number): string => `/services/web-${Math.floor(index / SERVERS)}/${index % SERVERS}`;
  let sequence = 0;

  /** Returns the milliseconds until the file has the new value. */
  const changeOne = async ({ client, destinations }: Daemon): Promise<number> => {
    const value = `10.1.0.1:${++sequence}`;
    const began = performance.now();
    const [swapped] = await Promise.all([
      destinations.waitFor(SAMPLE.name, `${value};`),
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
  const programs = renderers(bench);
  const start = async (program: string): Promise<Daemon> => {
    const daemon = await Daemon.start([SAMPLE], programs.get(program));
    await daemon.client.loadAll(Array.from({ length: count }, (_, at) => [key(at), '10.0.0.1:80'] as const));
    await changeOne(daemon);
    return daemon;
  };
  await bench.paired([...programs.keys()], start, [{ figure, run }]);
}
