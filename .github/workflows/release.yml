# For a tag such as v0.10.0: a draft release with a package, an archive and an image for each processor, the site, the playground, and checksums.
# Started by hand, it builds and tests the same files, and makes no draft.
# publish.yml goes on when the draft is published. Checked with actionlint, but not yet run on GitHub.
name: Release
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions:
  contents: read
defaults:
  run:
    shell: bash

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  version:
    runs-on: ubuntu-latest
    outputs:
      number: ${{ steps.version.outputs.number }}
    steps:
      - uses: actions/checkout@v7
      - id: version
        name: Read the version, with which a tag must agree
        run: |
          number=$(python3 -c 'import tomllib; print(tomllib.load(open("Cargo.toml", "rb"))["package"]["version"])')
          [ "$GITHUB_REF_TYPE" != tag ] || [ "$GITHUB_REF_NAME" = "v$number" ]
          echo "number=$number" >>"$GITHUB_OUTPUT"

  build:
    needs: version
    strategy:
      matrix:
        include:
          - { arch: amd64, runner: ubuntu-24.04 }
          - { arch: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    env:
      ARCH: ${{ matrix.arch }}
      VERSION: ${{ needs.version.outputs.number }}
    steps:
      - uses: actions/checkout@v7
      - name: Build on the oldest supported Debian
        run: |
          docker run --rm --volume "$PWD:/source" --workdir /source rust:1.100-bookworm sh -c 'cargo install --locked cargo-deb@3.8.0 && make package'
          mkdir release
          cp target/package/roundtable[-_]* release/
      - name: Start the package's program
        run: |
          docker run --rm --volume "$PWD:/source:ro" --workdir /source debian:bookworm \
            sh -c "apt-get update && apt-get install --yes ./release/*.deb && deploy/smoke-test.sh roundtable $VERSION"
      - name: Start the archive's program
        run: |
          tar --extract --file "release/roundtable-$VERSION-linux-$ARCH.tar.gz" --directory "$RUNNER_TEMP"
          deploy/smoke-test.sh "$RUNNER_TEMP/usr/bin/roundtable" "$VERSION"
          test -f "$RUNNER_TEMP/usr/share/doc/roundtable/docs/operate/install.md"
      - name: Build the image, and start its program
        run: |
          deploy/image.sh "$RUNNER_TEMP/usr/bin/roundtable" roundtable
          docker run --rm --network none --volume "$PWD/deploy:/deploy:ro" --entrypoint /deploy/smoke-test.sh roundtable roundtable "$VERSION"
          docker save roundtable | gzip >"release/roundtable-$VERSION-image-$ARCH.tar.gz"
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.arch }}
          path: release

  site:
    needs: version
    runs-on: ubuntu-latest
    timeout-minutes: 30
    container:
      image: rust:1.100-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v7
      - uses: ./.github/actions/tools
      - run: |
          source .ci/tools
          make playground-test site
          mkdir release
          cp target/playground.html release/
          tar --create --gzip --file "release/roundtable-$VERSION-site.tar.gz" --directory target site
        env:
          VERSION: ${{ needs.version.outputs.number }}
      - uses: actions/upload-artifact@v7
        with:
          name: site
          path: release

  draft:
    if: github.event_name == 'push'
    needs: [ci, build, site]
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          path: release
          merge-multiple: true
      - working-directory: release
        run: |
          # publish.yml pushes this image.
          image=ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}
          sed "s|ROUNDTABLE_IMAGE:-roundtable}|ROUNDTABLE_IMAGE:-$image}|" ../deploy/team/compose.yaml >compose.yaml
          grep --fixed-strings "$image}" compose.yaml
          cp ../deploy/team/example.env .
          sha256sum -- * >../SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --notes 'CHANGELOG.md lists the changes.' ./* ../SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
