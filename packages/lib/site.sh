# shellcheck shell=bash
# shellcheck disable=SC2153  # VERB is set by verbs.sh
# Builds, deploys and starts the local site and prints its address (build-install.sh without a verb). Also removes the site.

SITE_USER=canopsis
# Set when root started the build. Root builds as the site's user, then enables the site at boot.
BY_ROOT=${CANOPSIS_BY_ROOT:-}
# The prefix is also the home folder of the site's user, who may log in. These home files may be there before the first build.
readonly OF_A_HOME=(.ansible .bash_history .bash_logout .bashrc .cache .config .local .profile .ssh)

build_site() {
    STARTED=$(clock)
    refuse_foreign_folder
    resolve_variable_files
    [[ $VERB != upgrade || -d $(records) ]] || die "$PREFIX holds no site to upgrade: build one with ./build-install.sh"
    if ((EUID == 0)); then build_site_as_root; return; fi
    read_site
    check_host
    open_prefix
    # The bundle is unpacked once and reused for the entire run, including the roles.
    CANOPSIS_FROM=${FROM_FOLDER:-}
    if [[ $SERVERS_OPTION ]]; then EXTRA_ARGS+=(-e "canopsis_servers=$SERVERS_OPTION"); fi
    in_order "${PACKAGES[@]}" controller
    check_packages
    open_log
    say "Canopsis in $PREFIX, ports from $PORT_BASE (log: ${LOG#"$PREFIX"/})"
    write_site port_base "$PORT_BASE"
    if [[ $VERB == upgrade ]]; then upgrade_site; return; fi
    if [[ -e $PREFIX/opt/canopsis/current ]]; then look_first; else build_environment install; fi
    play site.yml
    wait_healthy
    show_tour
}

# The playbook builds and switches each package itself, in the order that the stored data needs.
upgrade_site() {
    declare -gA JOB_NAME=() JOB_LOG=() JOB_START=()
    trap 'stop_jobs; sweep_scratch' EXIT
    start_job install "controller (ansible-core)" controller
    await_jobs
    play playbooks/upgrade.yml
    wait_healthy
}

# Reject a folder with unrelated files: a build by root would change their owner, and `remove` would delete them.
refuse_foreign_folder() {
    local entry
    for entry in "$PREFIX"/* "$PREFIX"/.[!.]*; do
        case ${entry##*/} in
            bin | etc | opt | var | supervisord.conf | '*' | '.[!.]*') ;;
            *) is_of_a_home "${entry##*/}" || misuse "$PREFIX holds ${entry##*/}, which is not part of a site: choose an empty folder with --prefix" ;;
        esac
    done
}

# An existing site may hold any hidden file, because programs that jobs run on this host create such files in the home folder.
is_of_a_home() { [[ " ${OF_A_HOME[*]} " == *" $1 "* || ($1 == .* && -e $(site_file)) ]]; }

# Stores the settings of the last run, so that the ports do not change when a variable is not set again.
site_file() { printf '%s/var/lib/site.info' "$PREFIX"; }

read_site() {
    local before
    before=$(recorded "$(site_file)" port_base)
    PORT_BASE=${CANOPSIS_PORT_BASE:-${before:-8082}}
    if [[ ! $PORT_BASE =~ ^[0-9]{4,5}$ ]] || ((PORT_BASE < 1024 || PORT_BASE > 65500)); then
        misuse "CANOPSIS_PORT_BASE=$PORT_BASE: a port from 1024 to 65500 is needed"
    fi
    if [[ $before && $before != "$PORT_BASE" && -d $PREFIX/var/lib/mongodb ]]; then
        misuse "CANOPSIS_PORT_BASE=$PORT_BASE: this site's ports start at $before and are recorded in its databases; remove the site first"
    fi
    export CANOPSIS_PORT_BASE=$PORT_BASE CANOPSIS_PREFIX=$PREFIX
    if [[ $FROM_OPTION ]]; then FROM_OPTION=$(realpath -- "$FROM_OPTION"); fi
    export CANOPSIS_FROM=$FROM_OPTION
}

