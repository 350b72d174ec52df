# shellcheck shell=bash
# shellcheck disable=SC2034,SC2153  # shared with the other parts
# Source files of the packages. They are fetched once and cached in var/cache/packages with their SHA-256, or supplied with --from.
#
# <name>.<kind>.sources lists the source files of a package, for one OS release or for every Linux (PORTABLE_KIND):
#   version 5.12.0-14
#   recipe <sha256 of everything that decides what to fetch and how to build>
#   file <sha256> <name>

declare -A GIVEN_FILES=()
PORTABLE_KIND=linux-$HOSTTYPE

cache_folder() { printf '%s/var/cache/packages' "$PREFIX"; }

# This run's scratch folder, inside the cache. open_work removes the folders of killed runs.
work_folder() { printf '%s/work.%s' "$(cache_folder)" "$$"; }
open_work() {
    local folder
    for folder in "$(cache_folder)"/work.*; do
        if [[ -d $folder && ! -d /proc/${folder##*.} ]]; then rm -rf -- "$folder"; fi
    done
    scratch "$(work_folder)"
}

# Print the folder with the source files: that of --from if given, otherwise the cache.
files_folder() { printf '%s' "${FROM_FOLDER:-$(cache_folder)}"; }

sources_file() { printf '%s/%s.%s.sources' "$(files_folder)" "$1" "${KIND:-$HOST_KIND}"; }

# Print the value of key $2 in the record file $1.
recorded() {
    local key rest
    [[ -r $1 ]] || return 0
    while read -r key rest; do
        [[ $key == "$2" ]] && { printf '%s' "$rest"; return 0; }
    done <"$1"
    return 0
}

# Open --from: an archive made by `bundle`, or its unpacked folder.
open_from() {
    local from=$1
    [[ -e $from ]] || die "--from $from: no such file or folder; make one with ./build-install.sh bundle"
    if [[ -d $from ]]; then
        FROM_FOLDER=$(cd -- "$from" && pwd)
    else
        FROM_FOLDER=$(work_folder)/from
        mkdir -p -- "$FROM_FOLDER"
        tar --no-same-owner -xf "$from" -C "$FROM_FOLDER" || die "--from $from: not a complete archive from ./build-install.sh bundle"
    fi
    compgen -G "$FROM_FOLDER/*.sources" >/dev/null ||
        die "--from $from holds no packages; make it with ./build-install.sh bundle"
    compgen -G "$FROM_FOLDER/*.$HOST_KIND.sources" >/dev/null || compgen -G "$FROM_FOLDER/*.$PORTABLE_KIND.sources" >/dev/null ||
        die "--from $from is for $(kinds_in "$FROM_FOLDER"), this host is $HOST_KIND; run bundle on such a host"
}

kinds_in() {
    local path
    for path in "$1"/*.sources; do basename -- "$path" .sources; done | cut -d. -f2- | sort -u | paste -sd' '
}

# Record files in the cache folder as sources of the package. Called by a control file's fetch.
keep_file() {
    local path
    for path in "$@"; do
        printf 'file %s %s\n' "$(digest "$path")" "${path#"$(cache_folder)"/}" >>"$SOURCES"
    done
}

# True when the cache has every file of the package with the right checksum.
sources_complete() {
    local sources=$1 key sum file
    [[ -r $sources ]] || return 1
    while read -r key sum file; do
        [[ $key == file ]] || continue
        [[ -r $(files_folder)/$file && $(digest "$(files_folder)/$file") == "$sum" ]] || return 1
    done <"$sources"
}

# Fetch the loaded package's files unless they are cached. With "fresh", query the sources again.
fetch_package() {
    local started sources
    started=$(clock)
    sources=$(sources_file "$CONTROL")
    if [[ ${FROM_FOLDER:-} ]]; then
        [[ -r $sources ]] || die "$CONTROL is not in ${FROM_OPTION} for ${KIND:-$HOST_KIND}; make a bundle with it on such a host: ./build-install.sh bundle $CONTROL"
        return 0
    fi
    if [[ ${1:-} != fresh && $(recorded "$sources" recipe) == "$RECIPE" ]] && sources_complete "$sources"; then
        return 0
    fi
    SOURCES=$(work_folder)/$NAME.sources
    : >"$SOURCES"
    fetch
    { printf 'version %s\nrecipe %s\n' "$VERSION" "$RECIPE"; sort -k3 "$SOURCES"; } >"$SOURCES.new"
    mv -- "$SOURCES.new" "$sources"
    say "  fetched   $NAME $VERSION ($(elapsed "$started"))"
}

# Read the sources of the package: GIVEN_FILES[name]=sha256, VERSION, INPUTS (one digest of all files).
read_sources() {
    local sources key sum file
    sources=$(sources_file "$CONTROL")
    GIVEN_FILES=()
    VERSION=$(recorded "$sources" version)
    while read -r key sum file; do
        if [[ $key == file ]]; then GIVEN_FILES[$file]=$sum; fi
    done <"$sources"
    INPUTS=$(inputs_of "$sources")
}

inputs_of() { sed -n '/^file /p' "$1" | sort | digest_text; }

# Print the path of a fetched file after verifying its SHA-256.
given_file() {
    local path=$1 place again
    place=${FROM_OPTION:-$(files_folder)}
    again="Delete it and fetch it again: ./build-install.sh fetch $NAME"
    if [[ ${FROM_FOLDER:-} ]]; then again="Copy the bundle again, or make it again: ./build-install.sh bundle"; fi
    [[ -r $(files_folder)/$path ]] || die "$NAME: $path is missing in $place. $again"
    [[ $(digest "$(files_folder)/$path") == "${GIVEN_FILES[$path]}" ]] ||
        die "$NAME: $path in $place is damaged: its SHA-256 is not the recorded one. $again"
    printf '%s/%s' "$(files_folder)" "$path"
}

# Verify all files of the loaded package.
check_given() {
    local file
    read_sources
    for file in "${!GIVEN_FILES[@]}"; do given_file "$file" >/dev/null; done
}

# Set GIVEN to the verified paths of the fetched files whose names match one of the patterns.
match_files() {
    local file pattern path
    GIVEN=()
    for file in "${!GIVEN_FILES[@]}"; do
        for pattern in "$@"; do
            # shellcheck disable=SC2053
            [[ $file == $pattern ]] || continue
            path=$(given_file "$file")
            GIVEN+=("$path")
            break
        done
    done
    ((${#GIVEN[@]})) || die "$NAME: none of its files matches $*"
}

# Source "archive": a path or URL whose SHA-256 the control file knows.
fetch_archive() {
    local from=$1 sum=$2 target part
    target=$(cache_folder)/${from##*/}
    if [[ ! -r $target || $(digest "$target") != "$sum" ]]; then
        part=$(work_folder)/${from##*/}
        case $from in
            http://* | https://*) download "$from" "$part" ;;
            *) cp -- "$from" "$part" ;;
        esac
        [[ $(digest "$part") == "$sum" ]] || die "$NAME: $from is not the file with SHA-256 $sum; download it again"
        mv -- "$part" "$target"
    fi
    keep_file "$target"
}

# Source "system": find the program $1 on the host and link it into the package as $2.
link_system() {
    local found
    found=$(type -P "$1") || die "$NAME: this host has no $1: install it, or choose another source in packages/$NAME/control"
    mkdir -p -- "$(dirname -- "$STAGE/$2")"
    ln -s -- "$found" "$STAGE/$2"
}

# Download with Python, which every build host has. curl and wget may be missing.
download() {
    local why
    why=$(host_python -c 'import shutil, sys, urllib.request
with urllib.request.urlopen(sys.argv[1], timeout=60) as reply, open(sys.argv[2], "wb") as target:
    shutil.copyfileobj(reply, target)' "$1" "$2" 2>&1) ||
        die "$NAME: cannot download its archive (${why##*$'\n'}). $NETWORK_HINT"
}

# Set DOWNLOADED to the cached file with the SHA-256 $1. If it is missing, copy it from a prefix in CANOPSIS_REUSE_DOWNLOADS,
# or download it from the URL $2, or else from $3.
download_pinned() {
    local sum=$1 name=${2##*/} part prefix prefixes
    DOWNLOADED=$(cache_folder)/pinned/$name
    if has_digest "$DOWNLOADED" "$sum"; then return; fi
    part=$(work_folder)/$name
    mkdir -p -- "${DOWNLOADED%/*}"
    IFS=: read -ra prefixes <<<"${CANOPSIS_REUSE_DOWNLOADS:-}"
    for prefix in "${prefixes[@]}"; do
        if cat -- "$prefix/var/cache/packages/pinned/$name" >"$part" 2>/dev/null && has_digest "$part" "$sum"; then
            mv -- "$part" "$DOWNLOADED"
            return
        fi
    done
    if [[ ${3:-} ]]; then (download "$2" "$part") 2>/dev/null || download "$3" "$part"; else download "$2" "$part"; fi
    has_digest "$part" "$sum" || die "$NAME: the download of $name does not have the SHA-256 $sum; check the mirror, and run the command again"
    mv -- "$part" "$DOWNLOADED"
}

has_digest() { [[ -r $1 && $(digest "$1") == "$2" ]]; }

unpack_archive() { host_python "$HERE/packages/lib/unpack.py" "$1" "$2" || die "$NAME: cannot unpack ${1##*/}"; }
