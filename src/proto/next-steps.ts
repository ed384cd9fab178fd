// The next steps that a daemon suggests for a problem, as command lines for the log, confetctl and the web page.

import { shellQuote } from '../lib/text/index.ts';
import type { NextStep } from './generated/render.ts';

/** Commands of confetctl that act on the daemon that has the problem. With `--hosts`, they reach it through the store. */
const HOST_COMMANDS = ['retry', 'accept', 'pause', 'resume'] as const;
const STORE_COMMANDS = ['rollback', 'rollout resume', 'forget', 'alarm list', 'alarm disarm'] as const;

/** A step can name no other command, because steps also arrive in the reports of other hosts, which aren't trusted. */
export const STEP_COMMANDS = [...HOST_COMMANDS, ...STORE_COMMANDS] as const;
export type StepCommand = (typeof STEP_COMMANDS)[number];

/** See `NextStep` in render.proto. Fields that don't apply may be absent. */
export type Step = Pick<NextStep, 'text'> & {
  readonly [Field in Exclude<keyof NextStep, 'text'>]?: Readonly<NextStep[Field]> | undefined;
};

/** Whether the command of a step has to be sent to the daemon that has suggested it, and not to the store. */
export function isForOwnHost({ command, hosts }: Step): boolean {
  return !hosts && HOST_COMMANDS.some((name) => name === command);
}

/** Leaves out the steps that are only for `why`. */
export function mainSteps(steps: readonly Step[]): readonly Step[] {
  return steps.filter(({ isDetail }) => !isDetail);
}

/**
 * The command of a step, quoted for a shell, such as `confetctl rollback /app/port --revision 6`. Undefined if the step
 * has none. `connection` are the flags that lead confetctl to the right server.
 */
export function commandLine(step: Step, connection: readonly string[] = []): string | undefined {
  const { operands = [], revision, hosts } = step;
  const command = STEP_COMMANDS.find((name) => name === step.command);
  if (command === undefined) return undefined;
  const flags = [
    ...(command === 'accept' && operands.length === 0 ? ['--all'] : []),
    ...(revision ? ['--revision', String(revision)] : []),
    ...(hosts ? ['--hosts', hosts] : []),
    ...connection,
  ];
  const words = operands.some((operand) => operand.startsWith('-'))
    ? [...flags, '--', ...operands]
    : [...operands, ...flags];
  return ['confetctl', command, ...words.map(shellQuote)].join(' ');
}

/** A step in one line, for somebody on the daemon's host, such as `To end the pause: confetctl resume`. */
export function stepText(step: Step): string {
  const command = commandLine(step, step.storeFlags);
  return command === undefined ? step.text : `${step.text}: ${command}`;
}
