name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # tests upgrade from the previous release
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
          cache: false
      - name: Test the chart with Helm
        run: cd deploy/validate && go test . -helm helm
      - run: make release-base release VERSION="$GITHUB_REF_NAME" BASE_DIR="$RUNNER_TEMP/base"
      - name: Test every way to install, and that another user builds the same files
        run: |
          sudo git config --system --add safe.directory '*'
          sudo apt-get update -q
          sudo env "PATH=$PATH" make release-tools test-release
      - name: Test the image with libcrypto
        run: |
          skopeo copy oci-archive:dist/mqedge-libcrypto.oci.tar "docker-archive:$RUNNER_TEMP/libcrypto.tar:mqedge:libcrypto"
          docker load -i "$RUNNER_TEMP/libcrypto.tar"
          docker run --rm mqedge:libcrypto version | grep 'RSA signer: OpenSSL'
          .ci/container mqedge:libcrypto
      - uses: actions/upload-artifact@v7
        with:
          name: dist
          path: dist
          if-no-files-found: error

  publish:
    needs: [ci, build]
    runs-on: ubuntu-24.04 # has skopeo, helm and gh
    timeout-minutes: 15
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
      PRERELEASE: ${{ contains(github.ref_name, '-') }}
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: dist
          path: dist
      - name: Images
        run: |
          skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          push() { skopeo copy --all "oci-archive:dist/$1.oci.tar" "docker://ghcr.io/mqedge/mqedge:$2"; }
          push mqedge "${GITHUB_REF_NAME#v}"
          push mqedge-libcrypto "${GITHUB_REF_NAME#v}-libcrypto"
          if [ "$PRERELEASE" = false ]; then
            push mqedge latest
            push mqedge-libcrypto libcrypto
          fi
      - name: Chart
        run: |
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          # The chart in dist names a local image. The one in the registry names the image that was just pushed.
          tar -xzf "dist/mqedge-${GITHUB_REF_NAME#v}.tgz"
          sed -i 's|^  repository: .*|  repository: ghcr.io/mqedge/mqedge|' mqedge/values.yaml
          helm package mqedge
          helm push "mqedge-${GITHUB_REF_NAME#v}.tgz" oci://ghcr.io/mqedge/charts
      - name: Files
        run: |
          gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --prerelease="$PRERELEASE" \
            --notes "See the [changelog]($GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md)."
