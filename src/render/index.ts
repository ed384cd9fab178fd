/**
 * The part of confetd that replaces confd. It keeps configuration files up to date with the keys of a store, and has
 * services load them. Nothing here imports `store/`: the embedded store is one backend among others.
 *
 * To follow a put from its key to a reloaded service, read these functions in order:
 *
 * 1. `daemon.ts`: `#onKeyEvent` receives the changed keys.
 * 2. `reconcile/controller.ts`: `onKeysChanged` marks the files dirty that have read them, and `#run` runs a reload group.
 * 3. `reconcile/reload-group.ts`: `reconcile` calls `#evaluateAndApply`, which has the files rendered, and chooses a batch.
 * 4. `reconcile/apply.ts`: `apply` checks, swaps and loads that batch, or rolls it back.
 * 5. `reconcile/steps/load.ts`: `load` has the service reloaded, or runs the `reload_cmd`.
 * 6. `session.ts`: `wait` joins the results of files and hooks for `put --wait`, and `status/sum-up.ts` sums them up.
 *
 * The parts, from the top (src/layers.yaml says which may import which):
 *
 * - `session.ts` is the top of a daemon: its files and its hooks. `config-reloader.ts` tells it when to load conf.d.
 * - `daemon.ts`, `once.ts` and `preview/` are the entry points for files: a daemon, a one-shot run, and a dry run.
 * - `prediction/` says what a change would do to a daemon's files, before it is stored.
 * - `daemon/` has a daemon's periodic work, the operator's commands, and the steps of a wait for files.
 * - `wiring.ts` creates the parts that the entry points have in common.
 * - `status/` listens, and answers those who ask: the status, waits, the log and metrics.
 * - `hooks/` runs commands when keys change.
 * - `reconcile/` brings files and services up to date.
 * - `releases/` keeps the state valid when the confdir moves to the directory of its next release.
 * - `desired/` finds out what each file should be, and whether it may be replaced.
 * - `disk/` reads and replaces destinations, and keeps the state directory.
 * - `model/` has the records, the reasons, and the rules for reloads and statuses. It does no I/O.
 * - `confdir/` reads conf.d, and `key-loss/` tells lost keys from deleted ones.
 *
 * Three libraries beside this directory do the rest: `backends/` supplies the keys, `templates/` turns them into text, and
 * `services/` reloads a service, and proves that it has loaded its files.
 */

export {
  compileWith,
  environmentOf,
  HelperDirectory,
  LOOKUP_TIMEOUT_MS,
  MirrorView,
  Templates,
  TextDisk,
} from './desired/index.ts';
export {
  fileOperations,
  hostAccounts,
  IDENTIFY,
  isolatedFiles,
  isWorldReadable,
  NodeLocks,
  NodeRenderFiles,
  WORLD_READABLE,
} from './disk/index.ts';
export type {
  Activity,
  Release,
  RenderEvent,
  RenderOptions,
  RolloutStop,
  RunPlace,
  StateKind,
} from './model/index.ts';
export { describeReason, nextSteps, REASONS } from './model/index.ts';
export { type OnceFile, type OnceResult, type OnceSettings, renderOnce } from './once.ts';
export type {
  RolloutMember,
  RolloutReport,
  RolloutSlots,
  SlotDecision,
  SlotOutcome,
  SlotRequest,
} from './reconcile/index.ts';
export { destinationOf, movedPath, parseLastRun, recordedFiles, type StateReader } from './releases/index.ts';
export {
  RendererSession,
  type SessionDeps,
  type SessionSettings,
  type SessionWaitOptions,
} from './session.ts';
export {
  type DrainQuery,
  encodeReason,
  type HostDrainState,
  listProblems,
  type RenderSummary,
  terminal,
} from './status/index.ts';
export type { RenderDeps } from './wiring.ts';
