/** TODO: what it is, what it guarantees, where to start reading. */

export { CONFD_DIRECTORY, CONFETD_DIRECTORY, defaultDirectory } from './default-directory.js';
export { readExec } from './exec.js';
export { instanceOf, itemFault } from './for-each.js';
export {
  formatProblem,
  isFault,
  type LoadOptions,
  load,
  logProblems,
  readCopies,
  readFiles,
  reservedDirectories,
} from './load.js';
export type { Reserved } from './ownership.js';
export type { FilledRecipe } from './recipes/fill.js';
export { readOwnRecipes } from './recipes/own-recipes.js';
export { Recipes } from './recipes/recipes.js';
export { readService } from './recipes/service.js';
export type { FoundRecipe, Recipe } from './recipes/types.js';
export { defaultWait } from './reloading.js';
export { MAX_OUTPUT_BYTES, PREFIX_MODES, type Selection } from './resource.js';
export { settle } from './resolve.js';
export { openDocument } from './toml/document.js';
export { Fields } from './toml/fields.js';
export { Positions } from './toml/positions.js';
export { parseToml, type TomlTable } from './toml/parse.js';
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
export { type Watching, watchConfdir, watchPaths } from './watch.js';
