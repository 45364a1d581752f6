#!/usr/bin/env bash
# Called by ./package: builds the container image from the archive of a platform, such as linux-x64.
# The file is an OCI image layout that also has the manifest.json of "docker save", so every container tool can load it.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/.."
# shellcheck source=packaging/repackage.sh
source packaging/repackage.sh
checkout=$PWD
image=artifacts/packages/barnabas-$version-$platform.image.tar

echo "package: building ${image##*/}" >&2
rm -f artifacts/packages/barnabas-*-"$platform".image.tar
unpack_archive "$platform" "$scratch/program/opt/barnabas"
cd "$scratch"
dockerfile=program/opt/barnabas/Dockerfile

# mmdebstrap only resolves, downloads and verifies the packages. Its root is discarded, because it has this host's name and DNS settings.
mkdir -p packages image/blobs/sha256
mode=chrootless
[[ $EUID != 0 ]] || mode=root
mmdebstrap --quiet --mode=$mode --variant=extract --architectures="$architecture" \
  --include="$(sed -n 's/^ARG PACKAGES="\(.*\)"/\1/p' $dockerfile)" \
  --extract-hook='sync-out /var/cache/apt/archives packages' bookworm /dev/null </dev/null >&2
fakeroot "$checkout/packaging/image/layers.sh"

digest() { sha256sum "$1" | cut -d ' ' -f 1; }

# Stores standard input in the image, and prints its descriptor.
add_blob() { # MEDIA_TYPE
  local hash
  cat >blob
  hash=$(digest blob)
  jq -n --arg type "application/vnd.oci.image.$1" --arg hash "$hash" --argjson size "$(wc -c <blob)" \
    '{mediaType: $type, digest: "sha256:\($hash)", $size}'
  mv blob "image/blobs/sha256/$hash"
}

layers=$(for layer in base program; do gzip -n <$layer.tar | add_blob layer.v1.tar+gzip; done)
config=$(jq -nR -f "$checkout/packaging/image/config.jq" $dockerfile |
  jq -c --arg architecture "$architecture" --arg version "$version" --arg description "$description" '{
    created: (env.SOURCE_DATE_EPOCH | tonumber | todate), os: "linux", $architecture,
    config: (.Labels = ({title: "Barnabas", $version, $description} | with_entries(.key |= "org.opencontainers.image.\(.)"))),
    rootfs: {type: "layers", diff_ids: ($ARGS.positional | map("sha256:\(.)"))}
  } | .history = [{created, created_by: ("Debian packages", "Barnabas")}]' --args "$(digest base.tar)" "$(digest program.tar)" |
  add_blob config.v1+json)

# containerd and Podman take the name from the first annotation. skopeo and umoci select the image by the second.
jq -cs --argjson config "$config" '{schemaVersion: 2, mediaType: "application/vnd.oci.image.manifest.v1+json", $config, layers: .}' \
  <<<"$layers" | add_blob manifest.v1+json | jq --arg version "$version" '{schemaVersion: 2, manifests: [.annotations = {
    "io.containerd.image.name": "docker.io/library/barnabas:\($version)", "org.opencontainers.image.ref.name": $version
  }]}' >image/index.json
jq -s --arg version "$version" 'map("blobs/" + (.digest | sub(":"; "/"))) | [{
    Config: .[0], RepoTags: ["barnabas:\($version)"], Layers: .[1:]
  }]' <<<"$config $layers" >image/manifest.json
echo '{"imageLayoutVersion":"1.0.0"}' >image/oci-layout

tar --create --format=ustar --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner --file image.tar \
  -C image blobs index.json manifest.json oci-layout
mv image.tar "$checkout/$image"
echo "$image"