# write_site KEY VALUE: store a setting of the site.
write_site() {
    local file
    file=$(site_file)
    mkdir -p -- "${file%/*}"
    { sed "/^$1 /d" -- "$file" 2>/dev/null || true; printf '%s %s\n' "$1" "$2"; } >"$file.new"
    mv -- "$file.new" "$file"
}

open_log() {
    LOG=$PREFIX/var/log/build-install.log
    mkdir -p -- "${LOG%/*}"
    [[ ! -e $LOG ]] || mv -- "$LOG" "$LOG.1"
    command install -m 640 /dev/null "$LOG"
    printf '%s ./build-install.sh, prefix %s, ports from %s\n' "$(date -u +%FT%TZ)" "$PREFIX" "$PORT_BASE" >"$LOG"
}

# Print one line per finished step, with its duration. On a terminal, also show the step in progress.
step_done() { clear_step; printf '  %-28s %10s  %s\n' "$1" "$(elapsed "$2")" "${3:-}"; }
show_step() { [[ ! -t 1 ]] || printf '\r\033[K  %.70s' "$1"; }
clear_step() { [[ ! -t 1 ]] || printf '\r\033[K'; }

# Leave an existing site unchanged, even across a restart, until everything is built and the preflight checks have passed.
look_first() {
    build_environment build
    grep '^  ready ' -- "$LOG" || return 0
    AGAIN=yes
    play playbooks/preflight.yml
    build_environment install
}

# Build the packages in parallel jobs. $1 is install or build.
build_environment() {
    declare -gA JOB_NAME=() JOB_LOG=() JOB_START=()
    trap 'stop_jobs; sweep_scratch' EXIT
    start_job "$1" "MongoDB" mongodb
    start_job "$1" "RabbitMQ, Erlang, collectd" erlang rabbitmq-server collectd-libs collectd
    start_job "$1" "Canopsis" canopsis
    start_job install "controller (ansible-core)" controller
    await_jobs
}

start_job() {
    local log verb=$1 name=$2 from=()
    shift 2
    log=$(work_folder)/job.$1.log
    if [[ $FROM_OPTION ]]; then from=(--from "${FROM_FOLDER:-$FROM_OPTION}"); fi
    # Use a separate process group, so that stopping the job also stops its children.
    setsid "$HERE/build-install.sh" "$verb" --prefix "$PREFIX" "${SOURCE_OPTIONS[@]}" "${from[@]}" "$@" >"$log" 2>&1 </dev/null &
    JOB_NAME[$!]=$name JOB_LOG[$!]=$log JOB_START[$!]=$(clock)
}

