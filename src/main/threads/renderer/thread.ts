// Entry point of the thread that runs the renderer and the hooks.
import { parentPort } from 'node:worker_threads';
import { snapshotEnvironment } from '../../../lib/index.js';
import { type SendHttp, silentLog } from '../../../lib/io/index.js';
import { importHttp } from '../../../lib/net/index.js';
import { NodeClock } from '../../../lib/node/index.js';
import { renderDeps } from '../../adapters/render-deps.js';
import { serveRenderer } from './server.js';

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
