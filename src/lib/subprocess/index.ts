/**
 * Runs the programs of users, through execa (spawn.ts). A simple command that is given as text replaces its shell.
 *
 * - run.ts runs a command until it exits: a check, a reload or a hook. A run never rejects, keeps a bounded amount of
 *   output, and kills the command's whole process group at a timeout.
 * - child.ts starts a program that has this process's standard streams, such as the supervised command.
 */

export {
  type Child,
  type ChildExit,
  describeChildExit,
  isEndedBy,
  loadChildStarter,
  runInForeground,
  type StartChild,
  shellExitCode,
} from './child.ts';
export { isVariableName, spawnSpecOf } from './context.ts';
export { fitsEnvironmentVariable, searchPath, uninheritedVariables } from './environment.ts';
export { describeExit, type Exit } from './exit.ts';
export { killProcessGroup } from './process-group.ts';
export { commandRunner } from './run.ts';
export { crlfScript } from './script.ts';
export { dropPrivileges } from './setpriv.ts';
export { loadSpawn, spawnWithoutExeca } from './spawn.ts';
export {
  commandText,
  commandTitle,
  hasPlaceholder,
  hasPreviousPlaceholder,
  hasSrcPlaceholder,
  namesSrc,
  substitute,
  substituteDest,
  substitutePrevious,
  unsupportedAction,
  withQuotedPaths,
} from './substitute.ts';
export type {
  CommandContext,
  CommandOptions,
  CommandResult,
  CommandSpec,
  Credentials,
  RunCommand,
} from './types.ts';
