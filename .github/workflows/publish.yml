# When a draft of release.yml is published: its images go to the repository's registry, and its site to GitHub Pages.
# Nothing is built again. Checked with actionlint, but not yet run on GitHub.
name: Publish
on:
  release:
    types: [released]
permissions:
  contents: read
defaults:
  run:
    shell: bash
env:
  GH_TOKEN: ${{ github.token }}
  GH_REPO: ${{ github.repository }}
  # The ref of a release event is sometimes empty.
  TAG: ${{ github.event.release.tag_name }}

jobs:
  image:
    runs-on: ubuntu-latest
    permissions:
      contents: read
      packages: write
    steps:
      - run: gh release download "$TAG" && sha256sum --check SHA256SUMS
      - run: |
          version=${TAG#v}
          # release.yml has written the same name into compose.yaml.
          image=ghcr.io/${GITHUB_REPOSITORY,,}:$version
          grep --fixed-strings "$image}" compose.yaml
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          for arch in amd64 arm64; do
            docker load --input "roundtable-$version-image-$arch.tar.gz"
            docker tag roundtable "$image-$arch"
            docker push "$image-$arch"
          done
          docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"

  site:
    runs-on: ubuntu-latest
    permissions:
      contents: read
      id-token: write
      pages: write
    environment:
      name: github-pages
      url: ${{ steps.pages.outputs.page_url }}
    steps:
      - run: gh release download "$TAG" --pattern 'roundtable-*-site.tar.gz' --output - | tar --extract --gzip
      - uses: actions/upload-pages-artifact@v5
        with:
          path: site
      - id: pages
        uses: actions/deploy-pages@v5
