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

export { QUIET_PERIOD_MS } from '../../lib/fs/index.ts';
export { type ConfigDirectory, configDirectory } from './config-directory.ts';
export { CONFD_DIRECTORY, CONFETD_DIRECTORY, defaultDirectory } from './default-directory.ts';
export { readTemplateFiles, requireConfigDigest } from './digest.ts';
export { draftOfResource, unknownDraft } from './draft.ts';
export { readExec } from './exec.ts';
export { instantiate, itemNameError, watchedSubtrees } from './for-each.ts';
export { isHelperFile } from './helper-files.ts';
export { CHANGE_VARIABLES, type ChangeVariable, isWebhook, needsKeyVariable, parseHeader } from './hook.ts';
export { isNamed } from './hook-names.ts';
export { assumedConfigOf } from './instances.ts';
export { type KeyMatching, PREFIX_MODES } from './keys.ts';
export {
  formatProblem,
  isFatal,
  type LoadOptions,
  load,
  loadWithFile,
  logProblems,
  requireDefinitions,
  reservedDirectories,
} from './load.ts';
export type { ReservedDirectory } from './ownership.ts';
export { type ConfigProblem, fileProblem } from './problem.ts';
export type { FilledRecipe } from './recipes/fill.ts';
export { Recipes, readCustomRecipes, shippedGracefulStops } from './recipes/recipes.ts';
export { fillService, readService } from './recipes/service.ts';
export { type Recipe, type RecipeOrError, SCRIPT_ROLE } from './recipes/types.ts';
export { BUILT_IN_DEFAULTS, defaultWait } from './reloading.ts';
export { BLIND_CHECK } from './resource.ts';
export { checkUserOf, inRole, withUsedRole } from './roles.ts';
export { confdSchema } from './schema.ts';
export { MAX_OUTPUT_BYTES } from './settings/declarations.ts';
export { areDelimiters } from './settings/value-types.ts';
export { describeMisnamedFiles, describeSkippedFiles } from './skipped-files.ts';
export { needsServiceForSyntax, syntaxOf, syntaxOfTemplate } from './syntax.ts';
export {
  envsubstPlaceholder,
  isPrinted,
  readsStandardInput,
  resourcesFromArguments,
} from './template-argument.ts';
export { type TemplateSpec, templateId } from './template-spec.ts';
export { Fields, openDocument } from './toml/fields.ts';
export { parseToml, type TomlTable } from './toml/parse.ts';
export { Positions } from './toml/positions.ts';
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
} from './types.ts';
export { unloadedHookPrefixes } from './unloaded-hooks.ts';
export { type PathWatcher, watchPaths } from './watch.ts';
