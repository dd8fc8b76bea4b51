#!/usr/bin/env bash
# Lints JavaScript (Biome), Python (ruff) and shell (shellcheck), and checks the types of what is not a test (tsc, mypy). Warnings are errors.
# It takes every such file that git tracks or would add, except those in lint-exempt.txt. That is a list, not a
# comparison with an old commit, so that it also works in a clone without history.
set -euo pipefail
cd "$(dirname "$0")/.."

javascript=() typed_javascript=() python=() typed=() shell=()
while IFS= read -r -d '' file; do
    if [ ! -f "$file" ] || grep -qxF -- "$file" scripts/lint-exempt.txt; then continue; fi
    # A program without an extension names its language in its first line.
    first=
    [[ ${file##*/} == *.* ]] || IFS= read -r -n 100 first <"$file" || true
    if [[ $file =~ \.[cm]?js$ || $first =~ ^#!.*node ]]; then
        javascript+=("$file")
        [[ /$file == */tests/* ]] || grep -qxF -- "$file" scripts/types-exempt.txt || typed_javascript+=("$file")
    elif [[ $file == *.py || $first =~ ^#!.*python ]]; then
        python+=("$file")
        [[ /$file =~ /(tests|irctest)/|/test[-_][^/]*$ ]] || typed+=("$file")
    elif [[ $file == *.sh || $first =~ ^#!.*sh( |$) ]]; then
        shell+=("$file")
    fi
done < <(git ls-files -z --cached --others --exclude-standard)

# tsc also reads the older scripts that a new one imports. Their errors do not count.
# shellcheck disable=SC2317,SC2329 # `lint` calls it.
tsc() {
    local output
    output=$(command tsc --noEmit --pretty false --allowJs --checkJs --strict --target esnext --module esnext --moduleResolution bundler "$@" 2>&1) && return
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
lint 'micromamba install -c conda-forge typescript' ${#typed_javascript[@]} tsc "${typed_javascript[@]}"
lint 'pip install ruff' ${#python[@]} ruff check --quiet --no-cache "${python[@]}"
lint 'pip install mypy' ${#typed[@]} mypy --strict --no-error-summary --scripts-are-modules --cache-dir target/mypy "${typed[@]}"
lint 'apt-get install shellcheck' ${#shell[@]} shellcheck --external-sources "${shell[@]}"
exit $failed
