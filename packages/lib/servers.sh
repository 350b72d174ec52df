# shellcheck shell=bash
# shellcheck disable=SC2153  # NAME is set by a control file
# Chooses the source of the servers. A package's control.SOURCE replaces functions of its control file, which builds Debian's.

MIN_GLIBC=2.34

# True when this host can run the conda-forge servers.
is_portable_host() {
    local libc
    libc=$(getconf GNU_LIBC_VERSION 2>/dev/null) || return 1
    [[ $(uname -m) == x86_64 ]] && printf '%s\n' "$MIN_GLIBC" "${libc#glibc }" | sort -VC
}

portable_host_needed() {
    printf 'the conda-forge packages need x86_64 and glibc %s or later, and this host is %s with %s. See "Other processors" in docs/install.md' \
        "$MIN_GLIBC" "$(uname -m)" "$(getconf GNU_LIBC_VERSION 2>/dev/null || echo 'no glibc')"
}

require_portable_host() { is_portable_host || die "$NAME: $(portable_host_needed)"; }

# Print the source that this prefix already uses, if any.
existing_servers() {
    local name source flags
    for name in rabbitmq-server erlang mongodb collectd collectd-libs; do
        [[ $(installed_of "$name") ]] || continue
        source=$(installed_of "$name" servers)
        printf '%s' "${source:-debian}"
        return
    done
    # `remove --keep-data` leaves the broker's data without its package. Debian's brokers are older than 4.2.
    for flags in "$PREFIX"/var/lib/rabbitmq/mnesia/*-feature_flags; do
        if [[ -r $flags ]] && ! grep -qF rabbitmq_4.2.0 "$flags"; then printf debian; return; fi
    done
}

choose_sources() {
    choose_python
    SERVERS=${SERVERS_OPTION:-$(existing_servers)}
    [[ ! $SERVERS ]] || return 0
    SERVERS=conda-forge
    if ! is_portable_host && command -v apt-get >/dev/null; then SERVERS=debian; fi
    # Bundles of Canopsis 1.1 and earlier hold only Debian's servers.
    if [[ ${FROM_FOLDER:-} ]] && ! compgen -G "$FROM_FOLDER/*.$PORTABLE_KIND.sources" >/dev/null; then SERVERS=debian; fi
}

# Source "system": store a copy of the host's folder $1, so that an update of the host does not change a running server.
fetch_host_folder() {
    local archive
    archive=$(cache_folder)/$NAME-system.tar
    tar --sort=name --dereference --hard-dereference --exclude=./{man,var,etc} -cf "$archive" -C "$1" . || die "$NAME: cannot copy $1"
    keep_file "$archive"
}

unpack_host_folder() {
    match_files '*.tar'
    unpack_archive "${GIVEN[0]}" "$1"
}
