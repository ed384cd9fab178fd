import { failure } from '../exit-error.js';
import { command } from './command.js';

/** Scripts by shell. They ask the program itself what may follow, so they needn't change with its commands. */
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
  local -a offers
  for line in "\${(@f)$("$words[1]" __complete "\${(@)words[2,CURRENT]}" 2>/dev/null)}"; do
    [[ -n $line ]] && offers+=("\${\${line%%$'\\t'*}//:/\\\\:}:\${line#*$'\\t'}")
  done
  if (( $#offers )); then
    _describe ${program} offers
  else
    _files
  fi
}
compdef _${program} ${program}
`,
  fish: (program) => `function __${program}_complete
  set -l words (commandline -opc) (commandline -ct)
  set -l offers ($words[1] __complete $words[2..] 2>/dev/null)
  if set -q offers[1]
    printf '%s\\n' $offers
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
  async run({ args: [shell = '', ...more], ports }) {
    const script = Object.hasOwn(SCRIPTS, shell) ? SCRIPTS[shell] : undefined;
    if (script === undefined || more.length > 0)
      throw failure(`completion needs the name of a shell: ${Object.keys(SCRIPTS).join(', ')}`);
    await ports.stdout(script(ports.program));
  },
});
