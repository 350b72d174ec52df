# shellcheck shell=bash
# shellcheck disable=SC2153  # set by the other parts
# Source "distribution": packages from the host's apt sources, downloaded and unpacked but never installed.
# The lists and the cache are private, so root is not needed. The status file is empty, so the downloads depend only on the
# OS release, and a bundle works on every host with that release.

apt_folder() { printf '%s/apt' "$(cache_folder)"; }

# Every supported host has these packages, so their libraries need not be bundled.
HOST_BASE=(dpkg apt bash coreutils ca-certificates python3-venv)

apt_do() {
    local command=$1 folder
    shift
    folder=$(apt_folder)
    "$command" -q -o Dir::State::Lists="$folder/lists" -o Dir::Cache="$folder/cache" -o Dir::State::status="$folder/status" \
        -o Dir::Cache::pkgcache=pkgcache.bin -o Dir::Cache::srcpkgcache=srcpkgcache.bin -o Dir::Cache::archives=archives/ \
        -o Debug::NoLocking=1 -o APT::Sandbox::User= -o APT::Update::Post-Invoke= "$@"
}

# Update the package lists at most once per run (and once an hour for parallel runs that share the cache).
apt_lists() {
    local folder
    folder=$(apt_folder)
    mkdir -p -- "$folder/lists/partial" "$folder/cache/archives/partial"
    : >>"$folder/status"
    if [[ -r $folder/base && -z $(find "$folder/base" -mmin +60) && ${APT_FRESH:-} != wanted ]]; then return 0; fi
    apt_do apt-get update >"$folder/log" 2>&1 || die "$(apt_failure "$folder/log")"
    # apt exits with 0 even if it reached no source.
    if grep -q '^Err:' "$folder/log" && ! apt_knows "${HOST_BASE[@]}"; then die "$(apt_failure "$folder/log")"; fi
    apt_closure "${HOST_BASE[@]}" >"$folder/base.new"
    mv -- "$folder/base.new" "$folder/base"
    APT_FRESH=had
}

# Hide URLs in the output, because they may contain credentials.
apt_failure() {
    printf 'apt cannot read this host'\''s package sources (/etc/apt/sources.list.d). %s:\n%s' "$NETWORK_HINT" \
        "$(grep -E '^(E|W|Err|  )' "$1" | sed -E 's#[a-z+]+://[^ ]+#<source>#g' | tail -n 5)"
}

apt_knows() { apt_do apt-get -s --no-install-recommends install "$@" >/dev/null 2>&1; }

# Print the packages $@ and all their dependencies, assuming that nothing is installed.
apt_closure() {
    local plan
    # Listing the downloads takes half as long as simulating the installation. The private archive cache is always empty.
    plan=$(apt_do apt-get --yes --print-uris --no-install-recommends install "$@" 2>&1) ||
        die "${NAME:-apt}: this host's apt sources do not offer: $* $(printf '%s' "$plan" | grep '^E:' | head -n 2)"
    printf '%s\n' "$plan" | sed -n "s/^'.*' \([^ _]*\)_.*/\1/p" | sort -u
}

