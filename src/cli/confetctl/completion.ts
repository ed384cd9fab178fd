import { type FlagSet, findFlag } from '../../lib/flags/index.js';
import { type CommandEntry, type CommandSet, findCommand } from '../command-set.js';
import { failure } from '../exit-error.js';
import { command, type Invocation } from './command.js';

/** Scripts by shell. They get the completions from `confetctl __complete`, so they needn't change with its commands. */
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
compdef _${program} ${program}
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

export const completion = command({
  synopsis: 'bash|zsh|fish',
  description:
    'Prints a script for the shell. To complete commands and flags in every session:\n' +
    '  bash  echo "source <(confetctl completion bash)" >> ~/.bashrc\n' +
    '  zsh   echo "source <(confetctl completion zsh)" >> ~/.zshrc     (after compinit)\n' +
    '  fish  confetctl completion fish > ~/.config/fish/completions/confetctl.fish',
  async run({ args: [shell = '', ...more], deps }) {
    const script = Object.hasOwn(SCRIPTS, shell) ? SCRIPTS[shell] : undefined;
    if (script === undefined || more.length > 0)
      throw failure(`completion needs the name of a shell: ${Object.keys(SCRIPTS).join(', ')}`);
    await deps.stdout(script(deps.program));
  },
});

type Commands = CommandSet<CommandEntry<Invocation>>;

/**
 * Lists the completions at the cursor, one per line: the word, a tab and its description. The last word of `typed` is the
 * one at the cursor, and may be empty.
 */
export async function complete(set: Commands, typed: readonly string[]): Promise<string> {
  const words = rejoinFlagValues(typed);
  const current = words.at(-1) ?? '';
  const before = words.slice(0, -1);
  const { name = '', words: started } = findCommand(set, before);
  const command = await set.commands[name]?.load();
  const flags: FlagSet = { ...set.flags, ...command?.flags };
  const completions = before.includes('--')
    ? []
    : (completeFlagValue(flags, before.at(-1) ?? '', current) ??
      (current.startsWith('-')
        ? completeFlag(flags)
        : command === undefined
          ? completeCommand(set, started)
          : []));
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
  const values = spec.kind === 'boolean' ? ['true', 'false'] : (spec.suggestions ?? []);
  return values.map((value) => [`${attached ?? ''}${value}`, spec.usage]);
}

function completeFlag(flags: FlagSet): Completion[] {
  return Object.entries(flags)
    .filter(([, { hidden }]) => hidden !== true)
    .map(([name, { usage }]) => [`--${name}`, usage]);
}

/** Completes the next word of the commands that begin with the given words. */
function completeCommand({ commands }: Commands, started: readonly string[]): Completion[] {
  const completions = new Map<string, string>();
  for (const [name, { summary }] of Object.entries(commands)) {
    const words = name.split(' ');
    const next = words[started.length];
    if (next === undefined || started.some((word, index) => words[index] !== word)) continue;
    completions.set(next, words.length > started.length + 1 ? `${next} commands` : summary);
  }
  return [...completions];
}
