#!/usr/bin/env bash
# Brings what the tests need of this host, then has pytest run them. `./run-tests.sh --help` tells more.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"

readonly STAGES=(lint types layers unit servers console site molecule)
readonly SERVERS=(mongodb erlang rabbitmq-server alertmanager prometheus slapd ntfy rclone)
readonly VENV=$PWD/.venv LOGS=$PWD/log/tests
export CANOPSIS_TEST_CACHE=${CANOPSIS_TEST_CACHE:-${HOME:-/tmp}/.cache/canopsis-tests}

usage() {
    cat <<'TEXT'
./run-tests.sh                                 what every change must pass
./run-tests.sh all                             that, and what takes long and seldom changes
./run-tests.sh [all] STAGE… [PYTEST OPTIONS]   some stages, e.g. `servers -k fence`
./run-tests.sh tests/…/test_x.py[::test] [PYTEST OPTIONS]

Stages
  lint      ruff, shellcheck, yamllint, ansible-lint, the tasks of all playbooks
  types     mypy --strict over the code, tsc over the console
  layers    an import only goes down (import-linter)
  unit      no sockets
  servers   each room over a real RabbitMQ and MongoDB
  console   the console in a browser, over a real site; pictures in log/tests/console
  site      a whole local site, laid by build-install.sh
  molecule  playbooks over container hosts: two scenarios in `all`, each one when named (`molecule -k cluster3-tls`)

A run ends with the slowest tests of each stage; log/tests/last.json has the results of the last commit's.

Variables
  CANOPSIS_TEST_CACHE    where the servers are kept between runs (~/.cache/canopsis-tests)
  CANOPSIS_TEST_PREFIX   a prefix that already holds the servers
  CANOPSIS_TEST_ENGINE   podman or docker, for the container hosts; CANOPSIS_TEST_IMAGE an image of your own for them
TEXT
}

cannot() {
    printf 'CANNOT RUN: %s\n' "$*" >&2
    exit 1
}

need() { command -v "$1" >/dev/null || lacking+=("$2"); }
wants() { [[ " ${stages[*]} " == *" $1 "* ]]; }

install_packages() {
    local install="apt-get install --yes --no-install-recommends ${lacking[*]}"
    if ((EUID != 0)) || ! command -v apt-get >/dev/null; then
        cannot "this host lacks ${lacking[*]}. Install them with: sudo apt-get update && sudo $install"
    fi
    printf 'installing %s\n' "${lacking[*]}"
    export DEBIAN_FRONTEND=noninteractive
    { apt-get update && $install -o DPkg::Lock::Timeout=300; } &>"$LOGS/apt.log" ||
        cannot "$install failed, see $LOGS/apt.log"
}

# Everything at once, before the first test spends a minute: root gets it, others are told.
bring_packages() {
    local lacking=()
    need git git
    python3 -c 'import ensurepip, venv' 2>/dev/null || lacking+=(python3-venv)
    ! wants types || need tsc node-typescript
    ! wants servers || need sftp openssh-client
    ! wants console || need chromium chromium
    # Of Playwright's own node, which its package does not name.
    ! wants console || ldconfig -p | grep 'libatomic[.]so[.]1 ' >/dev/null || lacking+=(libatomic1)
    ! wants site || { need curl curl && need /usr/lib/nagios/plugins/check_load monitoring-plugins-basic; }
    if wants molecule && ((EUID == 0)) && [[ ! ${CANOPSIS_TEST_ENGINE:-} ]]; then
        need ssh openssh-client
        for it in podman mmdebstrap runc iptables /usr/lib/podman/{netavark,aardvark-dns}; do need "$it" "${it##*/}"; done
    fi
    ((${#lacking[@]} == 0)) || install_packages
    # The system's own, last in the PATH, comes first: sites run on it, and one that pyenv built is slower.
    for PYTHON in $(type -ap python3 | tac); do "$PYTHON" -c 'import ensurepip, tomllib' 2>/dev/null && return; done
    cannot "Python 3.11 or newer is needed, $(python3 --version) was found"
}

# The environment is made anew when its pins or the Python have changed, and is whole or not there.
bring_python() {
    local wanted
    wanted=$(cat requirements/dev.txt <("$PYTHON" --version) | sha256sum)
    if [[ ! -f $VENV/complete || $(<"$VENV/complete") != "$wanted" ]]; then
        printf 'making the Python environment of the tests in %s\n' "$VENV"
        "$PYTHON" -m venv --clear "$VENV"
        # All that is needed is pinned there: nothing is left to resolve, and four can work side by side.
        grep -o '^[^# ]*' requirements/dev.txt | xargs --max-procs=4 --max-args=25 \
            "$VENV/bin/pip" --quiet --disable-pip-version-check install --no-compile --no-deps
        printf '%s\n' "$wanted" >"$VENV/complete"
    fi
}

bring_servers() {
    [[ ! ${CANOPSIS_TEST_PREFIX:-} ]] && { wants servers || wants console; } || return 0
    export CANOPSIS_TEST_PREFIX=$CANOPSIS_TEST_CACHE/servers
    ./build-install.sh install --prefix "$CANOPSIS_TEST_PREFIX" "${SERVERS[@]}"
}

main() {
    local stages=() arguments=() processes=(--numprocesses 3)
    while (($#)) && [[ $1 != -* ]]; do
        case $1 in
            all) arguments+=(--all) processes=(--numprocesses 4) ;; # most of what takes long waits
            tests/*) stages+=("$(cut -d/ -f2 <<<"$1")") arguments+=("$1") processes=() ;;
            *) stages+=("$1") arguments+=("tests/$1") ;;
        esac
        [[ $1 == all || -e ${arguments[-1]%%::*} ]] || cannot "there is no $1; stages are ${STAGES[*]}"
        shift
    done
    if [[ " $* " == *" -h "* || " $* " == *" --help "* ]]; then usage && exit; fi
    ((${#stages[@]})) || stages=("${STAGES[@]}")
    [[ " ${arguments[*]} " == *" --all "* || " ${arguments[*]} " == *molecule* ]] || stages=("${stages[@]/molecule/}")
    mkdir -p "$LOGS"
    bring_packages
    # Tests list the files of the checkout. One that came as an archive gets a repository beside it without a commit.
    export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=safe.directory GIT_CONFIG_VALUE_0=$PWD
    if [[ ! -e .git ]]; then
        export GIT_DIR=$LOGS/git GIT_WORK_TREE=$PWD
        git init --quiet
    fi
    bring_python
    bring_servers
    export PATH=$VENV/bin:$PATH VIRTUAL_ENV=$VENV
    # Hundreds of processes begin in a run: each would compile the code anew.
    unset PYTHONDONTWRITEBYTECODE
    pytest "${processes[@]}" "${arguments[@]}" "$@"
}

# On one line with its end, so that the script may be edited while it runs.
main "$@"; exit
