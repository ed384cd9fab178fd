// What confetctl says, read from its exit code and its JSON. The wording of messages plays no part.
import type { Result } from '../../support/child.ts';
import type { Target } from './targets.ts';

/** A reason or a warning. */
export interface PrintedProblem {
  /** Undefined for an error in conf.d. */
  readonly target: Target | undefined;
  readonly code: string;
  readonly isWarning: boolean;
  /** The arguments of the commands that are advised, with the safest first. */
  readonly advice: readonly (readonly string[])[];
}

export interface WaitAnswer {
  readonly succeeded: boolean;
  /** False if a change was refused, and nothing was waited for. */
  readonly isStored: boolean;
  /** Of a drain: confetd can't tell what a load balancer does. */
  readonly isUnobservable: boolean;
  readonly problems: readonly PrintedProblem[];
}

export interface TargetStatus {
  readonly target: Target;
  readonly state: 'up_to_date' | 'pending' | 'blocked' | 'paused' | 'failed';
  readonly problems: readonly PrintedProblem[];
  /** Undefined if no retry is scheduled. */
  readonly retryAtMs: number | undefined;
  /** Changes whenever confetd tries the target. */
  readonly attempts: string;
}

export interface StatusAnswer {
  readonly succeeded: boolean;
  readonly targets: readonly TargetStatus[];
  readonly hasConfigError: boolean;
  /** The daemon's list of problems, in the form of `exportedProblems`. */
  readonly listed: readonly string[];
}

interface ReasonJson {
  readonly code: string;
  readonly steps?: readonly { readonly command: string | null }[];
}

interface WaitJson {
  readonly wait?: {
    readonly hosts: readonly ({ readonly state: string } & Record<
      'errors' | 'warnings',
      readonly { dest: string | null; reason: ReasonJson }[]
    >)[];
  };
}

interface EntryJson extends Partial<Record<'renders' | 'swaps' | 'reloads' | 'runs' | 'failures', number>> {
  readonly name: string;
  readonly dest?: string;
  readonly state: TargetStatus['state'];
  readonly reason: ReasonJson | null;
  readonly warnings: readonly ReasonJson[];
  readonly retry_at: string | null;
}

interface StatusJson {
  readonly resources: readonly EntryJson[];
  readonly hooks: readonly EntryJson[];
  readonly config_error_count: number;
  readonly daemon_problems: readonly Record<'severity' | 'code' | 'subject', string | null>[];
}

export function readWait({ code, stdout }: Result, targets: readonly Target[]): WaitAnswer {
  const { wait }: WaitJson = JSON.parse(stdout || '{}');
  const problems = (kind: 'errors' | 'warnings'): PrintedProblem[] =>
    (wait?.hosts ?? [])
      .flatMap((host) => host[kind])
      .map(({ dest, reason }) =>
        problemOf(
          targets.find((one) => one.dest === dest),
          reason,
          kind === 'warnings',
        ),
      );
  return {
    succeeded: code === 0,
    isStored: wait !== undefined,
    isUnobservable: wait?.hosts[0]?.state === 'unobservable',
    problems: [...problems('errors'), ...problems('warnings')],
  };
}

export function readStatus({ code, stdout, stderr }: Result, targets: readonly Target[]): StatusAnswer {
  if (stdout === '') throw new Error(`there is no status: ${stderr}`);
  const { resources, hooks, config_error_count, daemon_problems }: StatusJson = JSON.parse(stdout);
  const statusOf = (target: Target): TargetStatus => {
    const entry = [...resources, ...hooks].find(({ dest, name }) => (dest ?? name) === target.dest);
    if (entry === undefined) throw new Error(`the status lacks ${target.name}: ${stdout}`);
    const { state, reason, warnings, retry_at, renders, swaps, reloads, runs, failures } = entry;
    return {
      target,
      state,
      problems: [
        ...(reason === null ? [] : [problemOf(target, reason, false)]),
        ...warnings.map((warning) => problemOf(target, warning, true)),
      ],
      retryAtMs: retry_at === null ? undefined : Date.parse(retry_at),
      attempts: [renders, swaps, reloads, runs, failures].join(),
    };
  };
  return {
    succeeded: code === 0,
    targets: targets.map(statusOf),
    hasConfigError: config_error_count > 0,
    listed: daemon_problems
      .map(({ severity, code, subject }) => [severity, code, subject].join(' ').trimEnd())
      .sort(),
  };
}

/** The states and codes of the targets that aren't simply up to date, such as `blog failed VerifyFailed`. */
export function summaryOf({ targets, hasConfigError }: StatusAnswer): string {
  const lines = targets
    .filter(({ state, problems }) => state !== 'up_to_date' || problems.length > 0)
    .map(({ target, state, problems }) =>
      [target.name, state, ...problems.map(({ code }) => code)].join(' '),
    );
  return [...lines, ...(hasConfigError ? ['error in conf.d'] : [])].join(', ') || 'all up to date';
}

/** Whether confetd has done nothing between two answers, and isn't doing anything. */
export function isAtRest(first: StatusAnswer, second: StatusAnswer): boolean {
  return (
    summaryOf(first) === summaryOf(second) &&
    first.listed.join() === second.listed.join() &&
    first.targets.every(
      ({ state, attempts }, at) => state !== 'pending' && attempts === second.targets[at]?.attempts,
    )
  );
}

function problemOf(
  target: Target | undefined,
  { code, steps = [] }: ReasonJson,
  isWarning: boolean,
): PrintedProblem {
  const commands = steps.flatMap(({ command }) => (command?.startsWith('confetctl ') ? [command] : []));
  return {
    target,
    code,
    isWarning,
    advice: commands.map((text) => text.replaceAll("'", '').split(' ').slice(1)),
  };
}

export const failedIn = ({ targets }: StatusAnswer): TargetStatus[] =>
  targets.filter(({ state }) => state === 'failed' || state === 'blocked');
