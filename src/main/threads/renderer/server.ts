import { join } from 'node:path';
import { EmbeddedSource, openSource, RelayedClient } from '../../../backends/index.ts';
import { ConfetdError, defer } from '../../../lib/index.ts';
import { logTo } from '../../../lib/io/index.ts';
import type { MayRead, PredictionRequest } from '../../../proto/index.ts';
import { configDirectory, reservedDirectories, watchPaths } from '../../../render/confdir/index.ts';
import type { HookCoordinator } from '../../../render/hooks/index.ts';
import {
  type RenderDeps,
  RendererSession,
  type RolloutSlots,
  type SessionDeps,
} from '../../../render/index.ts';
import type { SupervisedProgram } from '../../../services/index.ts';
import { CurrentTemplate, Quarantine } from '../../../templates/index.ts';
import { hostServices } from '../../adapters/render-deps.ts';
import type {
  MainThreadMethods,
  RemotePrediction,
  RendererMethods,
  RendererSettings,
} from '../renderer-protocol.ts';
import { Rpc, type RpcPort } from '../rpc.ts';

/** The renderer's dependencies without the log, because the thread sends its log entries to the main thread. */
export type RendererThreadDeps = Omit<RenderDeps, 'log'> & Pick<SessionDeps, 'send'>;

/** Serves the {@link RendererMethods} on a message port, by passing them to a {@link RendererSession}. */
export function serveRenderer(port: RpcPort, deps: RendererThreadDeps): void {
  const embedded = new EmbeddedSource({ post: (request) => rpc.notify('feed', request) });
  const cluster = new RelayedClient({
    range: (...args) => rpc.call('range', ...args),
    encodedRange: (...args) => rpc.call('encodedRange', ...args),
    watch: (...args) => rpc.notify('watch', ...args),
    requestProgress: (id) => rpc.notify('requestProgress', id),
    clusterStatus: (endpoint) => rpc.call('clusterStatus', endpoint),
    cancel: (...args) => rpc.notify('cancel', ...args),
  });
  let started: Promise<RendererSession> | undefined;
  const predictions = new Map<number, AbortController>();
  let onSlotAvailable: (rollout: string) => void = () => {};
  let beforeCommandStarts: (() => Promise<void>) | undefined;

  const methods: RendererMethods = {
    feed: (message) => embedded.receive(message),
    watchNotices: (id, notices) => cluster.receive(id, notices).catch(crashThread),
    slotAvailable: (rollout) => onSlotAvailable(rollout),
    start: async (settings, quarantined = { current: new CurrentTemplate().shared, templates: [] }) => {
      const quarantine = new Quarantine(quarantined, (template) => rpc.notify('unquarantined', template));
      started = start(settings, quarantine);
      return (await started).problems;
    },
    status: async (...args) => (await session()).status(...args),
    briefStatus: async (...args) => (await session()).briefStatus(...args),
    summary: async () => (await session()).summary(),
    reload: async () => (await session()).reload(),
    wait: async (...args) => (await session()).wait(...args),
    refresh: async (...args) => (await session()).refresh(...args),
    validate: (remote) => predict(remote, (one, request, signal) => one.validate(request, signal)),
    describeChange: (remote) =>
      predict(remote, (one, request, signal) => one.describeChange(request, signal)),
    servicesSeeing: async (keys) => (await session()).renderer.servicesSeeing(keys),
    cancelPrediction: (id) => predictions.get(id)?.abort(),
    why: async (...args) => (await session()).why(...args),
    accept: async (...args) => (await session()).accept(...args),
    retry: async (...args) => (await session()).retry(...args),
    shutdown: async (...args) => (await session()).shutdown(...args),
    drainState: async (query) => (await session()).renderer.drainState(query),
    whyServicesMayRun: async () => (await session()).renderer.whyServicesMayRun(),
    servedSubtrees: async () => (await session()).renderer.servedSubtrees(),
    verdict: async (...args) => (await session()).renderer.forHooks.verdict(...args),
    origins: async () => (await session()).renderer.origins(),
    pause: async (...args) => (await session()).renderer.controls.pause(...args),
    resume: async (dest) => (await session()).renderer.controls.resume(dest),
    endOfReloads: async () => (await session()).renderer.endOfReloads(),
    beforeCommandStarts: async () => await beforeCommandStarts?.(),
  };
  const rpc: Rpc<MainThreadMethods> = new Rpc(port, methods);

  function session(): Promise<RendererSession> {
    return started ?? Promise.reject(new ConfetdError('failed_precondition', 'the renderer was not started'));
  }

  async function predict<Result>(
    { id, readsAll, ...request }: RemotePrediction,
    run: (session: RendererSession, request: PredictionRequest, signal: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    const { signal } = predictions.getOrInsert(id, new AbortController());
    using _ = defer(() => predictions.delete(id));
    const mayRead: MayRead = (files) => rpc.call('mayRead', id, files);
    return await run(await session(), readsAll ? request : { ...request, mayRead }, signal);
  }

  async function start(settings: RendererSettings, quarantine: Quarantine): Promise<RendererSession> {
    const { clock, random, env } = deps;
    const log = logTo((...entry) => rpc.notify('log', ...entry), settings.logLevel);
    const source = await openSource(settings.source, {
      clock,
      random,
      log,
      env,
      watch: (paths, listeners) => watchPaths(paths, { clock, ...listeners }),
      embedded: () => embedded,
      clusterClient: () => rpc.call('openCluster').then(() => cluster),
    });
    const slots: RolloutSlots = {
      acquire: (request) => rpc.call('acquire', request),
      report: (report) => rpc.call('reportToRollout', report),
      onAvailable: (listener) => {
        onSlotAvailable = listener;
      },
    };
    const engine: RendererThreadDeps['engine'] = async (...args) => {
      const unguarded = await deps.engine(...args);
      return unguarded && quarantine.guard(unguarded);
    };
    const supervised: SupervisedProgram = {
      state: () => rpc.call('commandState'),
      restart: (beforeStart) => {
        beforeCommandStarts = beforeStart;
        return rpc.call('restartCommand');
      },
      signal: (signal) => rpc.call('signalCommand', signal),
    };
    const services = settings.exec
      ? hostServices(clock, { command: settings.exec.command, supervised })
      : deps.services;
    const coordinator = new Proxy({} as HookCoordinator, {
      get:
        (_target, method: keyof HookCoordinator) =>
        (...args: readonly unknown[]) =>
          rpc.call('coordinate', method, args),
    });
    const confdir = configDirectory(settings.confdir, { ...settings, env }, clock);
    const storePosition = () => rpc.call('storePosition');
    const staleLists = () => rpc.call('staleLists');
    const halts = () => rpc.call('halts');
    const created = new RendererSession(
      source,
      {
        ...deps,
        log,
        slots,
        engine,
        services,
        coordinator,
        confdir,
        storePosition,
        staleLists,
        halts,
        quarantine,
      },
      {
        ...settings,
        templates: join(settings.confdir, 'templates'),
        reserved: reservedDirectories(settings.confdir, { dataDirectory: settings.dataDirectory }),
        onEvent: (event) => rpc.notify('event', event),
      },
    );
    await created.start(settings.startPosition);
    return created;
  }
}

/** Ends the thread after a change of keys was lost, since its keys would stay wrong. The replacement thread loads them again. */
function crashThread(error: unknown): void {
  queueMicrotask(() => {
    throw error;
  });
}
