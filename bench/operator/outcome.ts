import { execa } from 'execa';
import type { Command } from '../distributions.ts';

const COMMAND_TIMEOUT_MS = 90_000;

/** What an operator can see of a step. */
export interface Feedback {
  readonly failed: boolean;
  readonly output: string;
}

export interface Outcome {
  /** What went wrong for the clients, or for the program. */
  readonly harm: string | undefined;
  /** Whether the harm has ended without anybody's help. */
  readonly isTemporary?: boolean;
  readonly feedback: readonly Feedback[];
  /** What confetd's daemon exports as `confetd_problem` afterwards. */
  readonly problems?: readonly string[];
}

/** How the operator was told of a problem, if at all. */
export function notice({ feedback }: Outcome): 'error' | 'warning' | undefined {
  if (feedback.some(({ failed }) => failed)) return 'error';
  return feedback.some(({ output }) => /\bwarn(?:ing)?\b/i.test(output)) ? 'warning' : undefined;
}

export function isSilentHarm(outcome: Outcome): boolean {
  return outcome.harm !== undefined && notice(outcome) === undefined;
}

/** The problems that would raise an alert, although nothing is wrong and no command has warned. */
export function falseAlarms(outcome: Outcome, trueReason?: string): readonly string[] {
  if ((outcome.harm ?? notice(outcome)) !== undefined) return [];
  return (outcome.problems ?? []).filter((problem) => problem.split(' ')[1] !== trueReason);
}

export function isLastingHarm({ harm, isTemporary }: Outcome): boolean {
  return harm !== undefined && isTemporary !== true;
}

/**
 * The outcome of a trial from those of its steps and of the move that follows them. What the move prints doesn't count
 * if the steps have already done lasting harm, which would otherwise seem to have been reported.
 */
export function withMove(steps: Outcome, move: Outcome): Outcome {
  if (isLastingHarm(steps))
    return isLastingHarm(move) ? steps : { ...steps, harm: `${steps.harm} until the move` };
  const feedback = [...steps.feedback, ...move.feedback];
  const problems = [...new Set([steps, move].flatMap((one) => one.problems ?? []))];
  return move.harm === undefined
    ? { ...steps, feedback, problems }
    : { ...move, harm: `${move.harm} after the move`, feedback, problems };
}

/** Runs a command with only these variables, PATH, and the place for confetd's state. */
export async function runCommand(
  [program, ...args]: Command,
  variables: Readonly<Record<string, string | undefined>> = {},
  input = '',
): Promise<Feedback & { readonly stdout: string }> {
  const { exitCode, all, stdout, shortMessage } = await execa(program, args, {
    env: { PATH: process.env.PATH, CONFETD_STATE_HOME: process.env.CONFETD_STATE_HOME, ...variables },
    extendEnv: false,
    input,
    all: true,
    reject: false,
    timeout: COMMAND_TIMEOUT_MS,
  });
  if (exitCode === undefined) throw new Error(shortMessage);
  return { failed: exitCode !== 0, output: all, stdout };
}
