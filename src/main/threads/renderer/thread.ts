// Entry point of the thread that runs the renderer and the hooks.
import { parentPort } from 'node:worker_threads';
import { snapshotEnvironment } from '../../../lib/index.ts';
import { type SendHttp, silentLog } from '../../../lib/io/index.ts';
import { importHttp } from '../../../lib/net/index.ts';
import { NodeClock } from '../../../lib/node/index.ts';
import { renderDeps } from '../../adapters/render-deps.ts';
import { serveRenderer } from './server.ts';

if (parentPort === null)
  throw new Error('renderer-thread.cjs must be started as a worker thread of the daemon');
snapshotEnvironment();
const deps = renderDeps(new NodeClock(), silentLog);
let send: SendHttp | undefined;
serveRenderer(parentPort, {
  ...deps,
  send: async (request, signal) => {
    const { burstClient } = await importHttp();
    send ??= burstClient();
    return await send(request, signal);
  },
});
