/**
 * Reads the configuration directory: the resources and hooks in conf.d, and the recipes in services/,
 * which say how to check and reload a kind of service. The result is a `Configuration` (types.ts), with absolute paths,
 * defaults applied and recipes filled in.
 *
 * Invalid input never throws. It becomes a `Problem` that says what was expected and, where that is known, at which
 * line and column. An invalid file doesn't affect the others, its last valid version stays in effect, and no two
 * resources in effect have the same destination (the items of a `for_each` are expanded later, in `desired/`).
 *
 * Start with settings/declarations.ts, which has every setting, and load.ts, which lists the files. file.ts and
 * resource.ts read their tables, and resolve.ts decides which version of each file is in effect. watch.ts reports
 * changes on disk, and schema.ts describes the files to editors.
 */

export { QUIET_PERIOD_MS } from '../../lib/fs/index.js';
export { type ConfigDirectory, configDirectory } from './config-directory.js';
export { CONFD_DIRECTORY, CONFETD_DIRECTORY, defaultDirectory } from './default-directory.js';
export { requireConfigDigest } from './digest.js';
export { draftOfResource, unknownDraft } from './draft.js';
export { readExec } from './exec.js';
export { instantiate, itemNameError, watchedSubtrees } from './for-each.js';
export { isHelperFile } from './helper-files.js';
export { CHANGE_VARIABLES, type ChangeVariable, isWebhook, needsKeyVariable, parseHeader } from './hook.js';
export { isNamed } from './hook-names.js';
export { assumedConfigOf } from './instances.js';
export { type KeyMatching, PREFIX_MODES } from './keys.js';
export {
  formatProblem,
  isFatal,
  type LoadOptions,
  load,
  loadWithFile,
  logProblems,
  requireDefinitions,
  reservedDirectories,
} from './load.js';
export type { ReservedDirectory } from './ownership.js';
export { fileProblem, type Problem } from './problem.js';
export type { FilledRecipe } from './recipes/fill.js';
export { Recipes, readCustomRecipes, shippedGracefulStops } from './recipes/recipes.js';
export { fillService, readService } from './recipes/service.js';
export { type Recipe, type RecipeOrError, SCRIPT_ROLE } from './recipes/types.js';
export { BUILT_IN_DEFAULTS, defaultWait } from './reloading.js';
export { BLIND_CHECK } from './resource.js';
export { checkUserOf, inRole, withUsedRole } from './roles.js';
export { confdSchema } from './schema.js';
export { MAX_OUTPUT_BYTES } from './settings/declarations.js';
export { areDelimiters } from './settings/value-types.js';
export { describeMisnamedFiles, describeSkippedFiles } from './skipped-files.js';
export { needsServiceForSyntax, syntaxOf, syntaxOfTemplate } from './syntax.js';
export {
  envsubstPlaceholder,
  isPrinted,
  readsStandardInput,
  resourcesFromArguments,
} from './template-argument.js';
export { type TemplateSpec, templateId } from './template-spec.js';
export { Fields, openDocument } from './toml/fields.js';
export { parseToml, type TomlTable } from './toml/parse.js';
export { Positions } from './toml/positions.js';
export {
  type ConfdFile,
  type Configuration,
  type Declaration,
  type Draft,
  type Header,
  type Hook,
  type Item,
  NO_DEFINITIONS,
  type OutputFormat,
  type Resource,
  type Rollout,
  type Staying,
  type Wait,
  type Webhook,
} from './types.js';
export { unloadedHookPrefixes } from './unloaded-hooks.js';
export { type PathWatcher, watchPaths } from './watch.js';
