# shellcheck shell=bash
# Source "conda": packages from conda-forge, which builds servers that no Debian release includes.

RATTLER='py-rattler==0.28.0 --hash=sha256:4f4ab1d34d5394e7ce130a86e59009c95ace4f5757d9c3af04de1351bcea47eb'

# Download package $1 (NAME-VERSION-BUILD), verify its SHA-256 $2, and store its files $3... as the archive $1.tar.gz.
fetch_conda() {
    local package=$1 sum=$2 list archive address part folder
    shift 2
    list=$(cache_folder)/$package.conda
    if sources_complete "$list"; then cat -- "$list" >>"$SOURCES"; return; fi
    ready_conda
    part=$(work_folder)/$package.conda folder=$(work_folder)/$package
    # Do not download with py-rattler: about one time in six, it crashed after the download.
    address=$(read_conda address "$package")
    download "$address" "$part"
    [[ $(digest "$part") == "$sum" ]] || die "$NAME: $package from conda-forge does not have the SHA-256 $sum; check the mirror, and run the command again"
    read_conda unpack "$part" "$folder"
    archive=$(cache_folder)/$package.tar.gz
    # Make the archive reproducible.
    tar --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner --create --directory="$folder" "$@" | gzip -1n >"$archive.new"
    mv -- "$archive.new" "$archive"
    rm -rf -- "$folder" "$part"
    keep_file "$archive"
    tail -n 1 "$SOURCES" >"$list.new"
    mv -- "$list.new" "$list"
}

read_conda() { clean_pip "$TOOLS" "$HERE/packages/lib/conda.py" "$@" || die "$NAME: cannot $1 ${2##*/}"; }

# Install py-rattler, which reads the conda channel, into the same environment as pip.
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
