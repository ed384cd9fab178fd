import { shellQuote } from '../text/shell-quote.ts';
import { commandEnvironment, inheritedEnvironment, searchPath } from './environment.ts';
import { dropPrivileges } from './setpriv.ts';
import { argvOf } from './shell.ts';
import type { CommandContext, CommandSpec } from './types.ts';

/** Carries the script that sets the variables and the directory. Unlike arguments, it is hidden from other accounts. */
const SETUP = 'CONFETD_SETUP';
const SETUP_AND_RUN = `eval "$${SETUP}"; unset ${SETUP}; exec "$@"`;

/** A program to start, with its arguments and its whole environment. */
export interface SpawnSpec {
  readonly argv: readonly string[];
  readonly env: NodeJS.ProcessEnv;
}

/**
 * How to start a command in a context, with the variables `added`. The context's variables are set by a shell that
 * already runs as the context's account: one such as LD_PRELOAD must not affect the program that drops the privileges.
 */
export function spawnSpecOf(
  spec: CommandSpec,
  added: Readonly<NodeJS.ProcessEnv> | undefined,
  context: CommandContext | undefined,
): SpawnSpec {
  const argv = argvOf(spec, context?.args);
  if (context === undefined) return { argv, env: commandEnvironment(added) };
  const { credentials, variables, inheritsVariables, directory } = context;
  const PATH = searchPath(process.env.PATH);
  const setup = Object.entries({ ...variables, ...added, PATH })
    .filter(([name]) => isVariableName(name))
    // With `command`, a variable that the shell keeps read-only doesn't end it.
    .map(
      ([name, value]) =>
        `command ${value === undefined ? `unset ${name}` : `export ${name}=${shellQuote(value)}`} 2>/dev/null`,
    );
  if (directory !== undefined) setup.push(`cd ${shellQuote(directory)} 2>/dev/null || cd /`);
  return {
    argv: [
      ...(credentials ? dropPrivileges(credentials) : []),
      '/bin/sh',
      '-c',
      SETUP_AND_RUN,
      '/bin/sh',
      ...argv,
    ],
    env: { ...(inheritsVariables && inheritedEnvironment()), PATH, [SETUP]: setup.join('\n') },
  };
}

export function isVariableName(name: string): boolean {
  return /^[A-Za-z_]\w*$/.test(name);
}
