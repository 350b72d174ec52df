#!/usr/bin/env bash
# Installs Canopsis and the servers it needs into one folder. Without a verb, it builds, deploys and starts the local site.
# See docs/install.md.
set -euo pipefail
shopt -s inherit_errexit
umask 022
export LC_ALL=C.UTF-8
# Ignore the caller's RabbitMQ, Erlang, Python, Ansible and supervisord settings, which are not meant for this site.
for name in $(compgen -e); do
    case $name in RABBITMQ_* | ERL_* | PYTHON* | ANSIBLE_* | SUPERVISOR_*) unset "$name" ;; esac
done

HERE=$(dirname -- "$(readlink -f -- "${BASH_SOURCE[0]}")")
for part in common files distribution python conda servers package verbs checks boot site; do
    # shellcheck source=/dev/null
    . "$HERE/packages/lib/$part.sh"
done
# Keep `exit` on this line, because `remove` may delete this script while it runs.
main "$@"; exit
