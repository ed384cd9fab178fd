/** TODO: what it is, what it guarantees, where to start reading. */

export { CONFD_DIRECTORY, CONFETD_DIRECTORY, defaultDirectory } from './default-directory.js';
export { readExec } from './exec.js';
export { instantiate, itemNameError } from './for-each.js';
export {
  formatProblem,
  isFatal,
  type LoadOptions,
  load,
  logProblems,
  readCopies,
  readFiles,
  reservedDirectories,
} from './load.js';
export type { ReservedDirectory } from './ownership.js';
export type { FilledRecipe } from './recipes/fill.js';
export { Recipes, readCustomRecipes } from './recipes/recipes.js';
export { readService } from './recipes/service.js';
export type { Recipe, RecipeOrError } from './recipes/types.js';
export { defaultWait } from './reloading.js';
export { resolveGeneration } from './resolve.js';
export { MAX_OUTPUT_BYTES, PREFIX_MODES, type Selection } from './resource.js';
export { Fields, openDocument } from './toml/fields.js';
export { parseToml, type TomlTable } from './toml/parse.js';
export { Positions } from './toml/positions.js';
export {
  type ConfdFile,
  fileProblem,
  type Generation,
  type Hook,
  type Item,
  NOTHING_DEFINED,
  type OutputFormat,
  type Problem,
  type Register,
  type Resource,
  type Rollout,
  type Wait,
} from './types.js';
export { type PathWatcher, watchConfdir, watchPaths } from './watch.js';
