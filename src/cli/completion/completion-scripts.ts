/** The script with which each shell calls `metallb __complete` to complete a command line. */

// Shells also split words at `=` and `:`. So the scripts pass the unsplit line, and complete only the part after `=`.
const bash = `# bash completion of metallb
_metallb() {
  local line="\${COMP_LINE:0:COMP_POINT}" words candidate
  read -ra words <<<"$line"
  [[ $line == *[[:space:]] ]] && words+=("")
  COMPREPLY=()
  while IFS=$'\\t' read -r candidate _; do
    case $candidate in
      :4) compopt +o default 2>/dev/null ;;
      :*) ;;
      *) COMPREPLY+=("$candidate") ;;
    esac
  done < <(metallb __complete "\${words[@]:1}" 2>/dev/null)
}
complete -o default -F _metallb metallb
`;

const zsh = `#compdef metallb
_metallb() {
  local -a candidates
  local line files=yes
  for line in "\${(@f)$(metallb __complete "\${(@)words[2,CURRENT]}" 2>/dev/null)}"; do
    case $line in
      :4) files=no ;;
      :*) ;;
      *) candidates+=("\${line/$'\\t'/:}") ;;
    esac
  done
  [[ $PREFIX == -*=* ]] && compset -P '*='
  (( $#candidates )) && _describe metallb candidates && return
  [[ $files == yes ]] && _files
}
if [ "$funcstack[1]" = _metallb ]; then _metallb "$@"; else compdef _metallb metallb; fi
`;

const fish = `# fish completion of metallb
function __metallb_complete
  set -l words (commandline -opc)
  set -l last (commandline -ct)
  set -l prefix (string match -r -- '^-[^=]*=' "$last")
  set -l lines (metallb __complete $words[2..] "$last" 2>/dev/null)
  for line in $lines
    string match -q ':*' -- $line; or echo -- "$prefix$line"
  end
  test "$lines[-1]" = :0; and __fish_complete_path "$last"
end
complete -c metallb -f -a '(__metallb_complete)'
`;

/** The scripts by the name of the shell. */
export const completionScripts: ReadonlyMap<string, string> = new Map(
  Object.entries({ bash, zsh, fish }),
);
