# shellcheck shell=bash
# Source "conda": files of packages of conda-forge, which builds servers that no Debian release has.

RATTLER='py-rattler==0.28.0 --hash=sha256:4f4ab1d34d5394e7ce130a86e59009c95ace4f5757d9c3af04de1351bcea47eb'

# Of package $1 (NAME-VERSION-BUILD) with SHA-256 $2 the files $3..., as the archive $1.tar.gz.
fetch_conda() {
    local package=$1 sum=$2 list archive address part folder
    shift 2
    list=$(cache_folder)/$package.conda
    if sources_complete "$list"; then cat -- "$list" >>"$SOURCES"; return; fi
    ready_conda
    part=$(work_folder)/$package.conda folder=$(work_folder)/$package
    # Not by the library itself: one time in six it ended with a crash after it had fetched.
    address=$(read_conda address "$package")
    download "$address" "$part"
    [[ $(digest "$part") == "$sum" ]] || die "$NAME: $package from conda-forge does not have the SHA-256 $sum"
    read_conda unpack "$part" "$folder"
    archive=$(cache_folder)/$package.tar.gz
    # The same bytes wherever it is made.
    tar --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner --create --directory="$folder" "$@" | gzip -1n >"$archive.new"
    mv -- "$archive.new" "$archive"
    rm -rf -- "$folder" "$part"
    keep_file "$archive"
    tail -n 1 "$SOURCES" >"$list.new"
    mv -- "$list.new" "$list"
}

read_conda() { clean_pip "$TOOLS" "$HERE/packages/lib/conda.py" "$@" || die "$NAME: cannot $1 ${2##*/}"; }

# What reads the channel, beside pip.
ready_conda() {
    ready_tools
    lock_folder "$(cache_folder)/tools" quiet
    "$TOOLS" -c 'import rattler' 2>/dev/null || install_rattler
    unlock_folder
}

install_rattler() {
    printf '%s\n' "$RATTLER" >"$(work_folder)/rattler"
    clean_pip "$TOOLS" -m pip install -q --no-deps --only-binary :all: --require-hashes -r "$(work_folder)/rattler" \
        >"$(work_folder)/rattler.log" 2>&1 || die "$(pip_failure "$(work_folder)/rattler.log")"
}

# Unpack every fetched package into $1.
unpack_conda() {
    local archive
    match_files '*.tar.gz'
    mkdir -p -- "$1"
    for archive in "${GIVEN[@]}"; do
        tar --no-same-owner -xf "$archive" -C "$1" || die "$NAME: cannot unpack ${archive##*/}"
    done
}
