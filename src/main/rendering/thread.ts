import { parentPort } from 'node:worker_threads';
import { silentLog } from '../../lib/io/index.js';
import { NodeClock } from '../../lib/node/index.js';
import { renderPorts } from './ports.js';
import { serveRenderer } from './worker.js';

/** The worker thread of the renderer and the hooks, connected to the main thread by this port. */
const port = parentPort;
if (port === null) throw new Error('thread.cjs is started by the daemon as a worker thread');
serveRenderer(port, renderPorts(new NodeClock(), silentLog));
