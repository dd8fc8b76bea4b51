# For a tag such as v0.7.0: a draft release with a package, an archive and an image for each processor, the playground, and checksums.
# publish.yml goes on when the draft is published. Checked with actionlint, but not yet run on GitHub.
name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
defaults:
  run:
    shell: bash

jobs:
  build:
    strategy:
      matrix:
        include:
          - { arch: amd64, runner: ubuntu-24.04 }
          - { arch: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    env:
      ARCH: ${{ matrix.arch }}
    steps:
      - uses: actions/checkout@v4
      - run: echo "VERSION=${GITHUB_REF_NAME#v}" >>"$GITHUB_ENV"
      - name: Build on the oldest supported Debian
        run: |
          docker run --rm --volume "$PWD:/source" --workdir /source rust:1.95-bookworm sh -c 'cargo install --locked cargo-deb && make package'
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
      - name: Build the image, and start its program
        run: |
          deploy/image.sh "$RUNNER_TEMP/usr/bin/roundtable" roundtable
          docker run --rm --network none --volume "$PWD/deploy:/deploy:ro" --entrypoint /deploy/smoke-test.sh roundtable roundtable "$VERSION"
          docker save roundtable | gzip >"release/roundtable-$VERSION-image-$ARCH.tar.gz"
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.arch }}
          path: release

  playground:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    container:
      image: rust:1.95-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v4
      - run: apt-get update -qq && apt-get install -qq -y --no-install-recommends chromium-driver libnss3-tools
      - run: rustup target add wasm32-unknown-unknown && make playground-test
      - uses: actions/upload-artifact@v4
        with:
          name: playground
          path: target/playground.html

  draft:
    needs: [build, playground]
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          path: release
          merge-multiple: true
      - working-directory: release
        run: |
          cp ../deploy/team/compose.yaml ../deploy/team/example.env .
          sha256sum -- * >../SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --notes 'CHANGELOG.md lists the changes.' ./* ../SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
