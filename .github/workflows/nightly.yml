name: Nightly
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        level: [full, long]
    runs-on: ubuntu-latest
    timeout-minutes: 360
    # The clients are Debian's packages, and some tests create namespaces and mounts.
    container:
      image: debian:12
      options: --privileged --init
    env:
      KAFKA_HOME: /opt/kafka_2.13-4.3.1
      KAFKA44_HOME: /opt/kafka_2.13-4.4.0
    steps:
      - run: apt-get update && apt-get install -y curl default-jdk-headless gcc git libicu72 procps zip zlib1g-dev
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The upgrade tests build earlier releases.
      - run: git config --global --add safe.directory "$PWD"
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.401 # The lock files name the compiler packages of this SDK.
      - uses: actions/setup-node@v5
        with:
          node-version: 22
      - uses: mamba-org/setup-micromamba@v2 # Helm, Kubernetes, MySQL and SeaweedFS come from conda-forge.
      - name: Download Apache Kafka
        shell: bash
        run: |
          for version in 4.3.1 4.4.0; do
            curl -fsSL "https://archive.apache.org/dist/kafka/$version/kafka_2.13-$version.tgz" | tar -xz -C /opt
          done
      - run: .ci/run --${{ matrix.level }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: results-${{ matrix.level }}
          path: artifacts/test-results
  audit:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - run: dotnet restore -p:NuGetAudit=true -p:NuGetAuditMode=all
