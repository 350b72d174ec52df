#!/usr/bin/env bash
# Builds the image of a test host: a minimal Debian with systemd, Python and sshd, nothing of Canopsis.
#   molecule/images/build.sh [bookworm|trixie|el9]  as root; needs mmdebstrap and podman or docker
# el9 is a stand-in for RHEL 9: see el9.sh.
# CANOPSIS_TEST_ENGINE names podman or docker (what is installed). With an image of your own in CANOPSIS_TEST_IMAGE
# nothing need be built.
set -euo pipefail

readonly RELEASE=${1:-bookworm}
readonly PACKAGES=systemd,systemd-sysv,dbus,python3,python3-venv,sudo,ca-certificates,iproute2,procps,openssh-server
readonly IMAGE=localhost/canopsis-host:$RELEASE

cannot() {
    printf 'molecule/images/build.sh: %s\n' "$*" >&2
    exit 1
}

find_engine() {
    local name
    for name in ${CANOPSIS_TEST_ENGINE:-podman docker}; do
        if command -v "$name" >/dev/null; then
            printf '%s\n' "$name"
            return
        fi
    done
    cannot "neither podman nor docker is here. Install one: sudo apt-get install --no-install-recommends podman"
}

[[ $RELEASE == bookworm || $RELEASE == trixie || $RELEASE == el9 ]] || cannot "no such release: $RELEASE (bookworm, trixie or el9)"
engine=$(find_engine)
command -v mmdebstrap >/dev/null ||
    cannot "mmdebstrap is missing: sudo apt-get install --no-install-recommends mmdebstrap; or name an image in CANOPSIS_TEST_IMAGE"
((EUID == 0)) ||
    cannot "run it as root (sudo $0 $RELEASE), or name an image in CANOPSIS_TEST_IMAGE"

folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
chmod 755 "$folder"
# Each host makes SSH keys of its own when it starts first.
mkdir -p "$folder/overlay/etc/systemd/system/multi-user.target.wants"
cat >"$folder/overlay/etc/systemd/system/ssh-keys.service" <<'UNIT'
[Unit]
Before=ssh.service
[Service]
Type=oneshot
ExecStart=/usr/bin/ssh-keygen -A
UNIT
ln -s ../ssh-keys.service "$folder/overlay/etc/systemd/system/multi-user.target.wants/"
arguments=("$RELEASE" "$folder/image.tar")
if [[ $RELEASE == el9 ]]; then
    # Debian moves a release to its archive some time after its support ends.
    mirror=http://deb.debian.org/debian
    /usr/lib/apt/apt-helper download-file "$mirror/dists/bullseye/InRelease" "$folder/InRelease" &>/dev/null ||
        mirror=http://archive.debian.org/debian
    arguments=(--customize-hook="$(dirname "$(readlink -f "$0")")/el9.sh" --skip=cleanup/apt bullseye "$folder/image.tar" "$mirror")
fi
mmdebstrap --quiet --variant=minbase --include="$PACKAGES" \
    --customize-hook="rm -f \"\$1\"/etc/ssh/ssh_host_*" --customize-hook="copy-in $folder/overlay/etc /" \
    "${arguments[@]}"
"$engine" import --change 'CMD ["/lib/systemd/systemd"]' --change 'STOPSIGNAL SIGRTMIN+3' "$folder/image.tar" "$IMAGE" >/dev/null
printf '%s\n' "$IMAGE"
