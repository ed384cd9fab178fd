import type { CommandSpec } from '../../../lib/subprocess/index.js';

/**
 * Settings of `[exec]`, or `confetd -- COMMAND…`: one child that lives as long as the daemon. Durations are in
 * milliseconds.
 */
export interface ExecSettings {
  readonly command: CommandSpec;
  /** Signal to send when files have changed; if undefined, the child is restarted. */
  readonly reloadSignal: NodeJS.Signals | undefined;
  /** Signal that asks the child to exit. */
  readonly killSignal: NodeJS.Signals;
  /** Time after which the rest of its process group gets SIGKILL. */
  readonly killTimeoutMs: number;
  /** Maximum random delay before a reload, so that hosts don't all reload at the same time. */
  readonly splayMs: number;
}

export const EXEC_DEFAULTS: Omit<ExecSettings, 'command'> = {
  reloadSignal: undefined,
  killSignal: 'SIGTERM',
  killTimeoutMs: 30_000,
  splayMs: 0,
};

/** How a child ended. */
export type ChildExit =
  | { readonly exitCode: number; readonly signal?: undefined; readonly failure?: undefined }
  | { readonly signal: NodeJS.Signals; readonly exitCode?: undefined; readonly failure?: undefined }
  /** The child couldn't be started; with the system's error code and a message. */
  | {
      readonly failure: string;
      readonly code: string;
      readonly exitCode?: undefined;
      readonly signal?: undefined;
    };

export interface ExecChild {
  readonly pid: number | undefined;
  /** Resolves when the child exits; processes that it started may still run. */
  readonly exited: Promise<ChildExit>;
  /** Sends a signal to the child only; does nothing if it has exited. */
  signal(signal: NodeJS.Signals): void;
  /** Ends the remaining processes of its group. */
  killProcessGroup(graceMs: number): Promise<void>;
}

export type StartChild = (command: CommandSpec) => ExecChild;
