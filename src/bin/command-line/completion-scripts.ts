/**
 * The scripts of `kubernetes-vault completion`. They know no command or flag: they pass the line up to the cursor to
 * `kubernetes-vault __complete` (complete.ts), so they stay right after an upgrade.
 */
import type { Shell } from './subcommands.ts';

/** It uses nothing of the package bash-completion, and only `compopt` is missing in the bash 3.2 of macOS. */
const BASH = `_kubernetes_vault() {
  local line=\${COMP_LINE:0:COMP_POINT} kind value description
  local before=\${line%"$2"}
  COMPREPLY=()
  {
    read -r kind
    while IFS=$'\\t' read -r value description; do
      case $before in *[\\"\\']) ;; *) printf -v value %q "$value" ;; esac
      COMPREPLY[\${#COMPREPLY[@]}]=$value
    done
  } <<< "$(command kubernetes-vault __complete -- "$line" "$2" 2> /dev/null)"
  [ "$kind" = files ] || compopt +o default 2> /dev/null
  return 0
}
complete -o default -F _kubernetes_vault kubernetes-vault
`;

const ZSH = `#compdef kubernetes-vault
_kubernetes-vault() {
  local typed="\${(j: :)words[1,CURRENT-1]} $QIPREFIX$PREFIX"
  local -a answer offers
  answer=(\${(f)"$(command kubernetes-vault __complete -- "$typed" 2> /dev/null)"})
  if [[ $answer[1] == files ]]; then
    compset -P 1 '--*='
    _files
  else
    offers=(\${\${\${answer[2,-1]//:/\\\\:}%$'\\t'}/$'\\t'/:})
    _describe kubernetes-vault offers
  fi
}
if [[ $funcstack[1] == _kubernetes-vault ]]; then
  _kubernetes-vault "$@"
else
  (( $+functions[compdef] )) || { autoload -Uz compinit && compinit }
  compdef _kubernetes-vault kubernetes-vault
fi
`;

const FISH = `function __kubernetes_vault_complete
    set -l answer (command kubernetes-vault __complete -- (commandline -cp | string collect) 2> /dev/null)
    if test "$answer[1]" = files
        # For a command that it does not know, fish completes files.
        complete -C "__kubernetes_vault_files "(commandline -ct)
    else
        string join \\n -- $answer[2..-1]
    end
end
complete -c kubernetes-vault -e
complete -c kubernetes-vault -f -a '(__kubernetes_vault_complete)'
`;

export const COMPLETION_SCRIPTS: Readonly<Record<Shell, string>> = {
  bash: BASH,
  zsh: ZSH,
  fish: FISH,
};
