#!/usr/bin/env bash
# Called by ./package: builds the Debian package from the archive of a platform, such as linux-x64.
# The second argument is this host's platform, whose program prints the completions and the help for the manual page.
set -euo pipefail
cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/.."
# shellcheck source=packaging/repackage.sh
source packaging/repackage.sh
# Debian sorts a prerelease before its release only if a tilde separates the suffix.
debian_version=$(tr - '~' <<<"$version")
package=artifacts/packages/barnabas_${debian_version}_$architecture.deb
maintainer="${DEBFULLNAME:-The Barnabas authors} <${DEBEMAIL:-maintainers@barnabas.invalid}>"
archive=$scratch/$platform program=$scratch/$2/barnabas root=$scratch/package

echo "package: building ${package##*/}" >&2
rm -f artifacts/packages/barnabas_*_"$architecture".deb
unpack_archive "$platform" "$archive"
[[ -x $program ]] || unpack_archive "$2" "${program%/*}"

# Writes standard input to a file of the package.
add() { install -D -m 644 /dev/stdin "$root/$1"; }

install -D "$archive/barnabas" "$root/usr/bin/barnabas"
sed -e 's|^log.dirs=|&/var/lib/barnabas/|' -e 's| With the systemd unit.*||' "$archive/server.properties" |
  add etc/barnabas/server.properties
sed -e 's|/opt/barnabas/|/usr/bin/|' -e 's|^DynamicUser=yes|User=barnabas|' -e '/^Description=/a Documentation=man:barnabas(1)' \
  "$archive/barnabas.service" | add lib/systemd/system/barnabas.service

"$program" completion bash | add usr/share/bash-completion/completions/barnabas
"$program" completion fish | add usr/share/fish/vendor_completions.d/barnabas.fish
# zsh runs this file as the function at the first Tab, so the file must also call the function that it defines.
{ echo '#compdef barnabas' && "$program" completion zsh && echo '_barnabas "$@"'; } | add usr/share/zsh/vendor-completions/_barnabas
packaging/debian/manual.sh "$program" "$version" | gzip -n -9 | add usr/share/man/man1/barnabas.1.gz

documents=usr/share/doc/barnabas
add $documents/copyright <packaging/debian/copyright
install -m 644 "$archive"/{NOTICE,THIRD-PARTY-NOTICES.txt} "$root/$documents"
cp -r "$archive/docs" "$root/$documents"
find "$root/$documents/docs" -name '*.md' -exec sed -i 's|](../../CHANGELOG.md[^)]*)|](../../NEWS.gz)|g' {} +
gzip -n -9 <CHANGELOG.md | add $documents/NEWS.gz
gzip -n -9 <<TEXT | add $documents/changelog.gz
barnabas ($debian_version) stable; urgency=medium

  * Release $version. NEWS.gz lists what you must know to upgrade.

 -- $maintainer  $(date -uRd "@$SOURCE_DATE_EPOCH")
TEXT
add usr/share/lintian/overrides/barnabas <packaging/debian/lintian-overrides

add DEBIAN/control <<TEXT
Package: barnabas
Version: $debian_version
Architecture: $architecture
Maintainer: $maintainer
Installed-Size: $(du -sk --apparent-size "$root" | cut -f 1)
Depends: libc6 (>= 2.34), libssl3 | libssl3t64, passwd
Recommends: ca-certificates, libzstd1, tzdata
Suggests: libgssapi-krb5-2
Section: net
Priority: optional
Description: $description
 Barnabas is one program with a broker, a KRaft controller, a schema registry,
 a web console and command-line tools. It needs neither Java nor .NET.
 .
 The package does not start the service, and an upgrade does not restart it.
TEXT
# On Ubuntu, needrestart would restart the service after an upgrade of this package or of a library.
add etc/needrestart/conf.d/barnabas.conf <<'TEXT'
$nrconf{override_rc}{qr(^barnabas\.service$)} = 0;
TEXT
find "$root/etc" -type f -printf '/etc/%P\n' | sort | add DEBIAN/conffiles
(cd "$root" && find lib usr -type f -exec md5sum {} + | sort -k 2) | add DEBIAN/md5sums
install packaging/debian/{postinst,prerm,postrm} "$root/DEBIAN"

dpkg-deb --root-owner-group -Zgzip --build "$root" "$scratch/package.deb" >/dev/null
mv "$scratch/package.deb" "$package"
echo "$package"
