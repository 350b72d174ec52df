#!/usr/bin/env bash
# Installs the test dependencies on this host, then runs pytest. See `./run-tests.sh --help`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"

readonly STAGES=(lint types layers unit servers console site)
readonly SERVERS=(mongodb erlang rabbitmq-server) THIRD_PARTY=(alertmanager prometheus slapd ntfy rclone haproxy)
readonly VENV=$PWD/.venv LOGS=$PWD/log/tests
export CANOPSIS_TEST_CACHE=${CANOPSIS_TEST_CACHE:-${HOME:-/tmp}/.cache/canopsis-tests}
# The test servers reuse the downloads of the local site, and the sites of the tests reuse those of the test servers.
LOCAL_SITES=${CANOPSIS_PREFIX:-${HOME:-}/canopsis:${HOME:-}/canopsis-site:/opt/canopsis}
export CANOPSIS_REUSE_DOWNLOADS=${CANOPSIS_REUSE_DOWNLOADS:-$CANOPSIS_TEST_CACHE/servers:$LOCAL_SITES}

usage() {
    cat <<'TEXT'
./run-tests.sh                    quick: lint, logic, and the main paths through real servers and a browser
./run-tests.sh full               what every change must pass
./run-tests.sh rest               full, without the quick tests
./run-tests.sh changed [REVISION] the tests closest to what you changed since REVISION (default: HEAD)
./run-tests.sh [quick|rest] STAGE… [PYTEST OPTIONS]        some stages, e.g. `servers -k fence`; full by default
./run-tests.sh tests/…/test_x.py[::test] [PYTEST OPTIONS]  some tests, including long ones
./run-tests.sh release [UNIT…] [--minutes N] [--list]      the long tests, Molecule and benchmarks; it resumes
./run-tests.sh set-up             only install what all of these need, for example to run `molecule` yourself

Stages
  lint      ruff, biome, shellcheck, yamllint, actionlint, ansible-lint, the tasks of all playbooks
  types     mypy --strict over the code, tsc over the console
  layers    imports point only to lower layers (import-linter), and the console's go one way (biome)
  unit      no sockets
  servers   each package against a real RabbitMQ and MongoDB
  console   the console in a browser, against a real site; screenshots in log/tests/console
  site      a complete local site, installed by build-install.sh

A run ends with the tests that have become too slow; log/tests/last.json has the results for the last commit.
Add -v to see the name of each test instead of the progress.

Variables
  CANOPSIS_TEST_CACHE    where the servers are kept between runs (~/.cache/canopsis-tests)
  CANOPSIS_TEST_PREFIX   a prefix that already holds the servers
  CANOPSIS_TEST_SERVERS  conda-forge (the default) or debian
  CANOPSIS_TEST_ENGINE   podman or docker, for the container hosts; CANOPSIS_TEST_IMAGE an image of your own for them
TEXT
}

cannot() {
    printf 'CANNOT RUN: %s\n' "$*" >&2
    exit 1
}

need() { command -v "$1" >/dev/null || lacking+=("$2"); }
wants() { [[ " ${stages[*]} " == *" $1 "* ]]; }
wants_beyond_quick() { [[ $size != quick ]] && wants "$1"; }

# Call a helper of build-install.sh in a subshell, because its file sets traps.
# shellcheck source=/dev/null
build_helper() { (. packages/lib/common.sh && "$@"); }

