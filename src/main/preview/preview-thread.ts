import { parentPort, workerData } from 'node:worker_threads';
import { silentLog } from '../../lib/io/index.js';
import { NodeClock } from '../../lib/node/index.js';
import type { RenderPreviewResponse } from '../../proto/generated/render.js';
import type { Subtree } from '../../render/backends/index.js';
import { EmbeddedSource, openSource } from '../../render/backends/index.js';
import { load, watchPaths } from '../../render/confdir/index.js';
import {
  Previewer,
  type ProposedKey,
  previewProposedKeys,
  requireHistory,
} from '../../render/preview/index.js';
import { Calls } from '../rendering/calls.js';
import type { MainCalls, WorkerSettings } from '../rendering/messages.js';
import { renderPorts } from '../rendering/ports.js';
import type { PreviewCalls } from './previews.js';

/** The thread that renders files with proposed values; see {@link Previews}. */
const port = parentPort;
if (port === null) throw new Error('preview-thread.cjs is started by the daemon as a worker thread');
const settings = workerData as WorkerSettings;
const clock = new NodeClock();
const ports = renderPorts(clock, silentLog);
const { env } = ports;
const embedded = new EmbeddedSource({ post: (request) => calls.tell('feed', request) });
const opened = openSource(settings.source, {
  clock,
  random: ports.random,
  log: silentLog,
  env,
  watch: (paths, tell) => watchPaths(paths, { clock, ...tell }),
  embedded: () => embedded,
});

async function proposal(keys: readonly ProposedKey[], revision: number): Promise<RenderPreviewResponse> {
  const source = await opened;
  // Whoever waits for too long ends the thread.
  const { signal } = new AbortController();
  const { confdir, pass } = settings;
  const { resources } = await load(confdir, { ...settings, env });
  const previewer = new Previewer({ ports, confdir, strict: pass.strict === true, signal });
  const keysAt = (subtrees: readonly Subtree[], at: number) =>
    at === 0
      ? source.load(subtrees, signal)
      : settings.source.type === 'embedded'
        ? embedded.load(subtrees, signal, at)
        : requireHistory(source, 'the difference that a change has made').loadAt(subtrees, at, signal);
  return await previewProposedKeys(previewer, resources, keysAt, keys, revision);
}

const served: PreviewCalls = { propose: proposal, feed: (message) => embedded.receive(message) };
const calls: Calls<Pick<MainCalls, 'feed'>> = new Calls(port, served);
