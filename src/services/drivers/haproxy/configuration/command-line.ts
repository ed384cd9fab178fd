import type { CommandSpec } from '../../../../lib/subprocess/index.ts';

/** The options of HAProxy's command line that confetd needs. */
export interface Options {
  /** The files and directories of `-f` and after `--`, in order. */
  readonly files: readonly string[];
  readonly pidFile: string | undefined;
  /** `-W`: the main process is a master, which forks a worker. */
  readonly hasMaster: boolean;
  readonly masterSocket: string | undefined;
  /** `-dW`: HAProxy doesn't start if there is a warning. */
  readonly rejectsWarnings: boolean;
}

/** Removes the options that name earlier processes, as a reload adds them. By now, their PIDs may belong to others. */
export function withoutTakeover([program, ...args]: readonly string[]): CommandSpec | undefined {
  let option = '';
  const kept = args.filter((word) => {
    if (word.startsWith('-')) option = word;
    return !['-sf', '-st', '-x'].includes(option);
  });
  return program === undefined ? undefined : [program, ...kept];
}

/** The words are joined by spaces, so a value extends to the next option. */
export function parseCommandLine(commandLine: string): Options {
  const options = commandLine.trim().split(/\s+(?=-)/);
  const valuesOf = (option: string): readonly string[] =>
    options.filter((text) => text.startsWith(`${option} `)).map((text) => text.slice(option.length).trim());
  return {
    files: [...valuesOf('-f'), ...valuesOf('--').flatMap((text) => text.split(' '))],
    pidFile: valuesOf('-p').at(-1),
    hasMaster: options.includes('-W') || options.includes('-Ws'),
    masterSocket: valuesOf('-S')[0]
      ?.split(',')[0]
      ?.replace(/^unix@/, ''),
    rejectsWarnings: options.includes('-dW'),
  };
}
