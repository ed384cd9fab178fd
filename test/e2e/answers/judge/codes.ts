// What confetd's reasons and warnings claim about the host.
import type { PrintedProblem } from '../answers.ts';
import type { Target } from '../targets.ts';
import type { Condition, Evidence } from '../truth.ts';
import type { Exemption } from './exemptions.ts';

/** The conditions that a failed attempt to apply a file can have as its cause. */
export const OBSTACLES: readonly Condition[] = [
  'bad value',
  'empty list',
  'check fails',
  'port taken',
  'backend down',
];

/** The conditions under which confetd may not know what a change would do to a service. */
export const HOLDS: readonly Condition[] = ['stopped', 'crashed', 'paused', 'unloadable', 'bad value'];

/** The reasons that tell of an attempt, and so stay until the next one. */
const FAILED_ATTEMPTS: Readonly<Record<string, readonly Condition[]>> = {
  CheckFailed: ['bad value', 'empty list', 'check fails'],
  VerifyFailed: ['bad value', 'empty list', 'check fails'],
  ServiceConflict: ['port taken'],
  ServiceRejected: OBSTACLES,
  ServiceFailed: [...OBSTACLES, 'crashed'],
  ServiceUnreachable: ['stopped', 'crashed'],
  GroupBlocked: [],
  HookFailed: ['command fails'],
};

/** For each code, the conditions of which one must hold. Any other code is a false alarm. */
const CAUSES: Readonly<Record<string, readonly Condition[]>> = {
  ...FAILED_ATTEMPTS,
  NotRunning: ['stopped', 'crashed'],
  ServiceCrashed: ['crashed'],
  NotIncluded: ['not included'],
  Unverified: ['backend down', 'stopped', 'crashed'],
  KeysDeleted: ['empty list'],
  BackendDown: ['no server up', 'wrong health check', 'application down', 'no server in place'],
  ServedNameLost: ['harmful value'],
  LastServerRemoved: ['no server in place'],
  StartWouldFail: ['check fails'],
  Modified: ['edited'],
  EditOverwritten: ['edited'],
  Paused: ['paused'],
  ConfigInvalid: ['unloadable'],
  TemplateFailed: ['unloadable'],
};

/** The codes that fail no command without `--strict`. */
export const DOUBTS = ['NotRunning', 'Unverified', 'StartWouldFail', 'EditOverwritten'];
/** The codes of a value that is in effect and does harm. */
export const HARMS = ['BackendDown', 'ServedNameLost'];

/** The codes that say that a service doesn't serve a file. */
export const NOT_SERVED = ['NotRunning', 'ServiceCrashed', 'NotIncluded'];
/** The warnings with which a file that is up to date may not be served. */
export const NOT_LOADED = [...NOT_SERVED, 'Unverified'];

export const hasCause = (target: Target, code: string, evidence: Evidence): boolean =>
  // That warning tells of a past replacement, while confetd couldn't read which names are served.
  code === 'CertificateNamesLost'
    ? target.pitfall?.key === 'subject' && !target.isCaFile
    : evidence.possibly(target, ...(CAUSES[code] ?? []));

/** A failed attempt may outlast its cause. `recover` in advice.ts insists that the next attempt comes, and succeeds. */
export function awaitedRetry(code: string): Exemption | undefined {
  if (code === 'HookFailed') return 'hook awaits its retry';
  return code in FAILED_ATTEMPTS ? 'file awaits its retry' : undefined;
}

/** Whether one of the codes is reported. A wait may name the problem of a service for only some of its files. */
export const names = (
  problems: readonly PrintedProblem[],
  { service }: Target,
  codes: readonly string[],
): boolean => problems.some(({ target, code }) => target?.service === service && codes.includes(code));
