import type { Host } from '../host.js';
import type { ServiceSpec } from '../types.js';

const SYSTEMCTL_TIMEOUT_MS = 5_000;

/** By the values of UnitFileState. */
const DISABLED_AS = new Map<string, Unit['disabledAs']>([
  ['masked', 'masked'],
  ['masked-runtime', 'masked'],
  ['disabled', 'disabled'],
]);

/** What systemd knows of a service. */
export interface Unit {
  readonly name: string;
  /** `active`, `inactive`, `failed`, `activating` and so on, or `unknown` if systemd doesn't answer. */
  readonly state: string;
  readonly mainPid: number | undefined;
  /** What the operator has done to keep it from being started, if anything. A disabled unit can be started by hand. */
  readonly disabledAs: 'masked' | 'disabled' | undefined;
}

/**
 * Asks systemd for the unit of a service. Resolves with undefined if systemd doesn't know the unit, or if the unit is
 * that of another instance.
 */
export async function unitOf(spec: ServiceSpec, host: Host, signal: AbortSignal): Promise<Unit | undefined> {
  const { unit, pidFile, isUnitAssumed } = spec;
  if (unit === undefined || !(await host.hasSystemd())) return undefined;
  const properties = 'LoadState,ActiveState,MainPID,PIDFile,UnitFileState';
  const { ok, output } = await host.run(['systemctl', 'show', `--property=${properties}`, '--', unit], {
    timeoutMs: SYSTEMCTL_TIMEOUT_MS,
    signal,
  });
  const values = new Map(
    output.split('\n').map((line) => {
      const equals = line.indexOf('=');
      return [line.slice(0, equals), line.slice(equals + 1)];
    }),
  );
  // An answer about a unit that doesn't exist is a success, too.
  if (!ok) return { name: unit, state: 'unknown', mainPid: undefined, disabledAs: undefined };
  if (values.get('LoadState') === 'not-found') return undefined;
  const itsFile = values.get('PIDFile') ?? '';
  const hasOtherFile = itsFile !== '' && pidFile !== undefined && current(itsFile) !== current(pidFile);
  if (hasOtherFile && isUnitAssumed === true) return undefined;
  const mainPid = Number(values.get('MainPID'));
  return {
    name: unit,
    state: values.get('ActiveState') ?? '',
    mainPid: mainPid > 0 ? mainPid : undefined,
    disabledAs: DISABLED_AS.get(values.get('UnitFileState') ?? ''),
  };
}

/**
 * Resolves with the name of the unit whose main process is `pid`, if that isn't the unit of `spec`. Rejects if the
 * process's control group can't be read.
 */
export async function otherUnitOf(
  pid: number,
  spec: ServiceSpec,
  host: Host,
  signal: AbortSignal,
): Promise<string | undefined> {
  const groups = await host.files.read(`/proc/${pid}/cgroup`);
  // The line of cgroup v2, or systemd's of v1. A process that some unit has merely started is in that unit's group too.
  const [, unit] = /^\d+:(?:name=systemd)?:.*\/([^/\n]+\.service)(?:\/|$)/m.exec(groups?.text ?? '') ?? [];
  if (unit === undefined || unit === spec.unit) return undefined;
  const found = await unitOf({ ...spec, unit, isUnitAssumed: false }, host, signal);
  return found?.mainPid === pid ? unit : undefined;
}

/** Clears the unit's count of starts. systemd refuses a start above its limit, by default the sixth in ten seconds. */
export async function resetStartLimit({ name }: Unit, host: Host, signal: AbortSignal): Promise<void> {
  await host.run(['systemctl', 'reset-failed', '--', name], { timeoutMs: SYSTEMCTL_TIMEOUT_MS, signal });
}

/** Such as `nginx.service is failed and disabled`. */
export function stateText({ name, state, disabledAs }: Unit): string {
  if (disabledAs === undefined) return `${name} is ${state}`;
  return disabledAs === 'masked' ? `${name} is masked` : `${name} is ${state} and disabled`;
}

/** Why a service can't be started or restarted while systemd doesn't answer. */
export function noAnswerFor({ name }: Unit): string {
  return `systemd doesn't answer, so it can't be said whether ${name} is running: try systemctl status ${name}`;
}

/** /var/run is the old name of /run. */
function current(path: string): string {
  return path.replace(/^\/var\/run\//, '/run/');
}
