import type { OperatingSystem, OsFiles } from '../os/operating-system.ts';
import type { ServiceSpec } from '../types.ts';

const SYSTEMCTL_TIMEOUT_MS = 5_000;

/** What {@link findUnit} asks for: see org.freedesktop.systemd1(5). */
export const UNIT_PROPERTIES =
  'LoadState,ActiveState,MainPID,PIDFile,UnitFileState,SubState,NRestarts,TriggeredBy,ControlPID,Result,ActiveEnterTimestampMonotonic,InactiveExitTimestampMonotonic';

/** Keyed by the values of systemd's UnitFileState. */
const DISABLED_AS = new Map<string, Unit['disabledAs']>([
  ['masked', 'masked'],
  ['masked-runtime', 'masked'],
  ['disabled', 'disabled'],
]);

/** The state of a systemd unit. */
export interface Unit {
  readonly name: string;
  /**
   * `active`, `inactive`, `failed`, `activating` and so on, or `unknown` if systemd doesn't respond. A unit that has failed
   * only by taking too long to stop counts as `inactive`, as Debian's nginx does with a request in flight.
   */
  readonly state: string;
  readonly mainPid: number | undefined;
  /** Whether the unit has crashed, and systemd is about to start it again. */
  readonly isAwaitingRestart?: boolean;
  /** The process of the `ExecStartPre=` or `ExecCondition=` that is running, if any is. */
  readonly startPrePid?: number | undefined;
  /**
   * The number of automatic restarts. A deliberate start and `reset-failed` set it to 0, but in systemd 252, the
   * `restart` of a unit that is waiting for `RestartSec` doesn't.
   */
  readonly restarts?: number;
  /** How the operator has disabled the unit, if at all. A unit that is merely disabled can still be started by hand. */
  readonly disabledAs: 'masked' | 'disabled' | undefined;
  /** The socket units that start it on demand, unless they were stopped; undefined if there are none. */
  readonly sockets?: readonly SocketUnit[];
}

export interface SocketUnit {
  readonly name: string;
  readonly ports: readonly number[];
  /** Whether systemd has closed the socket, because its service has failed too often. */
  readonly hasFailed: boolean;
}

/**
 * Queries systemd for the unit of a service. Resolves with undefined if there is no such unit, or if it belongs to
 * another instance.
 */
export async function findUnit(
  spec: ServiceSpec,
  os: OperatingSystem,
  signal: AbortSignal,
): Promise<Unit | undefined> {
  const { unit, pidFile, isUnitAssumed } = spec;
  if (unit === undefined || !(await os.hasSystemd())) return undefined;
  const { ok, output } = await os.run(['systemctl', 'show', `--property=${UNIT_PROPERTIES}`, '--', unit], {
    timeoutMs: SYSTEMCTL_TIMEOUT_MS,
    signal,
  });
  const values = new Map(
    output.split('\n').map((line) => {
      const equals = line.indexOf('=');
      return [line.slice(0, equals), line.slice(equals + 1)];
    }),
  );
  // systemctl also succeeds for a unit that doesn't exist, so a failure means that systemd is unreachable.
  if (!ok) return { name: unit, state: 'unknown', mainPid: undefined, disabledAs: undefined };
  if (values.get('LoadState') === 'not-found') return undefined;
  const unitPidFile = values.get('PIDFile') ?? '';
  const hasOtherFile = unitPidFile !== '' && pidFile !== undefined && !isSamePidFile(unitPidFile, pidFile);
  if (hasOtherFile && isUnitAssumed === true) return undefined;
  const mainPid = Number(values.get('MainPID'));
  const disabledAs = DISABLED_AS.get(values.get('UnitFileState') ?? '');
  const triggers = values.get('TriggeredBy')?.split(' ') ?? [];
  const sockets = disabledAs === 'masked' ? [] : await readSocketUnits(triggers, os, signal);
  const state = values.get('ActiveState') ?? '';
  const hasStarted =
    Number(values.get('ActiveEnterTimestampMonotonic')) >=
    Number(values.get('InactiveExitTimestampMonotonic'));
  return {
    name: unit,
    state: state === 'failed' && hasStarted && values.get('Result') === 'timeout' ? 'inactive' : state,
    mainPid: mainPid > 0 ? mainPid : undefined,
    isAwaitingRestart: values.get('SubState')?.includes('auto-restart') === true,
    startPrePid: ['start-pre', 'condition'].includes(values.get('SubState') ?? '')
      ? Number(values.get('ControlPID'))
      : undefined,
    restarts: Number(values.get('NRestarts')) || 0,
    // With socket activation, it is usual to enable only the socket.
    ...(sockets.length === 0 ? { disabledAs } : { disabledAs: undefined, sockets }),
  };
}

