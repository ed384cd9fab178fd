import type { CommandSpec } from './types.js';

/** The reserved words and builtins of dash, bash and BusyBox. `exec` would look for a program of that name instead. */
const SHELL_WORDS = new Set(
  `. : alias bg bind break builtin caller case cd chdir command compgen complete compopt continue coproc declare dirs
  disown do done echo elif else enable esac eval exec exit export false fc fg fi for function getopts hash help history
  if in jobs kill let local logout mapfile popd printf pushd pwd read readarray readonly return select set shift shopt
  source suspend test then time times trap true type typeset ulimit umask unalias unset until wait while`.split(
    /\s+/,
  ),
);

// The shell command language of POSIX, as far as it can be recognized without nesting.
const EXPANSION = /\$\{[^{}'"\\`$]*\}|\$\([^()'"\\`#]*\)|\$(?![{('])/.source;
const ESCAPE = /\\[\s\S]/.source;
const UNQUOTED = /[^\s;&|<>()'"\\`$#]/.source;
const QUOTED = `'[^']*'|"(?:[^"\\\\\`$]|${ESCAPE}|${EXPANSION})*"`;
const WORD_PART = `(?:${UNQUOTED}|${ESCAPE}|${QUOTED}|${EXPANSION})`;
/** Captures the assignments and the program. Arguments and redirections may follow. */
const SIMPLE_COMMAND = new RegExp(
  `^([ \\t\\n]*(?:[A-Za-z_]\\w*=${WORD_PART}*[ \\t]+)*)(${WORD_PART}+)(?:[ \\t](?:${WORD_PART}|[ \\t]|[<>]&?)*)?(?:\\n[ \\t\\n]*)?$`,
);

/** The program and the arguments that run a command. `args` are what a text sees as "$@". */
export function argvOf(spec: CommandSpec, args: readonly string[] = []): readonly string[] {
  if (typeof spec !== 'string') return spec;
  return ['/bin/sh', '-c', replacingShell(spec), ...(args.length > 0 ? ['/bin/sh', ...args] : [])];
}

/**
 * Inserts `exec` into a simple command, so that signals reach the program and not its shell. Returns any other text as it
 * is: a list, a pipeline, a compound command, a builtin, and whatever might be one of them.
 */
export function replacingShell(text: string): string {
  const [, assignments = '', program = ''] = SIMPLE_COMMAND.exec(text) ?? [];
  return isProgram(program) ? `${assignments}exec ${text.slice(assignments.length)}` : text;
}

/** A path, or a plain name that the shell looks up in PATH. */
function isProgram(word: string): boolean {
  if (/^(?:-|\w+\+?=)/.test(word)) return false;
  return word.includes('/') || (/^[\w.+-]+$/.test(word) && !SHELL_WORDS.has(word));
}
