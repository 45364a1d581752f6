# Publishes a release from its tag. "Commits and releases" in CONTRIBUTING.md has the procedure and the settings.
# Every job can run again: the draft job keeps the first complete set of packages, and the later jobs publish only that set.
name: Release
on:
  push:
    tags: ['v[0-9]*']
permissions: {}
concurrency: release-${{ github.ref_name }}
defaults:
  run:
    shell: bash
jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: .github/scripts/check-tag "$GITHUB_REF_NAME"
      - if: vars.DEBEMAIL == ''
        run: |
          echo "::error::The repository variable DEBEMAIL is not set. Set it to the maintainers' address."
          exit 1

  test:
    needs: check
    permissions:
      contents: read
    uses: ./.github/workflows/test.yml
    with:
      level: long

  packages:
    needs: check
    permissions:
      contents: read
    uses: ./.github/workflows/packages.yml
    with:
      retention-days: 30 # GitHub can run a job again for 30 days.

  draft:
    needs: [test, packages]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment: release
    permissions:
      contents: write
    steps:
      - name: Check that the NuGet key is set
        env:
          HAS_KEY: ${{ secrets.NUGET_API_KEY != '' }}
        run: |
          [[ $HAS_KEY == true ]] || { echo '::error::The environment "release" has no secret NUGET_API_KEY. Add it.'; exit 1; }
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v5
        with:
          name: packages
          path: artifacts/packages
      - run: .github/scripts/draft-release "$GITHUB_REF_NAME"
        env:
          GH_TOKEN: ${{ github.token }}
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: artifacts/packages
          if-no-files-found: error
          compression-level: 0
          retention-days: 30
          overwrite: true

  image-and-chart:
    needs: draft
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v5
        with:
          name: release
          path: artifacts/packages
      # The runner includes skopeo and Helm, so no third-party action receives the token.
      - name: Push the image and the chart
        env:
          TOKEN: ${{ github.token }}
        run: |
          version=${GITHUB_REF_NAME#v} registry=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}
          skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          .github/scripts/push-image "$registry/barnabas"
          helm push "artifacts/packages/barnabas-$version.tgz" "oci://$registry/charts"

  # nuget.org never replaces or deletes a version, so it follows the registry, which can.
  nuget:
    needs: image-and-chart
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    environment: release
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - uses: actions/download-artifact@v5
        with:
          name: release
          path: artifacts/packages
      - run: .github/scripts/push-nuget
        env:
          NUGET_API_KEY: ${{ secrets.NUGET_API_KEY }}

  announce:
    needs: nuget
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    outputs:
      is-latest: ${{ steps.publish.outputs.is-latest }}
    steps:
      # A patch for an earlier version must replace neither the latest release nor its manual.
      - name: Publish the draft
        id: publish
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          published=$(gh release list --exclude-drafts --exclude-pre-releases --limit 1000 --json tagName --jq '.[].tagName')
          highest=$(printf '%s\n' "$published" "$GITHUB_REF_NAME" | sort -V | tail -1)
          is_latest=false
          [[ $highest != "$GITHUB_REF_NAME" ]] || is_latest=true
          gh release edit "$GITHUB_REF_NAME" --draft=false --latest=$is_latest
          echo "is-latest=$is_latest" >>"$GITHUB_OUTPUT"

  site:
    needs: announce
    if: needs.announce.outputs.is-latest == 'true'
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    permissions:
      pages: write
      id-token: write
    env:
      # A deployment fails if an earlier attempt has uploaded an artifact with the same name.
      ARTIFACT: github-pages-${{ github.run_attempt }}
    steps:
      - uses: actions/download-artifact@v5
        with:
          name: site
          path: site
      - uses: actions/upload-pages-artifact@v4
        with:
          name: ${{ env.ARTIFACT }}
          path: site
      - uses: actions/deploy-pages@v4
        id: deploy
        with:
          artifact_name: ${{ env.ARTIFACT }}
