import type { CommandModule } from 'yargs';
import { type ClusterArguments, withoutClusterOptions } from '../cluster-options.js';

/**
 * The completion script for each shell. It asks `dle` itself for the candidates, so they match the
 * installed version. It offers options only after a dash, and file names if there are no
 * candidates.
 */
const COMPLETION_SCRIPTS = {
  bash: `_dle() {
  local word=\${COMP_WORDS[COMP_CWORD]} candidates
  candidates=$(SHELL=bash "\${COMP_WORDS[0]}" --get-yargs-completions \\
    "\${COMP_WORDS[@]:0:COMP_CWORD+1}" 2>/dev/null)
  [[ $word == -* ]] || candidates=$(grep -v '^-' <<<"$candidates")
  COMPREPLY=($(compgen -W "$candidates" -- "$word"))
}
complete -o default -F _dle dle
`,
  zsh: `#compdef dle
_dle() {
  local -a candidates
  candidates=(\${(f)"$(SHELL=zsh $words[1] --get-yargs-completions \\
    "\${(@)words[1,CURRENT]}" 2>/dev/null)"})
  [[ $words[CURRENT] == -* ]] || candidates=(\${candidates:#-*})
  if (( $#candidates )); then _describe dle candidates; else _files; fi
}
if [[ $funcstack[1] == _dle ]]; then
  _dle "$@"
else
  (( $+functions[compdef] )) || { autoload -Uz compinit && compinit; }
  compdef _dle dle
fi
`,
  fish: `function __dle_candidates
    set -l words (commandline -opc)
    set -l word (commandline -ct)
    set -lx SHELL fish
    set -l candidates ($words[1] --get-yargs-completions $words "$word" 2>/dev/null)
    string match -q -- '-*' "$word"; or set candidates (string match -v -- '-*' $candidates)
    if set -q candidates[1]
        printf '%s\\n' $candidates
    else
        __fish_complete_path "$word"
    end
end
complete -c dle -f -a '(__dle_candidates)'
`,
} as const;

const SHELLS = ['bash', 'zsh', 'fish'] as const;

interface CompletionArguments extends ClusterArguments {
  readonly shell: (typeof SHELLS)[number];
}

export const completionCommand: CommandModule<ClusterArguments, CompletionArguments> = {
  command: 'completion <shell>',
  describe: 'Print a script that completes dle commands in a shell',
  builder: (yargs) =>
    withoutClusterOptions(yargs)
      .positional('shell', { describe: 'Your shell', choices: SHELLS, demandOption: true })
      .epilogue(
        'To install it, run the line for your shell:\n\n' +
          `  echo 'eval "$(dle completion bash)"' >> ~/.bashrc\n` +
          `  echo 'eval "$(dle completion zsh)"' >> ~/.zshrc\n` +
          '  dle completion fish > ~/.config/fish/completions/dle.fish',
      ),
  handler: ({ shell }) => {
    process.stdout.write(COMPLETION_SCRIPTS[shell]);
  },
};
