#!/usr/bin/env bash
# Called by image.sh under fakeroot. In the current directory, turns packages/*.deb and program/opt/barnabas into base.tar and program.tar.
set -euo pipefail

mkdir -p base/usr/{bin,sbin,lib,lib64} base/var/lib/dpkg
ln -s usr/{bin,sbin,lib,lib64} base
for package in packages/*.deb; do
  dpkg-deb --fsys-tarfile "$package" | tar -x --keep-directory-symlink -C base
  # Vulnerability scanners and dpkg-query read this list.
  { dpkg-deb --field "$package" && printf 'Status: install ok installed\n\n'; } >>base/var/lib/dpkg/status
done

# The packages' installation scripts do not run, so that one host can build for every architecture. These are their necessary effects.
cat base/usr/share/ca-certificates/mozilla/* >base/etc/ssl/certs/ca-certificates.crt
cp base/usr/share/libc-bin/nsswitch.conf base/etc
ln -s mawk base/usr/bin/awk
ln -s nc.traditional base/usr/bin/nc
echo 'root:x:0:0::/root:/bin/bash' >base/etc/passwd
echo 'root:x:0:' >base/etc/group

rm -rf base/usr/share/{info,lintian,locale,man}
find base/usr/share/doc -mindepth 2 -maxdepth 2 ! -name copyright -exec rm -r {} +

mkdir program/etc
cp base/etc/{passwd,group} program/etc
program/opt/barnabas/container/layout "$PWD/program"

# With a constant time, releases share the base layer until Debian updates a package.
for layer in base program; do
  tar --create --format=gnu --sort=name --mtime='2000-01-01 UTC' --numeric-owner --file $layer.tar -C $layer .
done
