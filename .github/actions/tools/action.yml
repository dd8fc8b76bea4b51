name: Tools
description: Prepares the container rust:bookworm for .ci/tools.
runs:
  using: composite
  steps:
    - run: |
        apt-get update -qq
        apt-get install -qq -y --no-install-recommends python3-venv
        git config --global --add safe.directory "$PWD"
      shell: bash
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
