#!/bin/sh
# Loads frr.conf into FRR when the speaker sends SIGHUP, and writes whether FRR accepted it (FRR-17). It runs in FRR's image, in a
# container of the speaker's pod, and shares a directory with the speaker.
directory=${SHARED_VOLUME:-/etc/frr_reloader}
reload=/usr/lib/frr/frr-reload.py
# The speaker may write its file again between the check and the load. So both read a copy.
copy=$directory/.frr.conf.loading

# A signal ends the sleep below. If it comes before the process of the sleep is known, the loop does not wait, as it checks
# `wanted` and `ended` after that.
wanted='' ended='' sleeper=''
trap 'wanted=yes; [ -z "$sleeper" ] || kill "$sleeper"' HUP
trap 'ended=yes; [ -z "$sleeper" ] || kill "$sleeper"' INT TERM

# The output may contain passwords of neighbours. Lines in quotes are removed: they repeat other lines, but break them anywhere, so
# a password may be on a line of its own.
run_reload() {
  output=$(python3 "$reload" "$@" --stdout "$copy" 2>&1)
  code=$?
  printf '%s\n' "$output" | sed "/^[[ ]*'/d; s/password.*/password <hidden>/"
  return "$code"
}

# Replaces the file at once, as the speaker may read it at any time.
report() {
  printf '%s %s' "$(date +%s)" "$1" > "$directory/.status.new"
  mv "$directory/.status.new" "$directory/.status"
  echo "FRR's configuration: $1"
}

load() {
  echo "checking FRR's new configuration"
  if cp "$directory/frr.conf" "$copy" && run_reload --test && run_reload --reload --overwrite; then
    report success
  else
    report failure
  fi
  rm -f "$copy"
}

printf '%s' "$$" > "$directory/reloader.pid"
echo "waiting for the speaker as process $$"
while [ -z "$ended" ]; do
  if [ -n "$wanted" ]; then
    wanted=''
    load
    continue
  fi
  sleep 86400 &
  sleeper=$!
  [ -n "$wanted$ended" ] || wait "$sleeper"
  kill "$sleeper" 2> /dev/null
  sleeper=''
done
rm -f "$directory/reloader.pid"
