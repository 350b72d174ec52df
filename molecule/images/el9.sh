#!/usr/bin/env bash
# Turns the Debian 11 root in folder $1 into a stand-in for RHEL 9. Debian 11 provides Python 3.9, systemd and the shell tools.
# This adds glibc 2.34, OpenSSL 3 and /etc/pki, and removes apt and dpkg. The result has no dnf, SELinux or firewalld.
# shellcheck disable=SC2034  # read by packages/lib
set -euo pipefail

readonly ROOT=${1:?name the root folder}
HERE=$(readlink -f -- "$(dirname -- "$0")/../..")
NAME=el9 PREFIX=$(mktemp -d)
for part in common files conda; do
    # shellcheck source=/dev/null
    . "$HERE/packages/lib/$part.sh"
done
scratch "$PREFIX"
open_work
download_micromamba
installer=$DOWNLOADED
download_conda noarch/sysroot_linux-64-2.34-h087de78_3.conda 08c50c314b331730eeb8f87c39a45e5426a5463e078392ab283e2552d753443e
run_micromamba "$installer" package extract "$DOWNLOADED" "$PREFIX/glibc"
download_conda linux-64/openssl-3.6.5-h781a0a9_0.conda 9c1533f1cf784f0e250919c0c9762d0b0e6bc727a79290ffb7cea1ceca1d038c
run_micromamba "$installer" package extract "$DOWNLOADED" "$PREFIX/openssl"

cd "$ROOT"
sed -n 's#^/\(lib.*\.so.*\)#\1#p' var/lib/dpkg/info/libc6:amd64.list | xargs rm -f
cp -L "$PREFIX"/glibc/x86_64-conda-linux-gnu/sysroot/lib64/*.so.* "$PREFIX"/openssl/lib/lib{ssl,crypto}.so.3 lib64/
ldconfig -r .

mkdir -p etc/pki/tls/certs
mv etc/ssl/certs/ca-certificates.crt etc/pki/tls/certs/ca-bundle.crt
ln -s /etc/pki/tls/certs/ca-bundle.crt usr/lib/ssl/cert.pem
rm -rf etc/ssl/certs etc/debian_version usr/bin/{apt,dpkg}* usr/lib/apt var/{lib,cache}/apt var/lib/dpkg
ln -sf bash bin/sh
printf '%s\n' 'NAME="Stand-in for RHEL"' 'ID="el"' 'ID_LIKE="rhel"' 'VERSION_ID="9"' >usr/lib/os-release