await_jobs() {
    local pid status
    while ((${#JOB_NAME[@]})); do
        show_step "building: $(IFS=';'; printf '%s' "${JOB_NAME[*]}")"
        status=0
        wait -n -p pid "${!JOB_NAME[@]}" || status=$?
        cat -- "${JOB_LOG[$pid]}" >>"$LOG"
        clear_step
        [[ ${AGAIN:-} ]] || grep -h ' stays at ' -- "${JOB_LOG[$pid]}" >&2 || true
        if ((status)); then
            clear_step
            warn "${JOB_NAME[$pid]} could not be built:"
            grep -v '^  [a-z]* ' "${JOB_LOG[$pid]}" | tail -n 8 >&2
            unset "JOB_NAME[$pid]"
            exit 1
        fi
        [[ ${AGAIN:-} ]] || step_done "${JOB_NAME[$pid]}" "${JOB_START[$pid]}"
        unset "JOB_NAME[$pid]"
    done
}

stop_jobs() {
    local pid
    for pid in "${!JOB_NAME[@]}"; do kill -TERM -- "-$pid" 2>/dev/null || true; done
    wait
}

# The playbooks run in the checkout, but `-e @FILE` is relative to the caller's folder.
resolve_variable_files() {
    local place
    for place in "${!EXTRA_ARGS[@]}"; do
        [[ ${EXTRA_ARGS[place]} =~ ^(-e|--extra-vars=)?@([^/~].*)$ ]] || continue
        EXTRA_ARGS[place]=${BASH_REMATCH[1]}@$PWD/${BASH_REMATCH[2]}
    done
}

# The playbooks themselves load etc/variables.json, and save the variables of `-e` there.
play() {
    local status=0
    CONTROLLER=$PREFIX/opt/controller/current/bin
    export ANSIBLE_CONFIG=$HERE/ansible.cfg ANSIBLE_HOME=$PREFIX/var/cache/ansible ANSIBLE_NOCOLOR=1
    export ANSIBLE_LOCAL_TEMP=$PREFIX/var/cache/ansible/tmp ANSIBLE_REMOTE_TMP=$PREFIX/var/cache/ansible/tmp
    export ANSIBLE_STDOUT_CALLBACK=ansible.builtin.default ANSIBLE_CALLBACK_RESULT_FORMAT=yaml
    export PYTHONWARNINGS='ignore:DSA is deprecated' # ansible-core imports a deprecated part of cryptography.
    cd -- "$HERE" || die "cannot enter $HERE"
    "$CONTROLLER/ansible-playbook" -i inventories/local "$1" "${EXTRA_ARGS[@]}" </dev/null 2>&1 | show_playbook || status=$?
    ((status == 0)) && return
    clear_step
    warn "the deployment stopped; the full log is in $LOG:"
    why_stopped "$LOG" >&2
    exit 1
}

# Print the error of a failed playbook from log $1. If the playbook did not start, print the end of the log.
why_stopped() {
    local cause
    cause=$(sed -n '/^\(fatal\|\[ERROR\]\|ERROR!\|failed:\)/,/^\(PLAY\|TASK\|NO MORE\)/p' "$1" | grep -v '^\(PLAY\|TASK\|NO MORE\)' | head -n 40 || true)
    printf '%s\n' "${cause:-$(grep -v '^ *$' "$1" | tail -n 15)}"
}

# Write the playbook's full output to the log, and print one line per role.
# The message of a task named "Show …" is for the operator, and is printed as soon as it arrives.
show_playbook() {
    local line is_for_operator=''
    local ROLE='' ROLE_STARTED='' UNLISTED_ROLES=()
    local -A ROLE_MS=()
    while IFS= read -r line; do
        printf '%s\n' "$line" >>"$LOG"
        case $line in
            'TASK ['*' : '*)
                line=${line#TASK [}
                line=${line#canopsis.canopsis.}
                enter_role "${line%% : *}"
                show_step "role ${line%%]*}"
                if [[ ${line#* : } == 'Show '* ]]; then is_for_operator=yes; else is_for_operator=''; fi
                ;;
            'TASK ['* | 'PLAY ['*) is_for_operator='' ;;
            '        '*) [[ ! $is_for_operator ]] || { clear_step; printf '%s\n' "${line#        }"; } ;;
            'PLAY RECAP'*) leave_role; list_roles ;;
            *ok=*changed=*) CHANGED=${line#*changed=}; printf '%s' "${CHANGED%% *}" >"$(work_folder)/changed" ;;
        esac
    done
}

# A role is listed once, when a new role begins. mongodb and rabbitmq take turns, so they are listed together.
enter_role() {
    [[ $1 != "$ROLE" ]] || return 0
    leave_role
    if [[ ! ${ROLE_MS[$1]:-} ]]; then
        [[ "$ROLE $1" == 'rabbitmq mongodb' ]] || list_roles
        UNLISTED_ROLES+=("$1")
    fi
    ROLE=$1 ROLE_STARTED=$(clock)
}

leave_role() { [[ ! $ROLE ]] || ROLE_MS[$ROLE]=$((${ROLE_MS[$ROLE]:-0} + $(clock) - ROLE_STARTED)); }

list_roles() {
    local role
    for role in "${UNLISTED_ROLES[@]}"; do step_done "role $role" $(($(clock) - ROLE_MS[$role])); done
    UNLISTED_ROLES=()
}

wait_healthy() {
    local started
    started=$(clock)
    show_step "waiting until all is well"
    "$PYTHON" "$HERE/packages/lib/wait_healthy.py" 60 "$PREFIX/bin/canopsis" status >>"$LOG" 2>"$(work_folder)/unhealthy" || {
        clear_step
        warn "the site runs, but canopsis status reports problems:"
        tail -n 30 "$(work_folder)/unhealthy" >&2
        exit 1
    }
    step_done "all is well" "$started"
    sed -En '/^(it works, with warnings|notifications fail):$/,$p' -- "$LOG" >&2
}

# The value of one key of an INI file.
setting() { sed -n "s/^$2 *= *//p" "$PREFIX/etc/$1" | head -n 1; }

show_tour() {
    local url key changed password="in $PREFIX/etc/secrets.yml (webserver_admin_login_password)"
    if [[ ! $(recorded "$(site_file)" password_shown) ]]; then
        password="$(sed -n 's/^webserver_admin_login_password: *//p' "$PREFIX/etc/secrets.yml" | tr -d \"\'), kept $password"
    fi
    url=$(setting client.conf url)
    key=$(setting client.conf authkey)
    changed=$(cat -- "$(work_folder)/changed" 2>/dev/null || true)
    cat <<TEXT

Canopsis runs: $url ($(elapsed "$STARTED"), ${changed:-?} changed)
  login     admin, password $password
  key       $key
  backups   daily, encrypted; keep a copy of $PREFIX/etc/backup.key on another machine
Try, after export PATH=$PREFIX/bin:\$PATH
  canopsis check --resource load -- $(load_check 0 2)
  canopsis alarms                     # the check above opened one; the one below brings it back to OK
  canopsis check --resource load -- $(load_check 100 0)
Stop it with hypcontrol stop, start it with hypcontrol start.
TEXT
    if [[ ! $BY_ROOT ]]; then tell_boot; fi
    write_site password_shown yes
}

# Print a command that checks this host's load, with the Nagios plugin if installed and otherwise with the shell. The check
# exits with state $2 above load $1.
load_check() {
    local plugin=/usr/lib/nagios/plugins/check_load
    if [[ -x $plugin ]]; then printf '%s -w %s -c %s' "$plugin" "$1" "$1"; return; fi
    printf "sh -c 'read one rest </proc/loadavg; echo \"LOAD \$one | load1=\$one;%s;%s\"; exit %s'" "$1" "$1" "$2"
}

# When root builds the site, a dedicated user owns it. That user gets a copy of the checkout, which it may otherwise be unable to read.
build_site_as_root() {
    command -v runuser >/dev/null || die "no command runuser: $(how_to_get util-linux)"
    command -v useradd >/dev/null || die "no command useradd: $(how_to_get passwd)"
    # shellcheck disable=SC2034  # read by check_ports
    SITE_OWNER_UID=$(id -u "$SITE_USER" 2>/dev/null || true)
    read_site
    check_host
    make_user
    copy_checkout
    local source=$PREFIX/var/lib/source from=()
    if [[ $FROM_OPTION ]]; then from=(--from "$(readable_bundle)"); fi
    (
        trap 'as_user rm -rf -- "$(given_files)"' EXIT
        hand_over_files
        as_user env CANOPSIS_PREFIX="$PREFIX" CANOPSIS_PORT_BASE="$PORT_BASE" CANOPSIS_BY_ROOT=yes \
            "$source/build-install.sh" ${VERB:+"$VERB"} --prefix "$PREFIX" "${SOURCE_OPTIONS[@]}" "${from[@]}" -- "${EXTRA_ARGS[@]}"
    )
    start_at_boot
}

given_files() { printf '%s/var/lib/given.%s' "$PREFIX" "$$"; }

# The site's user cannot read root's `-e @FILE`, which may hold passwords: it gets a private copy for this run.
hand_over_files() {
    local place copy
    for place in "${!EXTRA_ARGS[@]}"; do
        [[ ${EXTRA_ARGS[place]} =~ ^(-e|--extra-vars=)?@(.+)$ && -f ${BASH_REMATCH[2]} ]] || continue
        copy=$(given_files)/$place-${BASH_REMATCH[2]##*/}
        as_user mkdir -p -m 700 -- "$(given_files)"
        as_user tee -- "$copy" <"${BASH_REMATCH[2]}" >/dev/null
        EXTRA_ARGS[place]=${BASH_REMATCH[1]}@$copy
    done
}

# The site that created the user is its home. Removing that site must now leave the user for this one.
share_user() {
    local home file
    home=$(getent passwd "$SITE_USER" | cut -d: -f6)
    file=$(PREFIX=$home site_file)
    if [[ $home != "$PREFIX" && $(recorded "$file" made_user) ]]; then
        runuser -u "$SITE_USER" -- sed -i '/^made_user /d' -- "$file"
    fi
}

make_user() {
    mkdir -p -- "$PREFIX"
    # Look again, because the build of another site may have created the user during the checks.
    if ! id -u "$SITE_USER" &>/dev/null; then
        useradd --system --user-group --home-dir "$PREFIX" --no-create-home --shell /bin/bash "$SITE_USER"
        write_site made_user "$SITE_USER"
        say "Created the user $SITE_USER"
    else
        share_user
    fi
    [[ $(stat -c %U -- "$PREFIX") == "$SITE_USER" ]] || chown -R "$SITE_USER:" -- "$PREFIX"
    mkdir -p -- "$PREFIX/var/lib"
    chown "$SITE_USER:" -- "$PREFIX" "$PREFIX"/var "$PREFIX"/var/lib "$(site_file)" 2>/dev/null || true
}

copy_checkout() {
    local source=$PREFIX/var/lib/source part parts=()
    if [[ $HERE == "$source" ]]; then return; fi
    for part in build-install.sh packages requirements requirements.yml canopsis roles plugins inventories playbooks \
        collections meta galaxy.yml docs site.yml ansible.cfg setup.cfg pyproject.toml README.md LICENSE; do
        [[ ! -e $HERE/$part ]] || parts+=("$part")
    done
    rm -rf -- "$source.new"
    mkdir -p -- "$source.new"
    tar -C "$HERE" --exclude=__pycache__ -cf - "${parts[@]}" | tar --no-same-owner -xf - -C "$source.new"
    chmod -R u+rwX,go+rX -- "$source.new"
    chown -R "$SITE_USER:" -- "$source.new"
    rm -rf -- "$source"
    mv -T -- "$source.new" "$source"
}

readable_bundle() {
    local copy=$PREFIX/var/cache/packages/given
    if as_user test -r "$FROM_OPTION"; then printf '%s' "$FROM_OPTION"; return; fi
    rm -rf -- "$copy"
    mkdir -p -- "${copy%/*}"
    cp -R -- "$FROM_OPTION" "$copy"
    chown -R "$SITE_USER:" -- "$PREFIX/var/cache"
    printf '%s' "$copy"
}

# True when root runs this on a site that another user owns. Root must not write to such a site or run anything from it.
is_of_another() {
    ((EUID == 0)) && [[ -e $(site_file) || -d $(records) ]] && [[ $(stat -c %U -- "$PREFIX") != root ]]
}

by_owner() {
    local given=("$@" "${SOURCE_OPTIONS[@]}")
    SITE_USER=$(stat -c %U -- "$PREFIX")
    copy_checkout
    if [[ $FROM_OPTION ]]; then
        FROM_OPTION=$(realpath -- "$FROM_OPTION")
        given+=(--from "$(readable_bundle)")
    fi
    as_user "$PREFIX/var/lib/source/build-install.sh" "${given[@]}" --prefix "$PREFIX" ${QUIET:+--quiet}
}

as_user() { (cd / && runuser -u "$SITE_USER" -- env HOME="$PREFIX" USER="$SITE_USER" LOGNAME="$SITE_USER" "$@"); }

# Remove the entire site: ask for confirmation, stop the services and delete the files.
remove_site() {
    [[ -d $PREFIX ]] || die "$PREFIX: no such folder; nothing to remove"
    refuse_foreign_folder
    [[ -e $(site_file) || -d $PREFIX/var/lib/packages || -e $PREFIX/supervisord.conf ]] || die "$PREFIX is not a Canopsis site: nothing removed"
    refuse_mounted
    confirm_removal
    MADE_USER=$(recorded "$(site_file)" made_user)
    forget_boot
    stop_site
    if [[ $KEEP_DATA ]]; then
        keep_data
    else
        delete_prefix
        remove_user
    fi
    say "Removed ${KEEP_DATA:+all but the data of }$PREFIX"
}

# A mounted disk can be emptied, but its mount point cannot be deleted, which would leave the site half removed.
refuse_mounted() {
    local mount mounts
    mapfile -t mounts < <(findmnt --list --noheadings --output TARGET)
    for mount in "${mounts[@]}"; do
        [[ $mount == "$PREFIX"/* ]] || continue
        if [[ $KEEP_DATA ]] && is_of_the_data "${mount#"$PREFIX"/}"; then continue; fi
        die "a disk is mounted at $mount: nothing removed. Stop the site ($PREFIX/bin/hypcontrol stop), umount $mount, run this again; the data on that disk is kept"
    done
}

is_of_the_data() { [[ $1/ == var/lib/mongodb/* || $1/ == var/lib/rabbitmq/* || $1/ == var/backups/* || $1 == var || $1 == var/lib ]]; }

confirm_removal() {
    local answer
    [[ ! $YES && ! $KEEP_DATA ]] || return 0
    [[ -t 0 ]] || die "remove deletes $PREFIX with all alarms and events: confirm with --yes, or use --keep-data"
    read -rp "Delete $PREFIX with all its alarms, events and measurements? [y/N] " answer
    [[ $answer == [yY]* ]] || { say "Nothing removed"; exit 1; }
}

stop_site() {
    local pid
    if [[ -x $PREFIX/bin/hypcontrol ]]; then "$PREFIX/bin/hypcontrol" stop || warn "hypcontrol stop failed; continuing"; fi
    pid=$(cat -- "$PREFIX/var/run/supervisord.pid" 2>/dev/null || true)
    if [[ $pid && -d /proc/$pid ]]; then end_process "$pid"; fi
    # A process still running from the prefix would write to a folder that is about to be deleted.
    for pid in $(site_processes); do end_process "$pid"; done
}

site_processes() {
    local process
    for process in /proc/[0-9]*; do
        case $(readlink "$process/exe" 2>/dev/null || true) in
            "$PREFIX"/opt/*) printf '%s\n' "${process#/proc/}" ;;
            *) if tr '\0' '\n' 2>/dev/null <"$process/cmdline" | sed -n 1,2p | grep "^$PREFIX/opt/" >/dev/null; then printf '%s\n' "${process#/proc/}"; fi ;;
        esac
    done
}

end_process() {
    kill -TERM "$1" 2>/dev/null || return 0
    timeout 20 tail --pid="$1" -f /dev/null || kill -KILL "$1" 2>/dev/null || true
}

delete_prefix() {
    delete_all_but
    # The prefix may still contain home files, or this user may lack permission to remove it.
    rmdir -- "$PREFIX" 2>/dev/null || true
}

# Delete everything in the prefix except the given top-level names and the home files, which are hidden.
delete_all_but() {
    local name kept=()
    for name in '.*' "$@"; do kept+=(! -name "$name"); done
    find "$PREFIX" -mindepth 1 -maxdepth 1 "${kept[@]}" -exec rm -rf -- {} +
}

# Keep what a new site in the same folder can reuse: the databases, their secrets and the custom packages.
keep_data() {
    delete_all_but var etc
    find "$PREFIX/etc" -mindepth 1 -maxdepth 1 ! -name secrets.yml ! -name variables.json ! -name packages -exec rm -rf -- {} +
    find "$PREFIX/var" -mindepth 1 -maxdepth 1 ! -name lib ! -name backups -exec rm -rf -- {} +
    find "$PREFIX/var/lib" -mindepth 1 -maxdepth 1 ! -name mongodb ! -name rabbitmq ! -name site.info -exec rm -rf -- {} +
}

remove_user() {
    ((EUID == 0)) && [[ ${MADE_USER:-} ]] || return 0
    # userdel notices another site only while that runs.
    if ! grep -qsxF "User=$MADE_USER" "$UNITS"/canopsis*.service && userdel "$MADE_USER" 2>/dev/null; then
        say "Removed the user $MADE_USER"
    else
        warn "the user $MADE_USER stays, perhaps because another site uses it; to remove it: userdel $MADE_USER"
    fi
}
