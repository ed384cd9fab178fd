import { percentiles } from '../../closed-loop.ts';
import type { LoadClient } from '../../grpc-load.ts';
import { PATHS, put, putAll } from '../../messages.ts';
import type { Bench } from '../../runner.ts';
import { sleep, withTimeout } from '../../timeout.ts';
import { type Daemon, withDaemon } from './daemon.ts';

const NAME = 'slow.conf';
const RENDER_MS = 2000;
const VALUE = Buffer.alloc(256, 'v');
/**
 * 20 clients with a put every 20 ms each: a load that leaves the machine mostly idle, so that the effect of the render
 * is visible.
 */
const CLIENTS = 20;
const EVERY_MS = 20;

/** Runs as many loops as the key /slow/loops says, with a thousand steps each. */
const TEMPLATE = `loops = {{getv "/slow/loops" "0"}} {{getv "/slow/run" "none"}}
{{#each (seq 1 (atoi (getv "/slow/loops" "0"))) as |outer|}}{{#each (seq 1 1000) as |inner|}}{{#if (eq inner 0)}}never{{/if}}{{/each}}{{/each}}
`;

/** Makes puts while the same daemon renders a template for two seconds. */
export async function slow(bench: Bench): Promise<void> {
  await withDaemon([{ name: NAME, keys: ['/slow'], template: TEMPLATE }], async (daemon) => {
    await daemon.destinations.waitFor(NAME, 'none');
    const loops = await calibrate(daemon);
    const idle = await paced(daemon.client, sleep(RENDER_MS));
    let took = 0;
    const busy = await paced(
      daemon.client,
      renderOnce(daemon, loops, 'measured').then((ms) => {
        took = ms;
      }),
    );
    if (took < RENDER_MS / 2)
      throw new Error(`the render took ${Math.round(took)} ms, not about ${RENDER_MS}`);
    const add = (name: string, unit: string, value: number) =>
      bench.report.add({ name: `a 2-second render: ${name}`, unit, better: 'lower' }, 'confetd', value);
    add('it took', 's', took / 1000);
    add("puts' p99 without it", 'ms', idle.p99Ms);
    add("puts' p99 during it", 'ms', busy.p99Ms);
    add('longest pause between responses', 'ms', busy.longestPauseMs);
  });
}

/** Finds the number of loops that takes two seconds on this machine. */
async function calibrate(daemon: Daemon): Promise<number> {
  let loops = 50;
  for (let attempt = 0; attempt < 8; attempt++) {
    const ms = await renderOnce(daemon, loops, `calibration-${attempt}`);
    const next = Math.max(1, Math.round((loops * RENDER_MS) / ms));
    // A short render is no sample: V8 is still optimizing the template.
    if (ms > RENDER_MS * 0.6) return next;
    loops = Math.min(next, loops * 8);
  }
  throw new Error('no number of loops takes two seconds');
}

/** Milliseconds from a change until the file is replaced. */
async function renderOnce({ client, destinations }: Daemon, loops: number, run: string): Promise<number> {
  const began = performance.now();
  const swapped = destinations.waitFor(NAME, `loops = ${loops} ${run}`);
  const pairs = [
    ['/slow/loops', String(loops)],
    ['/slow/run', run],
  ] as const;
  await client.call(PATHS.txn, putAll(pairs));
  return (await swapped) - began;
}

interface Paced {
  readonly p99Ms: number;
  readonly longestPauseMs: number;
}

async function paced(client: LoadClient, until: Promise<void>): Promise<Paced> {
  const latencies: number[] = [];
  let lastResponse = performance.now();
  let longestPauseMs = 0;
  let isDone = false;
  const ended = until.finally(() => {
    isDone = true;
  });
  const loop = async (index: number) => {
    let due = performance.now() + index;
    while (!isDone) {
      await sleep(Math.max(0, due - performance.now()));
      due += EVERY_MS;
      const sent = performance.now();
      await client.call(PATHS.put, put(`/load/${index}`, VALUE));
      const now = performance.now();
      latencies.push(now - sent);
      const pause = now - lastResponse;
      longestPauseMs = Math.max(longestPauseMs, pause);
      lastResponse = now;
    }
  };
  const loops = Promise.all(Array.from({ length: CLIENTS }, (_, index) => loop(index)));
  await withTimeout(60_000, 'puts beside a render', Promise.all([loops, ended]));
  return { p99Ms: percentiles(latencies).p99Ms, longestPauseMs };
}
