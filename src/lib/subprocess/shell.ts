import type { CommandSpec } from './types.ts';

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
/** A `#` starts a comment only at the beginning of a word. */
const WORD = `(?!#|\\\\\\n)(?:${WORD_PART}|#)+`;
/** Captures a word. Otherwise it matches what separates words, or the operator of a redirection. */
const TOKEN = new RegExp(`(${WORD})|[ \\t]+|\\\\\\n|[<>]&?`, 'gy');
const ASSIGNMENT = /^[A-Za-z_]\w*=/;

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
  const [start, end] = [text.length - text.trimStart().length, text.trimEnd().length];
  let program: { readonly word: string; readonly at: number } | undefined;
  let at = start;
  for (const [token, word] of text.slice(start, end).matchAll(TOKEN)) {
    const isRedirection = word === undefined && /^[<>]/.test(token);
    // What precedes the operator may be a descriptor's number.
    if (isRedirection && (program === undefined || program.at + program.word.length === at)) return text;
    if (word !== undefined && !ASSIGNMENT.test(word)) program ??= { word, at };
    at += token.length;
  }
  if (at < end || program === undefined || !isProgram(program.word)) return text;
  return `${text.slice(0, program.at)}exec ${text.slice(program.at)}`;
}

/** A path, or a plain name that the shell looks up in PATH. An expansion may yield a builtin, whatever it contains. */
function isProgram(word: string): boolean {
  if (/^(?:-|\w+\+=)/.test(word)) return false;
  const isPath = word.replace(new RegExp(EXPANSION, 'g'), '').includes('/');
  return isPath || (/^[\w.+-]+$/.test(word) && !SHELL_WORDS.has(word));
}
