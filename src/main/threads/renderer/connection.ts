import { addAbortListener } from 'node:events';
import { type ClusterClient, type EmbeddedFeed, FeedServer, RelayServer } from '../../../backends/index.ts';
import type { RolloutHalts } from '../../../fleet/index.ts';
import { ConfetdError, defer } from '../../../lib/index.ts';
import type { Clock, Log } from '../../../lib/io/index.ts';
import type { RenderStatusResponse } from '../../../proto/generated/render.ts';
import type { MayRead, PredictionRequest } from '../../../proto/index.ts';
import { type HookCoordinator, NO_COORDINATOR } from '../../../render/hooks/index.ts';
import type { RenderEvent, RolloutSlots } from '../../../render/index.ts';
import type { SupervisedProgram } from '../../../services/index.ts';
import type { MainThreadMethods, RemotePrediction, RendererMethods } from '../renderer-protocol.ts';
import { Rpc, type RpcPort } from '../rpc.ts';

export interface RendererConnectionOptions {
  readonly clock: Clock;
  readonly log: Log;
  /** The keys of this process's member; undefined for other backends. */
  readonly feed: EmbeddedFeed | undefined;
  /** Returns the client of the `etcdv3` backend; needed only with that backend. */
  readonly clusterClient?: () => Promise<ClusterClient>;
  /** See {@link MainThreadMethods.storePosition}. Never rejects. */
  readonly storePosition?: MainThreadMethods['storePosition'];
  readonly staleLists?: () => RenderStatusResponse['staleLists'];
  readonly halts?: Pick<RolloutHalts, 'list' | 'confirmed' | 'forWait'>;
  readonly onEvent: (event: RenderEvent) => void;
  /** Limits how many hosts apply a change at a time. If undefined, this host never waits. */
  readonly slots?: RolloutSlots | undefined;
  /** Coordinates the hooks with `once = "cluster"`. If undefined, they don't run. */
  readonly hooks?: HookCoordinator | undefined;
  readonly supervised?: SupervisedProgram | undefined;
  /** Called when a template that was quarantined for crashing the thread may be rendered again. */
  readonly onUnquarantined?: (template: string) => void;
}

/** The main thread's end of the connection to one renderer thread. A restarted thread gets a new connection. */
export class RendererConnection {
  readonly #feedServer: FeedServer | undefined;
  readonly #relay: RelayServer;
  readonly #rpc: Rpc<RendererMethods>;
  /** By the ID of each running prediction, which keys its caller may read. */
  readonly #readers = new Map<number, MayRead | undefined>();
  #lastPredictionId = 0;
  readonly call: Rpc<RendererMethods>['call'] = (method, ...args) => this.#rpc.call(method, ...args);

  constructor(port: RpcPort, options: RendererConnectionOptions) {
    const {
      feed,
      clock,
      log,
      slots,
      supervised,
      hooks = NO_COORDINATOR,
      clusterClient = () => Promise.reject(new ConfetdError('internal', 'there is no client for etcd')),
      onEvent,
      onUnquarantined,
    } = options;
    this.#relay = new RelayServer({
      client: clusterClient,
      deliver: (id, notices) => this.call('watchNotices', id, notices),
    });
    const methods: MainThreadMethods = {
      ...this.#relay.methods,
      acquire: async (request) => (await slots?.acquire(request)) ?? { status: 'granted' },
      reportToRollout: async (report) => await slots?.report(report),
      feed: (request) => this.#feedServer?.receive(request),
      mayRead: async (id, files) => this.#readers.get(id)?.(files) ?? [],
      storePosition: async () => await options.storePosition?.(),
      staleLists: async () => options.staleLists?.() ?? [],
      halts: async () => (await options.halts?.forWait()) ?? [],
      event: onEvent,
      commandState: async () => (await supervised?.state()) ?? { is: 'stopped' },
      // The command has to start again even if the renderer's thread has ended meanwhile.
      restartCommand: async () =>
        await supervised?.restart(() => this.call('beforeCommandStarts').catch(() => undefined)),
      signalCommand: async (signal) => await supervised?.signal(signal),
      coordinate: (method, args) => Reflect.apply(hooks[method], hooks, args),
      unquarantined: (template) => onUnquarantined?.(template),
      log: (level, fields, message) => log[level](fields, message),
    };
    this.#rpc = new Rpc(port, methods);
    this.#feedServer =
      feed && new FeedServer(feed, { post: (message) => this.#rpc.notify('feed', message), clock });
    slots?.onAvailable((rollout) => this.#rpc.notify('slotAvailable', rollout));
  }

  /** Has the thread make a prediction, and end it if the signal aborts. */
  async predict<Method extends 'validate' | 'describeChange'>(
    method: Method,
    { mayRead, ...request }: PredictionRequest,
    signal: AbortSignal,
  ) {
    signal.throwIfAborted();
    const id = ++this.#lastPredictionId;
    this.#readers.set(id, mayRead);
    using _reader = defer(() => this.#readers.delete(id));
    using _listener = addAbortListener(signal, () => this.#rpc.notify('cancelPrediction', id));
    const remote: RemotePrediction = { ...request, id, readsAll: mayRead === undefined };
    return await this.call(method, ...([remote] as Parameters<RendererMethods[Method]>));
  }

  /** Rejects all pending and future calls with `unavailable`. */
  close(reason: string): void {
    this.#rpc.close(new ConfetdError('unavailable', `confetd: the renderer has stopped: ${reason}`));
    this.#feedServer?.close();
    this.#relay.close();
  }
}
