import type {
  FeedMessage,
  FeedRequest,
  RelayMethods,
  SourcePosition,
  SourceSpec,
  WatchNotice,
} from '../../backends/index.ts';
import type { Log, LogLevel } from '../../lib/io/index.ts';
import type { MayRead, PredictionRequest } from '../../proto/index.ts';
import type { ConfigProblem, LoadOptions } from '../../render/confdir/index.ts';
import type { HookCoordinator, HookFiles } from '../../render/hooks/index.ts';
import type {
  RenderEvent,
  RendererSession,
  RenderSummary,
  RolloutSlots,
  SessionDeps,
  SessionSettings,
} from '../../render/index.ts';
import type { RenderControl } from '../../server/index.ts';
import type { SupervisedProgram } from '../../services/index.ts';
import type { QuarantineData } from '../../templates/index.ts';

/** The settings of the renderer's thread. They are plain data, so that the thread could become a separate process. */
export interface RendererSettings
  extends Omit<LoadOptions, 'env'>,
    Omit<SessionSettings, 'templates' | 'reserved' | 'sandbox' | 'onEvent'> {
  /** Contains conf.d and templates. */
  readonly confdir: string;
  /** The lowest level that is logged. The thread filters its own entries, because each one costs a message. */
  readonly logLevel: LogLevel;
  readonly source: SourceSpec;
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
    >,
    Pick<RendererSession, 'wait' | 'refresh' | 'reload' | 'shutdown'>,
    Pick<
      RendererSession['renderer'],
      'endOfReloads' | 'drainState' | 'whyServicesMayRun' | 'servedSubtrees'
    > {
  /** Must be called first. Resolves with the problems of the initial configuration once that is loaded. */
  start(settings: RendererSettings, quarantine?: QuarantineData): Promise<readonly ConfigProblem[]>;
  validate(request: RemotePrediction): ReturnType<RendererSession['validate']>;
  describeChange(request: RemotePrediction): ReturnType<RendererSession['describeChange']>;
  /** The services whose files can see one of these keys of the store. */
  servicesSeeing(keys: readonly string[]): Promise<readonly string[]>;
  /** Ends the prediction with this ID. */
  cancelPrediction(id: number): void;
  /** Unlike `status`, it examines no file and no service. */
  summary(): Promise<RenderSummary>;
  /** See `restartCommand`. */
  beforeCommandStarts(): Promise<void>;
  /** For a hook of any host that waits for this host's files. */
  verdict: HookFiles['verdict'];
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
  mayRead(predictionId: number, ...files: Parameters<MayRead>): ReturnType<MayRead>;
  storePosition: SessionDeps['storePosition'];
  staleLists: NonNullable<SessionDeps['staleLists']>;
  halts: NonNullable<SessionDeps['halts']>;
  event(event: RenderEvent): void;
  commandState: SupervisedProgram['state'];
  /** Calls the renderer's `beforeCommandStarts` between the command's exit and its start. */
  restartCommand(): Promise<void>;
  signalCommand: SupervisedProgram['signal'];
  /** Calls a method of the `HookCoordinator`. */
  coordinate(method: keyof HookCoordinator, args: readonly unknown[]): Promise<unknown>;
  /** A template that was quarantined for crashing the thread may be rendered again. */
  unquarantined(template: string): void;
  log(level: keyof Log, fields: object, message: string): void;
}
