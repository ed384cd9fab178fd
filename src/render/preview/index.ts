/**
 * Dry runs: `confetd render` and `confetd validate`. `../prediction/` uses the same parts for a daemon.
 *
 * Files are rendered by the daemon's own code (`dry-run.ts`), so a preview shows what the daemon would write, but through a read-only
 * file system (`read-only-files.ts`): no destination or state is modified, and no service is reloaded. Check
 * commands run only on request (`checks.ts`), in `sandbox/`, which writes destinations only on a host that is declared
 * disposable.
 *
 * Start with `previewer.ts`. `compare.ts` diffs its results, `format.ts` and `document.ts` present
 * them as text and JSON, and `validation.ts` checks templates without any keys.
 */

export {
  type CheckRequest,
  checkFiles,
  describeCheck,
  type ProposedFile,
  publicDests,
  redactors,
  without,
} from './checks.ts';
export { DryRun, type PreviewFile, problemOf } from './dry-run.ts';
export { requireHistory } from './key-changes.ts';
export { checkKeyPairs, findOtherHalves } from './key-pairs.ts';
export { Keyless } from './keyless.ts';
export { printDocument, withoutPosition } from './output.ts';
export { Previewer } from './previewer.ts';
export { readOnly } from './read-only-files.ts';
export {
  changedDests,
  printRenderResult,
  type RenderCommandOutput,
  type RenderRequest,
  type RevisionRange,
  renderAtRevision,
  renderBetweenRevisions,
  withLosses,
} from './render-command.ts';
export { serveSandbox } from './sandbox/helper.ts';
export { hostSandbox } from './sandbox/sandbox.ts';
export type { Sandbox } from './sandbox/types.ts';
export { selectResources } from './selection.ts';
export {
  checkBackendKeys,
  checkOutput,
  type OutputCheck,
  printValidationResult,
  validateConfdir,
} from './validate-command.ts';
