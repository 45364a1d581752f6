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
    uses: ./.github/workflows/test.yml
    with:
      level: ${{ matrix.level }}
  packages:
    uses: ./.github/workflows/packages.yml
    with:
      retention-days: 2
  audit:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - run: dotnet restore -p:NuGetAudit=true -p:NuGetAuditMode=all