# Download those of the named packages and their dependencies that match the patterns after "--". Without patterns, download
# only the named packages.
fetch_distribution() {
    local folder wanted=() keep=() names
    while (($#)) && [[ $1 != -- ]]; do wanted+=("$1"); shift; done
    keep=("${@:2}")
    command -v apt-get >/dev/null || die "$NAME: this build comes from Debian's package sources, and this host has no apt-get"
    lock_folder "$(apt_folder)" quiet
    apt_lists
    names=${wanted[*]}
    if ((${#keep[@]})); then names=$(apt_select "$names" "${keep[*]}"); fi
    folder=$(work_folder)/debs.$NAME
    mkdir -p -- "$folder"
    # Reuse the cached files. apt verifies them against its lists and does not download them again.
    find "$(cache_folder)" -maxdepth 1 -name '*.deb' -exec cp -t "$folder" {} +
    # shellcheck disable=SC2086
    (cd -- "$folder" && apt_do apt-get download $names) >"$(apt_folder)/log" 2>&1 || {
        apt_closure "${wanted[@]}" >/dev/null # This has the better message if the sources lack a package.
        die "$(apt_failure "$(apt_folder)/log")"
    }
    # shellcheck disable=SC2086
    take_debs "$folder" $names
    unlock_folder
}

# Print those of the packages $1 and their dependencies that match a pattern in $2 and are not in the base system.
apt_select() {
    local closure name patterns
    # shellcheck disable=SC2086
    closure=$(apt_closure $1)
    read -ra patterns <<<"$2"
    comm -23 <(printf '%s\n' "$closure") "$(apt_folder)/base" | while read -r name; do
        if matches_one "$name" "${patterns[@]}"; then printf '%s\n' "$name"; fi
    done
}

matches_one() {
    local name=$1 pattern
    shift
    for pattern in "$@"; do
        # shellcheck disable=SC2053
        [[ $name == $pattern && $name != *-perl ]] && return 0
    done
    return 1
}

take_debs() {
    local folder=$1 name deb target
    shift
    for name in "$@"; do
        deb=$(find "$folder" -name "${name}_*.deb" -printf '%C@ %p\n' | sort -rn | sed -n '1s/^[^ ]* //p')
        dpkg-deb --info "$deb" >/dev/null 2>&1 || die "$NAME: ${deb##*/} was damaged in the download; run the command again"
        target=$(cache_folder)/${deb##*/}
        mv -- "$deb" "$target"
        keep_file "$target"
    done
}

# Fetch the file $1 of a Debian mirror, with the SHA-256 $2, without apt. Mirrors delete a file once it is superseded, but
# Debian's snapshot archive keeps it under its SHA-1, $3.
fetch_pinned_deb() {
    require_portable_host
    download_pinned "$2" "${CANOPSIS_DEBIAN_MIRROR:-http://deb.debian.org}/$1" "https://snapshot.debian.org/file/$3"
    keep_file "$DOWNLOADED"
}

# Print the version of the fetched Debian package that matches $1. The epoch is dropped because the version is used as a folder name.
deb_version() {
    local file
    while read -r _ _ file; do
        # shellcheck disable=SC2053
        [[ ${file%%_*} == $1 ]] || continue
        file=${file#*_}
        file=${file%_*}
        printf '%s' "${file#*%3a}"
        return
    done <"$SOURCES"
    die "$NAME: apt offers no $1; check the apt sources of this host"
}

# True when the broker has data from before RabbitMQ 3.13, which RabbitMQ 4 cannot read, and the loaded package would have
# major version $1 or later. A broker with data changes its source only in `update`, and never to Debian's older releases.
broker_stays() {
    local before source
    [[ -d $PREFIX/var/lib/rabbitmq/mnesia ]] || return 1
    before=$(installed_of rabbitmq-server)
    source=$(installed_of "$NAME" servers)
    if [[ ${source:-debian} != "$SERVERS" && ($VERB != update || $SERVERS == debian) ]]; then return 0; fi
    [[ $before == 3.* && $before != 3.13.* ]] || return 1
    fetch_package
    VERSION=$(recorded "$(sources_file "$CONTROL")" version)
    ((${VERSION%%.*} >= $1))
}

# Unpack every fetched Debian package into $1.
unpack_debs() {
    local deb
    match_files '*.deb'
    mkdir -p -- "$1"
    for deb in "${GIVEN[@]}"; do
        if [[ $KIND == "$PORTABLE_KIND" ]]; then
            unpack_archive "$deb" "$1"
        else
            dpkg-deb -x "$deb" "$1" || die "$NAME: cannot unpack ${deb##*/}"
        fi
    done
}

# Move the shared libraries of the unpacked tree $1 directly into folder $2.
lay_libraries() {
    local folder
    mkdir -p -- "$2"
    for folder in "$1"/usr/lib/*-linux-gnu* "$1"/lib/*-linux-gnu*; do
        [[ -d $folder ]] || continue
        find "$folder" -maxdepth 1 -name '*.so*' -exec mv -t "$2" {} +
    done
}
