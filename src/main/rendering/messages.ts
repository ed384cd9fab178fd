import type { Log, LogLevel } from '../../lib/io/index.js';
import type { FeedMessage, FeedRequest, SourceSpec } from '../../render/backends/index.js';
import type { LoadOptions, Problem, RegistrationSpec } from '../../render/confdir/index.js';
import type { PassOptions, RenderEvent, RolloutSlots } from '../../render/index.js';
import type { QuarantineData } from '../../render/template/index.js';
import type { RenderControl } from '../../server/index.js';

/** The settings of a renderer's worker. Plain data, so that the worker could become a separate process. */
export interface WorkerSettings extends Omit<LoadOptions, 'env'> {
  /** Contains conf.d and templates. */
  readonly confdir: string;
  readonly stateDirectory: string | undefined;
  readonly intervalMs: number;
  /** If false, conf.d and templates are read again only on `reload`. */
  readonly watchFiles: boolean;
  readonly pass: Partial<PassOptions>;
  /** The lowest level that is logged; a filtered line would still cost both threads a message. */
  readonly logLevel: LogLevel;
  readonly source: SourceSpec;
}

/** What the main thread can ask of the renderer's thread. */
export interface WorkerCalls extends Omit<RenderControl, 'preview'> {
  /** Comes first. Resolves with the problems of the first configuration once it is in effect. */
  start(settings: WorkerSettings, quarantine?: QuarantineData): Promise<readonly Problem[]>;
  /** Reads conf.d and the templates again, as on SIGHUP. */
  reload(): Promise<void>;
  /** Resolves when everything has stopped; a running reload may take `reloadTimeoutMs`. */
  shutdown(reloadTimeoutMs: number): Promise<void>;
  feed(message: FeedMessage): void;
  /** It may be this host's turn in a rollout in which it waits. */
  turnIsFree(rollout: string): void;
}

/** What the renderer's thread can ask of the main thread, which has the store. */
export interface MainCalls extends Pick<RolloutSlots, 'acquire' | 'release'> {
  feed(request: FeedRequest): void;
  event(event: RenderEvent): void;
  /** What conf.d registers now. */
  registers(registers: readonly RegistrationSpec[]): void;
  /** A template has left the quarantine. */
  released(template: string): void;
  log(level: keyof Log, fields: object, message: string): void;
}
