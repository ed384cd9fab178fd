/** TODO: what it is, what it guarantees, where to start reading. */

export { endGroup } from './group.js';
export { commandRunner } from './run.js';
export { commandEnvironment, searchPath } from './search-path.js';
export {
  commandText,
  commandTitle,
  namesAFile,
  namesSrc,
  otherAction,
  substitute,
  withQuotedPaths,
} from './substitute.js';
export type { CommandResult, CommandSpec, RunCommand } from './types.js';
export { fitsVariable } from './variable.js';
