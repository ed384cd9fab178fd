import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { Load } from '../../test/e2e/services/load.ts';
import { sleep, until } from '../timeout.ts';
import type { Program, RunningProgram } from './programs.ts';
import { Service, type ServiceKind } from './services.ts';
import { Upstreams } from './upstreams.ts';

const REQUESTS_PER_SECOND = 50;
/** Longer than services need to give up on a port (2.5 s), and programs to notice that and roll back. */
const WATCH_MS = 15_000;
const START_MS = 4_000;
/** Matches an error in the log of confetd, confd or consul-template. */
const ERROR = /"level":"error"|\bERR(?:OR)?\b/;

export interface BadChangeResult {
  /** How long requests failed. */
  readonly failedSeconds: number;
  /** Whether the service starts again after it was stopped and the program was restarted, as at a boot. */
  readonly restarts: boolean;
  /** Whether the program has logged an error. */
  readonly reported: boolean;
  /** Whether the program has exited. */
  readonly exited: boolean;
}

/** Makes a change that the service can't run with, for a service and a store of its own. */
export async function tryBadChange(
  program: Program,
  kind: ServiceKind,
  change: string,
): Promise<BadChangeResult> {
  const portHolder = createServer().listen(0, '127.0.0.1');
  await once(portHolder, 'listening');
  const address = portHolder.address();
  const takenPort = typeof address === 'object' && address !== null ? address.port : 0;
  const lines = kind.badChanges(takenPort)[change] ?? '';
  const upstreams = await Upstreams.start(2);
  let service: Service | undefined;
  let renderer: RunningProgram | undefined;
  try {
    service = await Service.start(kind, { a: upstreams.address(1) });
    renderer = await program.start(service, new Map([['/web/a', upstreams.address(1)]]));
    // The program is ready once it has made a good change.
    await renderer.put('/web/a', upstreams.address(2));
    const { path } = service;
    await until(`a change of ${path}`, async () =>
      (await readFile(path, 'utf8')).includes(upstreams.address(2)),
    );
    await sleep(3_000);
    return await observeBadChange(service, renderer, lines, WATCH_MS);
  } finally {
    await renderer?.remove();
    await service?.remove();
    await upstreams.remove();
    portHolder.close();
  }
}

/** Adds bad lines to the file, and watches the service. Then stops `background` and the program, and restarts the service. */
export async function observeBadChange(
  service: Service,
  renderer: RunningProgram,
  lines: string,
  watchMs: number,
  background?: Load,
): Promise<BadChangeResult> {
  const { length } = renderer.output;
  const load = new Load(service.port, REQUESTS_PER_SECOND);
  await renderer.put('/more', lines);
  await sleep(watchMs);
  const { failures } = await load.stop();
  await background?.stop();
  const { running, output } = renderer;
  await service.restart(async () => {
    await renderer.restart();
    await sleep(START_MS);
    // Otherwise the program might repair a service that has failed to start.
    await renderer.stop();
  });
  await sleep(START_MS);
  const again = new Load(service.port, REQUESTS_PER_SECOND);
  await sleep(200);
  const restarts = (await again.stop()).failures.length === 0;
  return {
    failedSeconds: failures.length / REQUESTS_PER_SECOND,
    restarts,
    reported: ERROR.test(output.slice(length)),
    exited: !running,
  };
}
