/**
 * Runs one command until it exits: a check, a reload or a hook. A run never rejects, keeps a bounded amount of output,
 * and kills the command's whole process group at a timeout. Start with run.ts.
 */

export { dropPrivileges, invocationOf, isVariableName } from './context.js';
export { commandEnvironment, fitsEnvironmentVariable, searchPath } from './environment.js';
export { describeExit, type Exit } from './exit.js';
export { killProcessGroup } from './process-group.js';
export { commandRunner } from './run.js';
export {
  commandText,
  commandTitle,
  hasPlaceholder,
  hasPreviousPlaceholder,
  hasSrcPlaceholder,
  substitute,
  substituteDest,
  substitutePrevious,
  unsupportedAction,
  withQuotedPaths,
} from './substitute.js';
export type { CommandContext, CommandResult, CommandSpec, Credentials, RunCommand } from './types.js';
