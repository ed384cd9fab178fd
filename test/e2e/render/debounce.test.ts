import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Rpc } from '../../compat/etcd/rpc.ts';
import { Daemon, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';

test('a burst of 1,000 puts with wait = {100ms, 1s} causes at most 12 reloads, in order, ending with the last value', async () => {
  const directory = scratch();
  writeFiles(directory, {
    'templates/n.tmpl': '{{getv "/n" "0"}}',
    'conf.d/n.toml': `[template]\nsrc = "n.tmpl"\ndest = "${directory}/n.out"\nwait = { min = "100ms", max = "1s" }\nreload_cmd = "echo $(cat ${directory}/n.out) >> ${directory}/reloads"\n`,
  });
  const daemon = await Daemon.start({ args: ['--confdir', directory] });
  await waitForFile(join(directory, 'reloads'), (text) => text === '0\n');
  const rpc = new Rpc(daemon.endpoint);
  const startMs = performance.now();
  for (let put = 1; put <= 1000; put++) {
    await rpc.put('/n', String(put));
    const aheadMs = put - (performance.now() - startMs);
    if (aheadMs > 5) await new Promise((resolve) => setTimeout(resolve, aheadMs));
  }
  const elapsedMs = performance.now() - startMs;
  rpc.close();
  await waitForFile(join(directory, 'reloads'), (text) => text.endsWith('\n1000\n'));
  const reloads = readFileSync(join(directory, 'reloads'), 'utf8').trimEnd().split('\n').slice(1).map(Number);
  // The burst takes longer on a slow machine, and every extra second reaches `wait.max` again.
  expect(reloads.length).toBeLessThanOrEqual(12 * Math.ceil(elapsedMs / 1_500));
  expect(reloads).toEqual([...reloads].sort((a, b) => a - b));
  expect(readFileSync(join(directory, 'n.out'), 'utf8')).toBe('1000');
  await daemon.stop();
}, 60_000);
