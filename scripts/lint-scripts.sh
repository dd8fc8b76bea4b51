#!/usr/bin/env bash
# Lints JavaScript (Biome), Python (ruff) and shell (shellcheck), and checks the types of what is not a test (tsc, mypy). Warnings are errors.
# It takes every such file that git tracks or would add, except those in lint-exempt.txt. That is a list, not a
# comparison with an old commit, so that it also works in a clone without history.
set -euo pipefail
cd "$(dirname "$0")/.."

javascript=() typed_web=() typed_javascript=() python=() typed=() shell=()
while IFS= read -r -d '' file; do
    if [ ! -f "$file" ] || grep -qxF -- "$file" scripts/lint-exempt.txt; then continue; fi
    # A program without an extension names its language in its first line.
    first=
    [[ ${file##*/} == *.* ]] || IFS= read -r -n 100 first <"$file" || true
    if [[ $file =~ \.[cm]?js$ || $first =~ ^#!.*node ]]; then
        javascript+=("$file")
        if [[ /$file == */tests/* ]] || grep -qxF -- "$file" scripts/types-exempt.txt; then continue; fi
        if [[ $file == web/* ]]; then typed_web+=("$file"); else typed_javascript+=("$file"); fi
    elif [[ $file == *.py || $first =~ ^#!.*python ]]; then
        python+=("$file")
        [[ /$file =~ /(tests|irctest)/|/test[-_][^/]*$ ]] || typed+=("$file")
    elif [[ $file == *.sh || $first =~ ^#!.*sh( |$) ]]; then
        shell+=("$file")
    fi
done < <(git ls-files -z --cached --others --exclude-standard)

# tsc checks web/ by its jsconfig.json, as an editor does. The other scripts get the same options.
mkdir -p target
printf -v others '"../%s",' "${typed_javascript[@]}"
echo "{\"extends\": \"../web/jsconfig.json\", \"files\": [${others%,}]}" >target/other-scripts.json

# tsc also reads the older scripts. Their errors do not count.
# shellcheck disable=SC2317,SC2329 # `lint` calls it.
tsc() {
    local output
    output=$(command tsc --pretty false "$@" 2>&1) && return
    ! awk -F '(' 'NR == FNR { old[$0]; next } !/^ / { shown = !($1 in old) } shown' scripts/types-exempt.txt - <<<"${output:-tsc failed}" | grep .
}

failed=0
# lint HOW-TO-INSTALL COUNT COMMAND...: runs COMMAND, unless it has no files.
lint() {
    local install=$1 count=$2
    shift 2
    if [ "$count" = 0 ]; then return; fi
    if ! type -P "$1" >/dev/null; then
        echo "lint-scripts: $1 is missing: $install" >&2
        failed=1
    elif "$@"; then
        echo "lint-scripts: $1 passes $count file(s)"
    else
        failed=1
    fi
}

lint 'micromamba install -c conda-forge biome' ${#javascript[@]} biome lint --error-on-warnings --max-diagnostics=none "${javascript[@]}"
lint 'micromamba install -c conda-forge typescript' ${#typed_web[@]} tsc --project web/jsconfig.json
lint 'micromamba install -c conda-forge typescript' ${#typed_javascript[@]} tsc --project target/other-scripts.json
lint 'pip install ruff' ${#python[@]} ruff check --quiet --no-cache "${python[@]}"
lint 'pip install mypy' ${#typed[@]} mypy --strict --no-error-summary --scripts-are-modules --cache-dir target/mypy "${typed[@]}"
lint 'apt-get install shellcheck' ${#shell[@]} shellcheck --external-sources "${shell[@]}"
exit $failed
