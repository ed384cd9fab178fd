/**
 * confetctl: the commands of etcdctl's API 3 and API 2, and confetd's own for rendered files, hosts and services.
 *
 * - Commands that also exist in etcdctl keep its flags, output and exit codes, so that scripts work with both programs.
 * - Terminal, clock and signals are passed in as `CliDeps`, so tests run commands in their own process.
 * - Control characters in messages are replaced before they reach a terminal; keys and values are printed as they are.
 * - A command's module is loaded only when the command runs.
 *
 * Start with `runConfetctl` in confetctl/run.ts, which loads one command of registry.ts. The parts of confetctl/, from the top:
 *
 * - commands/ has each command, with what only it needs, and etcdctl-v2/ those of API 2.
 * - change/ has the steps of every change of keys (submit.ts): examine, store, wait, drain, report. examination.ts asks
 *   a daemon beforehand what the change would do.
 * - wait/ waits for one daemon or for all hosts, and decides the exit code. drain/ also waits until no load balancer uses
 *   a server.
 * - keys/ reads, compares and writes many keys, and masks their values.
 * - hosts/ finds out which hosts there are (scope.ts), and sends them the operator's commands (control.ts).
 * - files/ calls a daemon's renderer, and has the names of files and their JSON.
 * - invocation/ is one run of a command: global flags, arguments, clients, output. suggestions.ts adds the user's flags
 *   to the commands that a message suggests.
 * - local-daemon.ts finds the socket of this host's daemon, if the user has given no endpoints.
 *
 * output/ has the formats of --write-out. The daemon uses only the status line (progress.ts), shell completion and the
 * versions.
 */

export { complete, completionInstructions, completionScript, SHELLS } from './completion.ts';
export type {
  CliDeps,
  CommandExit,
  MemberIdentity,
  RegisterDeps,
  SnapshotFiles,
} from './confetctl/invocation/deps.ts';
export { isConfetctlCommand } from './confetctl/registry.ts';
export { runConfetctl } from './confetctl/run.ts';
export type { Output } from './output/printer.ts';
export type { StatusStream } from './progress.ts';
export { DaemonProgress, OnetimeProgress } from './status-lines.ts';
export { ETCD_API_VERSION, packageVersion } from './version.ts';