install_packages() {
    ((${#lacking[@]})) || return 0
    printf 'installing %s\n' "${lacking[*]}"
    build_helper apt_install --no-install-recommends "${lacking[@]}" &>"$LOGS/apt.log" ||
        cannot "apt-get could not install ${lacking[*]}, see $LOGS/apt.log.$(other_system_advice)"
}

other_system_advice() {
    grep -qx ID=debian /etc/os-release ||
        printf '\nThis system may not package them all. CONTRIBUTING.md says where to get them, under "Other systems".'
}

# Collect the missing system packages in `lacking`. Only root with apt can install them; anybody else gets the command.
check_packages() {
    need git git
    need python3 python3
    ! wants_beyond_quick types || need npm npm
    ! wants_beyond_quick site || need ssh-keygen openssh-client
    ! wants_beyond_quick servers || { need sftp openssh-client && need swaks swaks; }
    ! { wants_beyond_quick servers || wants_beyond_quick console || wants_beyond_quick site; } || need snmptrap snmp
    [[ $size != release ]] || need /usr/sbin/sshd openssh-server
    ! wants console || need chromium-headless-shell chromium-headless-shell
    # The headless shell cannot show notifications.
    ! wants_beyond_quick console || need chromium chromium
    # Playwright's bundled Node.js needs libatomic, but its package does not declare that.
    ! wants console || /sbin/ldconfig -p | grep 'libatomic[.]so[.]1 ' >/dev/null || lacking+=(libatomic1)
    ! wants_beyond_quick site || { need curl curl && need /usr/lib/nagios/plugins/check_load monitoring-plugins-basic; }
    if [[ $size == release && ! ${CANOPSIS_TEST_ENGINE:-} ]]; then
        need ip iproute2
        for it in podman mmdebstrap runc iptables /usr/lib/podman/{netavark,aardvark-dns}; do need "$it" "${it##*/}"; done
    fi
    if ((${#lacking[@]})) && { ((EUID != 0)) || ! command -v apt-get >/dev/null; }; then
        cannot "this host lacks ${lacking[*]}. Install them with: $(build_helper how_to_get "${lacking[@]}")$(other_system_advice)"
    fi
}

choose_python() {
    local name
    name=python$(<.python-version)
    PYTHON=$name
    "$PYTHON" -c 'import compression.zstd, ensurepip' 2>/dev/null && return
    ./build-install.sh install --prefix "$CANOPSIS_TEST_CACHE/servers" "$name"
    PYTHON=$CANOPSIS_TEST_CACHE/servers/opt/$name/current/bin/$name
}

# Recreate the virtual environment when the pinned requirements or Python change. It counts as usable only once it is complete.
bring_python() {
    local wanted
    choose_python
    wanted=$(cat requirements/dev.txt <("$PYTHON" --version) | sha256sum)
    if [[ ! -f $VENV/complete || $(<"$VENV/complete") != "$wanted" ]]; then
        printf 'making the Python environment of the tests in %s\n' "$VENV"
        "$PYTHON" -m venv --clear "$VENV"
        # Every dependency is pinned, so pip has nothing to resolve and four installs can run in parallel.
        grep -o '^[^# ]*' requirements/dev.txt | xargs --max-procs=4 --max-args=25 \
            "$VENV/bin/pip" --quiet --disable-pip-version-check install --no-compile --no-deps &>"$LOGS/pip.log" ||
            cannot "pip failed to install requirements/dev.txt, see $LOGS/pip.log"
        printf '%s\n' "$wanted" >"$VENV/complete"
        # Compile the code once, or each test process would do it. The run itself reports any error.
        [[ $size != quick ]] || "$VENV/bin/pytest" --size quick --collect-only -qq &>/dev/null || true
    fi
}

bring_servers() {
    local packages=(actionlint)
    if wants servers || wants console; then packages+=("${SERVERS[@]}"); fi
    if wants_beyond_quick servers || wants_beyond_quick console || wants_beyond_quick site; then
        packages+=("${THIRD_PARTY[@]}")
    fi
    ./build-install.sh install --prefix "$CANOPSIS_TEST_PREFIX" --servers "${CANOPSIS_TEST_SERVERS:-conda-forge}" "${packages[@]}"
}

# Install the system packages, the Python environment and the servers in parallel.
set_up() {
    local lacking=() pids=() pid status=0
    check_packages
    # The other steps need Python.
    if ! command -v python3 >/dev/null; then install_packages; lacking=(); fi
    install_packages &
    pids+=($!)
    bring_python &
    pids+=($!)
    if [[ ! ${CANOPSIS_TEST_PREFIX:-} ]] && { wants servers || wants console || wants site || wants lint; }; then
        export CANOPSIS_TEST_PREFIX=$CANOPSIS_TEST_CACHE/servers
        bring_servers &
        pids+=($!)
    fi
    # Background jobs ignore Ctrl-C.
    trap 'kill "${pids[@]}" 2>/dev/null; exit 130' INT
    for pid in "${pids[@]}"; do wait "$pid" || status=1; done
    trap - INT
    return "$status"
}

# Set up this host for the stages in `stages`, and put the Python environment in the PATH.
prepare() {
    mkdir -p "$LOGS"
    # A run starts hundreds of processes. Without cached bytecode, each would recompile the code.
    unset PYTHONDONTWRITEBYTECODE
    set_up
    # Tests list the checkout's files with git. A checkout that came as an archive gets a separate repository without commits.
    export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=safe.directory GIT_CONFIG_VALUE_0=$PWD
    if [[ ! -e .git ]]; then
        export GIT_DIR=$LOGS/git GIT_WORK_TREE=$PWD
        git init --quiet
    fi
    export PATH=$VENV/bin:$PATH VIRTUAL_ENV=$VENV
}

run_release() {
    local size=release stages=("${STAGES[@]}")
    # Only a run needs the servers and the system packages.
    if [[ " $* " == *" --list "* || " $* " == *" --help "* || " $* " == *" -h "* ]]; then size=full stages=(unit); fi
    prepare
    exec python -m tests.release "$@"
}

set_up_everything() {
    local size=release stages=("${STAGES[@]}")
    prepare
    # Ansible starts a process for each task. A shell that writes no bytecode would compile its code each time.
    python -m compileall -q -j0 "$VENV"/lib/python*/site-packages/{ansible,jinja2,yaml} >/dev/null
    printf 'Ready. To run molecule or pytest yourself, first run: . .venv/bin/activate\n'
}

main() {
    if [[ ${1:-} == release ]]; then run_release "${@:2}"; fi
    if [[ " $* " == *" -h "* || " $* " == *" --help "* ]]; then usage && exit; fi
    if [[ $* == set-up ]]; then
        set_up_everything
        exit
    fi
    local size='' since='' stages=() paths=() processes=(--numprocesses 3)
    while (($#)) && [[ $1 != -* ]]; do
        case $1 in
            quick | rest | full) size=$1 ;;
            changed)
                since=HEAD
                if [[ ${2:-} && $2 != -* ]]; then since=$2 && shift; fi
                ;;
            tests/*) stages+=("$(cut -d/ -f2 <<<"$1")") paths+=("$1") processes=() ;;
            *) stages+=("$1") paths+=("tests/$1") ;;
        esac
        ((${#paths[@]} == 0)) || [[ -e ${paths[-1]%%::*} ]] ||
            cannot "there is no $1. Choose quick, rest, full, release, changed, or a stage: ${STAGES[*]}"
        shift
    done
    if [[ ! $size && $since ]]; then size=full; fi
    # With a stage, a file or a -k filter and no size, pytest chooses: see tests/support/runner/sizes.py.
    if [[ ! $size && ${#paths[@]} == 0 && " $* " != *" -k"* ]]; then size=quick; fi
    local options=()
    [[ ! $size ]] || options=(--size "$size")
    [[ " $* " == *" -v"* || " $* " == *" --verbose "* ]] || options+=(--quiet)
    ((${#stages[@]})) || stages=("${STAGES[@]}")
    prepare
    if [[ $since ]]; then
        python -m tests.support.runner.changed "$since" >"$LOGS/changed.txt"
        mapfile -t -O "${#paths[@]}" paths <"$LOGS/changed.txt"
        printf 'running %s test files, listed in %s\n' "${#paths[@]}" "$LOGS/changed.txt"
    fi
    pytest "${processes[@]}" "${options[@]}" "${paths[@]}" "$@"
}

# Keep `exit` on this line, so that the script can be edited while it runs.
main "$@"; exit
