/**
 * Dry runs: `confetd render`, `confetd validate`, and the preview of a change before it is put.
 *
 * Files are rendered by the daemon's own code (`dry-run.ts`), so a preview shows what the daemon would write, but through a read-only
 * file system (`read-only-files.ts`): no destination or state is modified, and no service is reloaded. Check
 * commands run only on request (`checks.ts`), in `sandbox/`, which writes destinations only on a host that is declared
 * disposable.
 *
 * Start with `previewer.ts`. `compare.ts` and `proposal.ts` diff its results, `format.ts` and `document.ts` present
 * them as text and JSON, and `validation.ts` checks templates without any keys.
 */

export { checkProposedKeys, type OutdatedFile } from './check-proposal.ts';
export { requireHistory } from './key-changes.ts';
export { Keyless } from './keyless.ts';
export { printDocument, withoutPosition } from './output.ts';
export { Previewer, problemOf } from './previewer.ts';
export { type MayRead, namesOutside, type ProposedKey, previewProposedKeys } from './proposal.ts';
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
export type { ReadProvenance } from './replaced-files.ts';
export { serveSandbox } from './sandbox/helper.ts';
export { selectResources } from './selection.ts';
export {
  checkBackendKeys,
  checkOutput,
  type OutputCheck,
  printValidationResult,
  validateConfdir,
} from './validate-command.ts';
