import type {
  FeedMessage,
  FeedRequest,
  RelayMethods,
  SourcePosition,
  SourceSpec,
  WatchNotice,
} from '../../backends/index.ts';
import type { Log, LogLevel } from '../../lib/io/index.ts';
import type { ConfigProblem, LoadOptions } from '../../render/confdir/index.ts';
import type { HookCoordinator, HookFiles } from '../../render/hooks/index.ts';
import type {
  DrainQuery,
  HostDrainState,
  PredictionRequest,
  RenderEvent,
  RendererSession,
  RenderOptions,
  RenderSummary,
  RolloutSlots,
  SessionDeps,
} from '../../render/index.ts';
import type { RenderControl } from '../../server/index.ts';
import type { SupervisedProgram } from '../../services/index.ts';
import type { QuarantineData } from '../../templates/index.ts';

/** The settings of the renderer's thread. They are plain data, so that the thread could become a separate process. */
export interface RendererSettings extends Omit<LoadOptions, 'env'> {
  /** Contains conf.d and templates. */
  readonly confdir: string;
  readonly stateDirectory: string | undefined;
  readonly intervalMs: number;
  /** If false, conf.d and templates are read again only on `reload`. */
  readonly watchFiles: boolean;
  readonly options: Partial<RenderOptions>;
  /** The lowest level that is logged. The thread filters its own entries, because each one costs a message. */
  readonly logLevel: LogLevel;
  readonly source: SourceSpec;
  /** How long the supervised command, if there is one, waits for the keys. */
  readonly keysTimeoutMs?: number;
  /** Where the store was when the daemon began to serve. Hooks without a checkpoint start there. */
  readonly startPosition?: SourcePosition | undefined;
}

/** Unless the caller `readsAll` keys, the thread asks the main thread's `mayRead`, with the `id`. */
export type RemotePrediction = Omit<PredictionRequest, 'mayRead'> & {
  readonly id: number;
  readonly readsAll: boolean;
};

/** The methods of the renderer's thread, which the main thread calls. */
export interface RendererMethods
  extends Omit<
    RenderControl,
    'host' | 'turn' | 'validate' | 'describeChange' | 'refresh' | 'wait' | 'unlessBlocked'
  > {
  /** Must be called first. Resolves with the problems of the initial configuration once that is loaded. */
  start(settings: RendererSettings, quarantine?: QuarantineData): Promise<readonly ConfigProblem[]>;
  wait: RendererSession['wait'];
  refresh: RendererSession['refresh'];
  validate(request: RemotePrediction): ReturnType<RendererSession['validate']>;
  describeChange(request: RemotePrediction, revision: number): ReturnType<RendererSession['describeChange']>;
  /** The services whose files can see one of these keys of the store. */
  servicesSeeing(keys: readonly string[]): Promise<readonly string[]>;
  /** Ends the prediction with this ID. */
  cancelPrediction(id: number): void;
  /** Unlike `status`, it examines no file and no service. */
  summary(): Promise<RenderSummary>;
  /** Resolves once the reloads that are under way have ended, with their rollbacks. */
  endOfReloads(): Promise<void>;
  /** See `restartCommand`. */
  beforeCommandStarts(): Promise<void>;
  /** Whether this host's load balancers are done with some servers. */
  drainState(query: DrainQuery): Promise<HostDrainState>;
  /** Undefined if all services of this host have stopped. Only this and the next method may be called after `shutdown`. */
  whyServicesMayRun(): Promise<string | undefined>;
  /** The keys that the files of this host's running services read. */
  servedSubtrees(): Promise<readonly string[]>;
  /** For a hook of any host that waits for this host's files. */
  verdict: HookFiles['verdict'];
  reload: RendererSession['reload'];
  shutdown: RendererSession['shutdown'];
  /** Delivers keys and their changes from the member in the main thread. */
  feed(message: FeedMessage): void;
  /** Delivers what a watch of the main thread's client has reported. Resolves when that has been processed. */
  watchNotices(id: number, notices: readonly WatchNotice[]): Promise<void>;
  /** A rollout limits how many hosts change a service at a time. One of its slots may now be free for this host. */
  slotAvailable(rollout: string): void;
}

/** The methods of the main thread, which the renderer's thread calls. */
export interface MainThreadMethods extends Pick<RolloutSlots, 'acquire'>, RelayMethods {
  readonly reportToRollout: RolloutSlots['report'];
  /** Asks the member to read or watch keys. */
  feed(request: FeedRequest): void;
  mayRead(predictionId: number, files: readonly (readonly string[])[]): readonly boolean[];
  storePosition: SessionDeps['storePosition'];
  staleLists: NonNullable<SessionDeps['staleLists']>;
  halts: NonNullable<SessionDeps['halts']>;
  event(event: RenderEvent): void;
  commandState: SupervisedProgram['state'];
  /** Calls the renderer's `beforeCommandStarts` between the command's exit and its start. */
  restartCommand(): Promise<void>;
  signalCommand: SupervisedProgram['signal'];
  hookPosition: HookCoordinator['position'];
  advanceHook: HookCoordinator['advance'];
  hookAdvanced: HookCoordinator['advanced'];
  hookAttempts: HookCoordinator['attempts'];
  saveHookAttempts: HookCoordinator['saveAttempts'];
  lockHook: HookCoordinator['lock'];
  hookLockEnded: HookCoordinator['lockEnded'];
  pollHookHosts: HookCoordinator['pollHosts'];
  unlockHook: HookCoordinator['unlock'];
  /** A template that was quarantined for crashing the thread may be rendered again. */
  unquarantined(template: string): void;
  log(level: keyof Log, fields: object, message: string): void;
}
