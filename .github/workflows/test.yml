# Runs one level of the tests. The nightly and release workflows call it.
name: Test
on:
  workflow_call:
    inputs:
      level:
        description: full or long
        type: string
        required: true
permissions:
  contents: read
jobs:
  test:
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
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.100 # The lock files name the compiler packages of this SDK.
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2 # Helm, Kubernetes, MySQL and SeaweedFS come from conda-forge.
      - name: Download Apache Kafka
        shell: bash
        run: |
          for version in 4.3.1 4.4.0; do
            curl -fsSL "https://archive.apache.org/dist/kafka/$version/kafka_2.13-$version.tgz" | tar -xz -C /opt
          done
      - run: .ci/run "--$LEVEL"
        env:
          LEVEL: ${{ inputs.level }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: results-${{ inputs.level }}
          path: artifacts/test-results
          overwrite: true
