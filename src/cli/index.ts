/**
 * confetctl: the commands of etcdctl's API 3 and API 2, and confetd's own for rendered files, hosts and services.
 *
 * - Commands that also exist in etcdctl keep its flags, output and exit codes, so that scripts work with both programs.
 * - Terminal, clock and signals are passed in as `CliDeps`, so tests run commands in their own process.
 * - Control characters in messages are replaced before they reach a terminal; keys and values are printed as they are.
 * - A command's module is loaded only when the command runs.
 *
 * Start with `runConfetctl` in confetctl/run.ts. confetctl/registry.ts lists the commands, which are in confetctl/commands/;
 * the other directories there have what they share. `submitChange` in confetctl/change/submit.ts has the steps of all that
 * change keys. confetctl/etcdctl-v2/ has the commands of API 2, and output/ the formats of --write-out. The daemon uses
 * only the status line (progress.ts), shell completion and the versions.
 */

export { complete, completionInstructions, completionScript, SHELLS } from './completion.js';
export type {
  CliDeps,
  CommandExit,
  MemberIdentity,
  RegisterDeps,
  SnapshotFiles,
} from './confetctl/invocation/deps.js';
export { isConfetctlCommand } from './confetctl/registry.js';
export { runConfetctl } from './confetctl/run.js';
export type { Output } from './output/printer.js';
export type { StatusStream } from './progress.js';
export { DaemonProgress, OnetimeProgress } from './status-lines.js';
export { ETCD_API_VERSION, packageVersion } from './version.js';
