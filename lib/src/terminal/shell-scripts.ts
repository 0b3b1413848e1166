// The completion scripts for bash, zsh and fish. They get all candidates from the program, and never evaluate typed or
// received text.

const BASH = `# bash completion of koi-admin, made by: koi-admin completion bash

_koi_admin() {
  local -a words=()
  local word glue='' cut
  # bash also splits words at = and :, so join the parts again.
  for word in "\${COMP_WORDS[@]:0:COMP_CWORD+1}"; do
    if [[ \${#words[@]} -gt 0 && ( -n $glue || $word == [=:]* ) ]]; then
      words[-1]+=$word
    else
      words+=("$word")
    fi
    glue=''
    if [[ $word == *[=:] ]]; then glue=yes; fi
  done
  # bash replaces only the last part of such a word.
  if [[ $word == [=:] ]]; then word=''; fi
  cut=\${words[-1]%"$word"}
  COMPREPLY=()
  while IFS=$'\\t' read -r word _; do
    if [[ $word == / ]]; then
      # Let bash complete file names: it handles quotes and tildes.
      compopt -o default
    elif [[ $word == "\${words[-1]}"* ]]; then
      COMPREPLY+=("\${word#"$cut"}")
    fi
  done < <("\${words[0]/#\\~\\//$HOME/}" completion --words "\${words[@]:1}" 2>/dev/null </dev/null)
}

complete -F _koi_admin koi-admin
`;

const ZSH = `#compdef koi-admin
# zsh completion of koi-admin, made by: koi-admin completion zsh

_koi-admin() {
  local -a candidates typed=("\${(@Q)words[2,CURRENT-1]}" "\${(Q)PREFIX}")
  candidates=(\${(f)"$(\${(Q)words[1]} completion --words "\${typed[@]}" 2>/dev/null </dev/null)"})
  if [[ $candidates[1] == / ]]; then
    compset -P '--*='
    _files
  else
    # zsh expects a colon between a word and its summary.
    candidates=("\${(@)candidates//:/\\\\:}")
    candidates=("\${(@)candidates/$'\\t'/:}")
    _describe -t values value candidates
  fi
}

if [[ $funcstack[1] == _koi-admin ]]; then
  _koi-admin "$@"
else
  compdef _koi-admin koi-admin
fi
`;

const FISH = `# fish completion of koi-admin, made by: koi-admin completion fish

function __koi_admin_candidates
    set -l words (commandline -opc)
    set -l last (commandline -ct)
    set -l candidates ($words[1] completion --words $words[2..-1] "$last" 2>/dev/null </dev/null)
    if test "$candidates" = /
        # Complete file names, as fish does for unknown commands.
        complete -C "__fish_command_without_completions $last"
    else
        string join -- \\n $candidates
    end
end

complete -c koi-admin -f -a '(__koi_admin_candidates)'
`;

const SCRIPTS: Readonly<Record<string, string>> = { bash: BASH, zsh: ZSH, fish: FISH };

/**
 * Returns a program's completion script for bash, zsh or fish, or '' for another shell. The scripts are written for
 * koi-admin, whose name is replaced by `program`.
 */
export function completionScript(shell: string, program: string): string {
  return (SCRIPTS[shell] ?? '')
    .replaceAll('koi-admin', program)
    .replaceAll('koi_admin', program.replace('-', '_'));
}
