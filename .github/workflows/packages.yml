# Builds and tries the packages, and builds the manual's site. The nightly and release workflows call it. It publishes nothing.
name: Packages
on:
  workflow_call:
    inputs:
      retention-days:
        description: How long the artifacts "packages" and "site" are kept
        type: number
        required: true
permissions:
  contents: read
defaults:
  run:
    shell: bash
env:
  HELM_VERSION: v4.2.0
jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    # A newer distribution would raise the glibc version that the native programs need.
    container: debian:12
    steps:
      - run: apt-get update && apt-get install -y curl fakeroot gcc gcc-aarch64-linux-gnu git jq libicu72 mmdebstrap zlib1g-dev
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.100 # The lock files name the compiler packages of this SDK.
      - uses: azure/setup-helm@v4
        with:
          version: ${{ env.HELM_VERSION }}
      - name: Build every package
        env:
          BARNABAS_LOCKED_RESTORE: 'true'
          DEBEMAIL: ${{ vars.DEBEMAIL }}
        run: |
          ./package 2>&1 | tee "$RUNNER_TEMP/package.log"
          if grep '^package: skip' "$RUNNER_TEMP/package.log"; then
            echo '::error::./package has skipped a package. Install what it needs in this job.'
            exit 1
          fi
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: artifacts/packages
          if-no-files-found: error
          compression-level: 0
          retention-days: ${{ inputs.retention-days }}
          overwrite: true

  site:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - run: docs/build
      - uses: actions/upload-artifact@v4
        with:
          name: site
          path: artifacts/site
          if-no-files-found: error
          retention-days: ${{ inputs.retention-days }}
          overwrite: true

  try-linux:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        include:
          - { platform: linux-x64, runner: ubuntu-24.04 }
          - { platform: linux-arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v5
        with:
          name: packages
          path: artifacts/packages
      - name: Try the Debian package
        run: |
          sudo apt-get update
          sudo apt-get install -y ./artifacts/packages/barnabas_*_"$(dpkg --print-architecture)".deb
          barnabas version
      - name: Try the archive and the image with Docker
        run: .github/scripts/try-image ${{ matrix.platform }}
      - uses: azure/setup-helm@v4
        with:
          version: ${{ env.HELM_VERSION }}
      - uses: helm/kind-action@v1.14.0 # This version creates a cluster with Kubernetes 1.35.
        with:
          cluster_name: kind
          wait: 180s
      - name: Try the chart with kind
        run: .github/scripts/try-chart ${{ matrix.platform }}

  try-archive:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        include:
          - { platform: osx-arm64, runner: macos-latest }
          - { platform: win-x64, runner: windows-latest }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    steps:
      - uses: actions/download-artifact@v5
        with:
          name: packages
      - run: |
          tar -xzf barnabas-*-${{ matrix.platform }}.tar.gz --strip-components=1
          ./barnabas version
