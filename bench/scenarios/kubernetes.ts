import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { balancerFor, startCluster } from '../../test/nightly/examples/kubernetes-cluster.ts';
import {
  type Balancer,
  createService,
  NAMESPACE,
  setEndpoint,
  startExample,
  untilClientsGet,
} from '../../test/nightly/examples/large-service.ts';
import { killChildren, run } from '../../test/support/child.ts';
import { onFinished, withCleanups } from '../../test/support/cleanups.ts';
import { removeScratch, writeFiles } from '../../test/support/daemon.ts';
import { selected } from '../distributions.ts';
import type { Bench } from '../runner.ts';

/**
 * The reference gets its lists from the example's script. Returns a function that waits for the next list, rewrites the
 * file, checks it and reloads HAProxy. `head` is the file without its servers.
 */
async function startReference(
  balancer: Balancer,
  namespace: string,
  head: string,
): Promise<() => Promise<void>> {
  const { example, haproxy } = balancer;
  const cwd = example.directory;
  // timeout(1) passes a signal on to the whole process group.
  const script = spawn('timeout', ['1h', './endpoints.sh', namespace, 'http'], { cwd, env: example.env });
  onFinished(() => void script.kill());
  const lines = createInterface({ input: script.stdout })[Symbol.asyncIterator]();
  let newest = '';
  const nextList = async (): Promise<string> => {
    // The script also repeats a list that hasn't changed.
    for (const previous = newest; newest === previous;) newest = String((await lines.next()).value);
    return newest;
  };
  const writeAndCheck = async (list: string): Promise<void> => {
    const servers = Object.entries<string>(JSON.parse(list)).map(
      ([key, address]) => `    server ${key.split('/').at(-1)} ${address}\n`,
    );
    writeFiles(cwd, { 'haproxy.cfg': head + servers.join('') });
    expect(await run(haproxy, ['-c', '-f', 'haproxy.cfg'], { cwd })).toMatchObject({ code: 0 });
  };
  await writeAndCheck(await nextList());
  await example.run(example.block('haproxy').replace(/^confetctl .*/m, ''));
  await untilClientsGet(balancer, true);
  return async () => {
    await writeAndCheck(await nextList());
    process.kill(Number(example.read('haproxy.pid')), 'SIGUSR2');
  };
}

async function measure({ report, rounds }: Bench): Promise<void> {
  const kube = await startCluster();
  const prepare = async (namespace: string) => {
    await createService(kube, namespace);
    return { namespace, balancer: await balancerFor(kube, selected.confetctl) };
  };
  const subject = await prepare(NAMESPACE);
  await startExample(subject.balancer, selected.confetd);
  const head = subject.balancer.example.read('haproxy.cfg').replace(/^ +server .*/ms, '');
  const reference = await prepare('reference');
  const applyNextList = await startReference(reference.balancer, reference.namespace, head);

  const time = async ({ namespace, balancer }: typeof subject, present: boolean): Promise<number> => {
    // Keeps what follows a change, such as a drain or the exit of a worker, out of the next measurement.
    await sleep(700);
    const started = performance.now();
    await Promise.all([setEndpoint(kube, namespace, present), untilClientsGet(balancer, present)]);
    return performance.now() - started;
  };
  for (let round = 1; round <= rounds; round++) {
    report.round = round;
    for (const present of [false, true]) {
      const [scriptMs] = await Promise.all([time(reference, present), applyNextList()]);
      const figure = {
        name: `an endpoint ${present ? 'comes' : 'goes'}`,
        unit: 'ms',
        better: 'lower',
      } as const;
      report.add(figure, 'confetd', await time(subject, present));
      report.add(figure, 'script', scriptMs);
    }
  }
}

/** Measures how long the example in examples/kubernetes takes to bring a change of one endpoint to the clients. */
export async function kubernetes(bench: Bench): Promise<void> {
  if (process.getuid?.() !== 0) {
    process.stderr.write('kubernetes is skipped: its network namespaces need root\n');
    return;
  }
  await withCleanups(() => {
    onFinished(() => killChildren().then(removeScratch));
    return measure(bench);
  });
}
