// Entry point of the thread that renders files with proposed values, for `PreviewClient`.
import { parentPort, workerData } from 'node:worker_threads';
import { EmbeddedSource, openSource, type Subtree } from '../../../backends/index.ts';
import { defer, snapshotEnvironment } from '../../../lib/index.ts';
import { silentLog } from '../../../lib/io/index.ts';
import { NodeClock } from '../../../lib/node/index.ts';
import type { RenderPreviewResponse } from '../../../proto/generated/render.ts';
import { load, watchPaths } from '../../../render/confdir/index.ts';
import {
  checkProposedKeys,
  type MayRead,
  namesOutside,
  type OutdatedFile,
  Previewer,
  type ProposedKey,
  previewProposedKeys,
  requireHistory,
} from '../../../render/preview/index.ts';
import { renderDeps } from '../../adapters/render-deps.ts';
import type { RendererSettings } from '../renderer-protocol.ts';
import { Rpc } from '../rpc.ts';
import type { PreviewCallbacks, PreviewMethods } from './client.ts';

if (parentPort === null)
  throw new Error('preview-thread.cjs must be started as a worker thread of the daemon');
snapshotEnvironment();
const settings = workerData as RendererSettings;
const clock = new NodeClock();
const deps = renderDeps(clock, silentLog);
const { env } = deps;
const embedded = new EmbeddedSource({ post: (request) => rpc.notify('feed', request) });
const sourcePromise = openSource(settings.source, {
  clock,
  random: deps.random,
  log: silentLog,
  env,
  watch: (paths, listeners) => watchPaths(paths, { clock, ...listeners }),
  embedded: () => embedded,
});
const provenance: PreviewCallbacks['provenance'] = (dests) => rpc.call('provenance', dests);
const mayRead: MayRead = (files) => rpc.call('mayRead', files);

async function preview(keys: readonly ProposedKey[], revision: number): Promise<RenderPreviewResponse> {
  const source = await sourcePromise;
  // Never aborted: on a timeout, the main thread terminates this thread.
  const { signal } = new AbortController();
  const { confdir, options } = settings;
  const { resources, hooks } = await load(confdir, { ...settings, env });
  const previewer = new Previewer({
    deps,
    confdir,
    strict: options.strict === true,
    isForClient: true,
    signal,
  });
  const loadKeys = (subtrees: readonly Subtree[], atRevision: number) => {
    if (atRevision === 0) return source.load(subtrees, signal);
    return requireHistory(source, 'the difference that a change has made').loadAt(
      subtrees,
      atRevision,
      signal,
    );
  };
  const response = await previewProposedKeys(
    { previewer, load: loadKeys, provenance, mayRead },
    resources,
    keys,
    revision,
  );
  return { ...response, unreadKeys: namesOutside(hooks, response.unreadKeys) };
}

async function check(
  keys: readonly ProposedKey[],
  outdated: readonly OutdatedFile[],
  timeoutMs: number,
  reveal: boolean,
): Promise<RenderPreviewResponse> {
  const abort = new AbortController();
  const timer = clock.schedule(timeoutMs, () => abort.abort());
  using _ = defer(() => timer.cancel());
  const { signal } = abort;
  const source = await sourcePromise;
  const { confdir, options } = settings;
  const { resources, hooks } = await load(confdir, { ...settings, env });
  const response = await checkProposedKeys(
    {
      previewer: new Previewer({
        deps,
        confdir,
        strict: options.strict === true,
        isForClient: true,
        reveals: reveal,
        signal,
      }),
      load: (subtrees) => source.load(subtrees, signal),
      provenance,
      mayRead,
      outdated,
      options,
    },
    resources,
    keys,
  );
  return { ...response, unreadKeys: namesOutside(hooks, response.unreadKeys) };
}

const methods: PreviewMethods = { preview, check, feed: (message) => embedded.receive(message) };
const rpc: Rpc<PreviewCallbacks> = new Rpc(parentPort, methods);
