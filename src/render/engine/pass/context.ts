import pLimit from 'p-limit';
import type { History, Mirror } from '../../backends/index.js';
import type { Outage } from '../core/lease-guard.js';
import type { Warning } from '../core/reasons.js';
import type { RenderDeps } from '../deps.js';
import { StateDirectory } from '../disk/state-directory.js';
import { Pauses } from '../schedule/pauses.js';
import type { Redactions } from '../sensitive/redactions.js';
import { Sensitivity } from '../sensitive/sensitivity.js';
import { describeReason } from '../status/messages.js';
import type { Subject, Target } from '../target/target.js';
import type { Fact } from './facts.js';

export interface PassOptions {
  /** For previews: the missing directory of a destination is not created. */
  readonly isPreview: boolean;
  /** Runs no check, verify or reload commands. */
  readonly syncOnly: boolean;
  /** Treats warnings as errors. */
  readonly strict: boolean;
  /** Keeps staged files that were not swapped in. */
  readonly keepStage: boolean;
  /** Whether `written` events carry diffs. */
  readonly diffs: boolean;
  /** Lines shown around a change. */
  readonly diffContext: number;
  /**
   * Reloads that min_reload_interval delays run in a later pass. A one-shot run has no later pass, so it reloads
   * immediately.
   */
  readonly postponesReloads: boolean;
  /**
   * Skips a check whose program isn't installed, and a reload that fails, with a message. This is for samples, which
   * have to work on a machine without the services that they configure.
   */
  readonly skipsUnavailable: boolean;
  /**
   * Keeps an existing file if the store has none of its keys and no state says that it was written here. A one-shot
   * run replaces it, as confd does, since it was told to write now.
   */
  readonly holdsWithoutKeys: boolean;
  /** Logs how a file differs before it is replaced, as confd does. A daemon logs one line for each change. */
  readonly logsDifferences: boolean;
  /** Replaces files that are held because of their source. */
  readonly acceptSource: boolean;
  /** Timeout of one lookup. */
  readonly lookupTimeoutMs: number;
}

export const DEFAULT_PASS: PassOptions = {
  isPreview: false,
  syncOnly: false,
  strict: false,
  keepStage: false,
  diffs: false,
  postponesReloads: false,
  skipsUnavailable: false,
  diffContext: 3,
  holdsWithoutKeys: false,
  logsDifferences: true,
  acceptSource: false,
  lookupTimeoutMs: 5_000,
};

/** What all passes share. */
export interface PassContext {
  readonly deps: RenderDeps;
  readonly pass: PassOptions;
  readonly states: StateDirectory;
  readonly pauses: Pauses;
  readonly sensitivity: Sensitivity;
  /** The current keys. They may change between two turns of the event loop. */
  readonly mirror: Mirror;
  /** Earlier revisions of the keys, if the source can be asked for them. */
  readonly history?: History | undefined;
  /** The expired keys that files keep. Only a daemon has them. They change together with the mirror. */
  readonly retention?: { readonly outages: readonly Outage[] } | undefined;
  /** The keys that conf.d registers. They come back by themselves in a store that has lost everything. */
  readonly ownKeys: Set<string>;
  /** When aborted, lookups, checks and verify commands end, and nothing is swapped any more. */
  readonly stopping: AbortSignal;
  /** When aborted, running reloads end too. */
  readonly ended: AbortSignal;
  /** Must not throw. */
  readonly report: (fact: Fact) => void;
}

/** Reports something that doesn't prevent a file from being rendered, once. */
export function warnOnce(target: Target, subject: Subject, warning: Warning, context: PassContext): void {
  const { name, dest } = target.resource;
  if (!target.warn(subject, warning)) return;
  const message = describeReason(warning, dest);
  context.deps.log.warn({ dest, resource: name }, message);
  context.report({ type: 'warning', resource: name, dest, message });
}

/** Maximum number of commands that run at the same time. */
const MAX_COMMANDS = 64;

interface ContextParts extends Pick<PassContext, 'mirror' | 'history' | 'retention' | 'stopping' | 'report'> {
  /** The same as `stopping` by default. */
  readonly ended?: AbortSignal;
  readonly pass: Partial<PassOptions>;
  /** Undefined if nothing outlives the process. */
  readonly stateDirectory: string | undefined;
  /** Undefined if nobody can ask for what was redacted. */
  readonly redactions?: Redactions;
}

export function createContext(outside: RenderDeps, parts: ContextParts): PassContext {
  const { pass, stateDirectory, redactions, ...rest } = parts;
  const { files, clock, log } = outside;
  const states = new StateDirectory(files, stateDirectory, log, clock);
  const limit = pLimit(MAX_COMMANDS);
  const deps: RenderDeps = { ...outside, run: (...command) => limit(() => outside.run(...command)) };
  const pauses = new Pauses({ states, clock, log });
  return {
    deps,
    pass: { ...DEFAULT_PASS, ...pass },
    states,
    pauses,
    sensitivity: new Sensitivity(outside.isWorldReadable, redactions),
    ownKeys: new Set(),
    ended: rest.stopping,
    ...rest,
  };
}
