import type { CommandSpec } from '../../lib/subprocess/index.ts';
import type { Probe, ServiceSpec } from '../types.ts';

/**
 * Settings of `[exec]`, or `confetd -- COMMAND…`: one child that lives as long as the daemon. Durations are in
 * milliseconds.
 */
export interface ExecSettings {
  readonly command: CommandSpec;
  /** Signal to send when files have changed. `none` leaves the child alone; if undefined, it is restarted. */
  readonly reloadSignal: NodeJS.Signals | 'none' | undefined;
  /** Signal that asks the child to exit. If undefined: the `stop_signal` of a service that it runs, and then SIGTERM. */
  readonly killSignal: NodeJS.Signals | undefined;
  /** Time after `killSignal` until the child's process group gets SIGKILL. */
  readonly killTimeoutMs: number;
  /** Maximum random delay before a reload, so that hosts don't all reload at the same time. */
  readonly splayMs: number;
  /** As in {@link ServiceSpec}. */
  readonly healthyForMs: number;
  readonly probe: Probe | undefined;
}

export const EXEC_DEFAULTS: Omit<ExecSettings, 'command'> = {
  reloadSignal: undefined,
  killSignal: undefined,
  killTimeoutMs: 30_000,
  splayMs: 0,
  healthyForMs: 1_000,
  probe: undefined,
};

/** No recipe has this name, which reads well in messages. */
export const SUPERVISED_COMMAND = 'the supervised command';

/** The service of the files that name no other; undefined if the command is to be left alone. */
export function supervisedSpec(
  { reloadSignal: signal, healthyForMs, probe }: ExecSettings,
  reloadTimeoutMs: number,
): ServiceSpec | undefined {
  if (signal === 'none') return undefined;
  return {
    name: SUPERVISED_COMMAND,
    id: SUPERVISED_COMMAND,
    isSupervised: true,
    programs: [],
    pidFile: undefined,
    unit: undefined,
    logFile: undefined,
    reload: signal === undefined ? 'restart' : { signal },
    restartFor: [],
    startCmd: undefined,
    listen: [],
    proof: { type: 'exit' },
    probe,
    reloadTimeoutMs,
    proofTimeoutMs: 0,
    healthyForMs,
  };
}
