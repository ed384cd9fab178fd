import { percentiles } from '../../closed-loop.ts';
import { PATHS, put } from '../../messages.ts';
import type { Bench } from '../../runner.ts';
import { sleep } from '../../timeout.ts';
import { withDaemon } from './daemon.ts';

const TEMPLATES = 200;

function name(index: number): string {
  return `file-${String(index).padStart(3, '0')}`;
}

/** 200 templates can read the same keys, but each uses only one. Counts how many are rendered after one change. */
export async function fanout(bench: Bench): Promise<void> {
  const samples = Array.from({ length: TEMPLATES }, (_, index) => ({
    name: name(index),
    keys: ['/app'],
    template: `value = {{getv "/app/${name(index)}" "none"}}\n`,
  }));
  await withDaemon(samples, async (daemon) => {
    const { client, destinations } = daemon;
    await Promise.all(samples.map((sample) => destinations.waitFor(sample.name, 'value = none')));
    const changes = bench.quick ? 5 : 20;
    const times: number[] = [];
    for (let index = 0; index < changes; index++) {
      const changed = name((index * 37) % TEMPLATES);
      const before = await daemon.renders();
      if (before.size !== TEMPLATES) throw new Error(`the daemon reports ${before.size} resources`);
      const called = performance.now();
      const swapped = destinations.waitFor(changed, `value = new-${index}-`);
      await client.call(PATHS.put, put(`/app/${changed}`, `new-${index}-`));
      times.push((await swapped) - called);
      // Wait for unnecessary renders, which would follow immediately.
      await sleep(100);
      const after = await daemon.renders();
      const rendered = [...after].filter(([dest, count]) => count !== before.get(dest));
      if (rendered.length !== 1) throw new Error(`one change renders ${rendered.length} files`);
    }
    const swap = `${TEMPLATES} templates, one reads the key: change to swap, median`;
    bench.report.add({ name: swap, unit: 'ms', better: 'lower' }, 'confetd', percentiles(times).p50Ms);
  });
}
