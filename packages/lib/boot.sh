# shellcheck shell=bash
# Starts the site at boot: with a systemd unit if root builds it, or with a crontab line for an ordinary user.

SYSTEMD=/run/systemd/system
UNITS=/etc/systemd/system

# A site in /opt/canopsis uses the same unit name as site.yml does on remote hosts. Other prefixes get a name derived from the path.
unit_name() {
    local folder=${PREFIX#/}
    if [[ $PREFIX == /opt/canopsis ]]; then printf 'canopsis.service'; return; fi
    folder=${folder//-/--}
    printf 'canopsis-%s.service' "$(printf '%s' "${folder//\//-}" | tr -c 'A-Za-z0-9._-' _)"
}

# Render the role's unit template here, because root must not run or trust anything that the site's user can write.
render_unit() {
    sed -e "s#{{ supervisor_prefix }}#$PREFIX#g; s#{{ supervisor_user }}#$SITE_USER#g; s#{{ supervisor_open_files }}#$(open_files)#g" \
        "$HERE/roles/supervisor/templates/canopsis.service.j2"
}

open_files() {
    local most
    most=$(ulimit -Hn)
    if [[ $most == unlimited ]] || ((most > 65536)); then most=65536; fi
    printf '%s' "$most"
}

# An existing unit that is disabled stays disabled, because someone chose that.
start_at_boot() {
    local name unit new=''
    name=$(unit_name)
    unit=$UNITS/$name
    if [[ ! -d $SYSTEMD ]]; then
        say "The site will not start at boot: this host has no systemd. Start it with $PREFIX/bin/hypcontrol start"
        return
    fi
    [[ -e $unit ]] || new=yes
    if ! render_unit | cmp -s - "$unit"; then
        render_unit >"$unit.new"
        mv -- "$unit.new" "$unit"
        systemctl daemon-reload
    fi
    if [[ $new ]]; then
        systemctl --quiet enable --now "$name" || die "the site runs, but systemd could not take it over; see journalctl -u $name"
        # The unit stays active when a program fails to start.
        as_user "$PREFIX/bin/hypcontrol" status >/dev/null ||
            warn "systemd took the site over, but not all of it runs; see $PREFIX/bin/hypcontrol status and journalctl -u $name"
    fi
    if systemctl --quiet is-enabled "$name"; then
        say "systemd starts the site at boot; to turn this off: systemctl disable $name"
    else
        say "The site will not start at boot: $name is disabled; to enable it: systemctl enable $name"
    fi
}

forget_boot() {
    local name unit
    name=$(unit_name)
    unit=$UNITS/$name
    if [[ -w $UNITS ]] && grep -qxF "Description=Canopsis in $PREFIX" "$unit" 2>/dev/null; then
        if [[ -d $SYSTEMD ]]; then systemctl --quiet disable --now "$name" || warn "could not disable $name; continuing"; fi
        rm -f -- "$unit"
        if [[ -d $SYSTEMD ]]; then systemctl daemon-reload; fi
        say "Removed $unit"
    elif boot_line_stands; then
        warn "the crontab of $(id -un) still starts the site at boot: remove its line with crontab -e"
    fi
}

boot_line() { printf '@reboot %s/bin/hypcontrol start' "$PREFIX"; }

boot_line_stands() { crontab -l 2>/dev/null | grep -xF "$(boot_line)" >/dev/null; }

# Print the crontab line that starts the site at boot for an ordinary user. A site built by root uses the systemd unit instead.
tell_boot() {
    local how=''
    if boot_line_stands || [[ -e $UNITS/$(unit_name) ]]; then return; fi
    command -v crontab >/dev/null || how=' (crontab is in the Debian package cron)'
    printf 'To start the site at boot, run this line%s:\n' "$how"
    printf "  (crontab -l 2>/dev/null; echo '%s') | crontab -\n" "$(boot_line)"
}
