/**
 * The part of confetd that replaces confd. It keeps configuration files up to date with the keys of a store, and has
 * services load them. Nothing here imports `store/`: the embedded store is one backend among others.
 *
 * To follow a change from a key to a reloaded service, read these files in order:
 *
 * 1. `daemon.ts` receives the changed keys.
 * 2. `reconcile/controller.ts` marks the files dirty that have read them, and starts their reload groups.
 * 3. `reconcile/reload-group.ts` has the files rendered, and chooses a batch of those that differ.
 * 4. `reconcile/apply.ts` checks, swaps and reloads that batch, or rolls it back.
 *
 * Each row imports only from the rows below it:
 *
 * - `daemon.ts`, `once.ts` and `preview/` are the entry points: a daemon, a one-shot run, and a run that writes nothing.
 * - `wiring.ts` creates the parts that the entry points have in common.
 * - `status/` listens, and answers those who ask: the status, waits, the log and metrics.
 * - `hooks/` runs commands when keys change.
 * - `reconcile/` brings files and services up to date.
 * - `desired/` finds out what each file should be, and whether it may be replaced.
 * - `disk/` reads and replaces destinations, and keeps the state directory.
 * - `model/` has the records, the reasons, and the rules for reloads and statuses. It does no I/O.
 * - `confdir/` reads conf.d, `template/` renders Go templates and Handlebars, and `guards/` tells lost keys from deleted ones.
 * - `service/` reloads a service, and proves that it has loaded its files. `backends/` supplies the keys.
 */

export { Renderer } from './daemon.js';
export {
  compileWith,
  environmentOf,
  HelperDirectory,
  LOOKUP_TIMEOUT_MS,
  MirrorView,
  Templates,
  TextDisk,
} from './desired/index.js';
export {
  fileOperations,
  hostAccounts,
  IDENTIFY,
  isolatedFiles,
  isWorldReadable,
  NodeLocks,
  NodeRenderFiles,
  StateDirectory,
  WORLD_READABLE,
} from './disk/index.js';
export type { Activity, RenderEvent, RenderOptions, RolloutStop } from './model/index.js';
export { nextSteps } from './model/index.js';
export { type OnceFile, type OnceResult, type OnceSettings, renderOnce } from './once.js';
export type {
  RolloutMember,
  RolloutReport,
  RolloutSlots,
  SlotDecision,
  SlotOutcome,
  SlotRequest,
} from './reconcile/index.js';
export {
  COLOR_CHOICES,
  type DrainQuery,
  type HostDrainState,
  hookEvent,
  type RenderSummary,
  terminal,
  usesColor,
  type WaitOptions,
  withHookOutcomes,
  withHooks,
} from './status/index.js';
export type { RenderDeps } from './wiring.js';
