// Shell completion for both programs.
import { type FlagSet, findFlag } from '../lib/flags/index.ts';
import { ConfetdError } from '../lib/index.ts';
import { type CommandSet, findCommand, leadingWords } from './command-set.ts';

/** Scripts by shell. They get the completions from `PROGRAM __complete`, so they needn't change with its commands. */
const SCRIPTS: Readonly<Record<string, (program: string) => string>> = {
  bash: (program) => `_${program}() {
  local word
  COMPREPLY=()
  while IFS=$'\\t' read -r word _; do
    COMPREPLY+=("$word")
  done < <("$1" __complete "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
  # bash completes only what follows the "=" of a flag.
  if [[ \${COMP_WORDS[COMP_CWORD]} == "=" || \${COMP_WORDS[COMP_CWORD - 1]} == "=" ]]; then
    COMPREPLY=("\${COMPREPLY[@]#*=}")
  fi
}
complete -o default -F _${program} ${program}
`,
  zsh: (program) => `#compdef ${program}
_${program}() {
  local line
  local -a candidates
  for line in "\${(@f)$("$words[1]" __complete "\${(@)words[2,CURRENT]}" 2>/dev/null)}"; do
    [[ -n $line ]] && candidates+=("\${\${line%%$'\\t'*}//:/\\\\:}:\${line#*$'\\t'}")
  done
  if (( $#candidates )); then
    _describe ${program} candidates
  else
    _files
  fi
}
# Loaded from $fpath, this file is the body of the function for the first completion.
if [[ $funcstack[1] == _${program} ]]; then
  _${program}
else
  compdef _${program} ${program}
fi
`,
  fish: (program) => `function __${program}_complete
  set -l words (commandline -opc) (commandline -ct)
  set -l candidates ($words[1] __complete $words[2..] 2>/dev/null)
  if set -q candidates[1]
    printf '%s\\n' $candidates
  else
    __fish_complete_path (commandline -ct)
  end
end
complete -c ${program} -f -a '(__${program}_complete)'
`,
};

export const SHELLS = Object.keys(SCRIPTS);

export function completionInstructions(program: string): string {
  return `To complete commands and flags in every session:
  bash  echo "source <(${program} completion bash)" >> ~/.bashrc
  zsh   echo "source <(${program} completion zsh)" >> ~/.zshrc     (after compinit)
  fish  ${program} completion fish > ~/.config/fish/completions/${program}.fish`;
}

/** @throws `usage` unless the only argument is one of {@link SHELLS}. */
export function completionScript(program: string, [shell = '', ...more]: readonly string[]): string {
  const script = Object.hasOwn(SCRIPTS, shell) ? SCRIPTS[shell] : undefined;
  if (script === undefined || more.length > 0)
    throw new ConfetdError('usage', `completion needs the name of a shell: ${SHELLS.join(', ')}`);
  return script(program);
}

/** What may follow the name of a command. */
interface Syntax {
  readonly flags: FlagSet;
  /** The values of the first argument. */
  readonly suggestions?: readonly string[];
}

interface Program extends CommandSet<{ readonly summary: string; load(): Promise<Syntax> }> {
  /** For a program that also runs without a command. */
  readonly withoutCommand?: Syntax;
}

/**
 * Lists the completions at the cursor, one per line: the word, a tab and its description. The last word of `typed` is the
 * one at the cursor, and may be empty.
 */
export async function complete(program: Program, typed: readonly string[]): Promise<string> {
  const words = rejoinFlagValues(typed);
  const current = words.at(-1) ?? '';
  const before = words.slice(0, -1);
  if (before.includes('--')) return '';
  const { name, words: started, rest } = findCommand(program, before);
  const syntax = name === undefined ? program.withoutCommand : await program.commands[name]?.load();
  const flags: FlagSet = { ...program.flags, ...syntax?.flags };
  const commands = name === undefined ? completeCommand(program, started) : [];
  const values = leadingWords(rest, flags).length === 0 ? (syntax?.suggestions ?? []) : [];
  const completions =
    completeFlagValue(flags, before.at(-1) ?? '', current) ??
    (current.startsWith('-')
      ? completeFlag(flags)
      : [...commands, ...values.map((value): Completion => [value, ''])]);
  return completions
    .filter(([word]) => word.startsWith(current))
    .map(([word, description]) => `${word}\t${description}\n`)
    .join('');
}

type Completion = readonly [word: string, description: string];

/** Rejoins `--flag=value`, which bash passes as three words. */
function rejoinFlagValues(words: readonly string[]): string[] {
  const joined: string[] = [];
  for (const [index, word] of words.entries()) {
    const last = joined.at(-1);
    const continuesFlag = word === '=' || (words[index - 1] === '=' && index > 1);
    if (continuesFlag && last?.startsWith('--')) joined[joined.length - 1] = last + word;
    else joined.push(word);
  }
  return joined;
}

/** Completes the value of the flag before the cursor, or of `--flag=`. Returns undefined if there is no such flag. */
function completeFlagValue(flags: FlagSet, previous: string, current: string): Completion[] | undefined {
  const [, attached] = /^(--[^=]+=)/.exec(current) ?? [];
  if (attached === undefined && !previous.startsWith('-')) return undefined;
  const spec = findFlag(flags, attached?.slice(0, -1) ?? previous);
  if (spec === undefined || (spec.kind === 'boolean' && attached === undefined)) return undefined;
  const choices = spec.kind === 'string' ? spec.oneOf?.filter((value) => value !== '') : undefined;
  const values = spec.kind === 'boolean' ? ['true', 'false'] : (spec.suggestions ?? choices ?? []);
  return values.map((value) => [`${attached ?? ''}${value}`, spec.usage]);
}

function completeFlag(flags: FlagSet): Completion[] {
  return Object.entries(flags)
    .filter(([, { hidden }]) => hidden !== true)
    .flatMap(([name, { usage, synonyms = [] }]) =>
      [name, ...synonyms].map((word): Completion => [`--${word}`, usage]),
    );
}

/** Completes the next word of the commands that begin with the given words. */
function completeCommand({ commands }: CommandSet, started: readonly string[]): Completion[] {
  const completions = new Map<string, string>();
  for (const [name, { summary }] of Object.entries(commands)) {
    const words = name.split(' ');
    const next = words[started.length];
    if (next === undefined || started.some((word, index) => words[index] !== word)) continue;
    completions.set(next, words.length > started.length + 1 ? `${next} commands` : summary);
  }
  return [...completions];
}