async function readSocketUnits(
  triggers: readonly string[],
  os: OperatingSystem,
  signal: AbortSignal,
): Promise<readonly SocketUnit[]> {
  const sockets: SocketUnit[] = [];
  for (const name of triggers.filter((trigger) => trigger.endsWith('.socket'))) {
    const { output } = await os.run(
      ['systemctl', 'show', '--property=ActiveState,Result,Listen', '--', name],
      {
        timeoutMs: SYSTEMCTL_TIMEOUT_MS,
        signal,
      },
    );
    const hasFailed = /^Result=(?:service-start|trigger)-limit-hit$/m.test(output);
    const ports = [...output.matchAll(/^Listen=.*:(\d+) \(/gm)].map(([, port]) => Number(port));
    if (hasFailed || /^ActiveState=active$/m.test(output)) sockets.push({ name, ports, hasFailed });
  }
  return sockets;
}

/** The units to start for a service: its sockets that have failed with it, and its own. */
export function unitsToStart({ name, sockets = [] }: Unit): readonly string[] {
  return [...sockets.filter(({ hasFailed }) => hasFailed).map((socket) => socket.name), name];
}

/**
 * Resolves with the name of the unit whose main process is `pid`, if that isn't the unit of `spec`. Rejects if the
 * process's control group can't be read.
 */
export async function findOwningUnit(
  pid: number,
  spec: ServiceSpec,
  os: OperatingSystem,
  signal: AbortSignal,
): Promise<string | undefined> {
  const groups = await os.files.read(`/proc/${pid}/cgroup`);
  // Matches the line of cgroup v2, or systemd's line of v1. Processes that a unit has merely spawned are in its cgroup
  // too, hence the comparison with MainPID.
  const [, unit] = /^\d+:(?:name=systemd)?:.*\/([^/\n]+\.service)(?:\/|$)/m.exec(groups?.text ?? '') ?? [];
  if (unit === undefined || unit === spec.unit) return undefined;
  const found = await findUnit({ ...spec, unit, isUnitAssumed: false }, os, signal);
  return found?.mainPid === pid ? unit : undefined;
}

/** Whether confetd is one of a unit's own commands, as with `ExecStartPre=confetd --onetime`. */
export async function isRunByUnit(name: string, files: OsFiles): Promise<boolean> {
  const groups = await files.read('/proc/self/cgroup').catch(() => undefined);
  return groups?.text.split(/[/\n]/).includes(name) === true;
}

/** Clears the unit's count of starts. systemd rejects a start beyond its limit, by default the sixth in ten seconds. */
export async function resetStartLimit(unit: Unit, os: OperatingSystem, signal: AbortSignal): Promise<void> {
  await os.run(['systemctl', 'reset-failed', '--', ...unitsToStart(unit)], {
    timeoutMs: SYSTEMCTL_TIMEOUT_MS,
    signal,
  });
}

/** Such as `nginx.service is failed and disabled`. */
export function describeUnit({ name, state, disabledAs }: Unit): string {
  if (disabledAs === undefined) return `${name} is ${state}`;
  return disabledAs === 'masked' ? `${name} is masked` : `${name} is ${state} and disabled`;
}

/** Why a service can't be started or restarted while systemd doesn't respond. */
export function describeUnresponsiveSystemd({ name }: Unit): string {
  return `systemd doesn't respond, so it isn't known whether ${name} is running: try systemctl status ${name}`;
}

/** /var/run is the old name of /run. */
export function isSamePidFile(path: string, other: string): boolean {
  const normalize = (text: string): string => text.replace(/^\/var\/run\//, '/run/');
  return normalize(path) === normalize(other);
}
