# Exit codes and functions for the scripts of koi's services, in a POSIX shell:
#
#   . /usr/share/koi/koi-service.sh
#   if koi_is_promoted; then exit "$KOI_EXIT_PROMOTED"; fi
#
# You can also copy this file to the scripts, since it needs no other file. koi-service(7) describes how to use it.
#
# The codes from 90 to 93 are only for `status`. koi-runner trusts them, and corrects a wrong state at once.
# shellcheck shell=sh disable=SC2034

# Any script: it has succeeded, or has nothing to do.
KOI_EXIT_OK=0
# Any script: it has failed. All codes that are not named here mean the same.
KOI_EXIT_FAILED=1
# status: the service runs and is promoted.
KOI_EXIT_PROMOTED=90
# status: the service runs as a standby and can be promoted.
KOI_EXIT_STANDBY=91
# status: the service does not run.
KOI_EXIT_STOPPED=92
# status: the service runs as a standby and cannot be promoted, for example while it catches up.
KOI_EXIT_LIVE=93
# promote: another host should become master. before-demote: this one should stay. See koi_decline.
KOI_EXIT_DECLINED=94

# Whether the service counts as promoted: from before `promote` until `demote` has succeeded.
koi_is_promoted() {
  [ "${KOI_IS_PROMOTED:-0}" = 1 ]
}

# In `promote`, and in the master's `status`: whether the lease for this promotion still holds. Ask just before a step
# that only the master may take. True if no koi-runner has set KOI_LEASE.
koi_has_lease() {
  [ -n "${KOI_LEASE:-}" ] || return 0
  read -r koi_leased koi_over koi_maintenance <"$KOI_LEASE/lease" || return 1
  if [ "$koi_leased" != "$KOI_EPOCH" ] || [ -e "$KOI_LEASE/lock.$koi_leased" ]; then return 1; fi
  if [ "$koi_maintenance" = 1 ]; then return 0; fi
  read -r koi_now _ </proc/uptime && [ "${koi_now%.*}${koi_now#*.}9" -lt "$koi_over" ]
}

# In `status`: reports how much data this host has. koi prefers the host with the most data as master. The argument is
# up to 8 whole numbers with dots between them, compared one after the other.
koi_tell_data() { # 3.16777216
  case $1 in
    '' | *[!0-9.]* | .* | *. | *..* | *.*.*.*.*.*.*.*.*)
      koi_complain "koi_tell_data expects up to 8 whole numbers separated by dots, not \"$1\""
      return 1
      ;;
  esac
  koi_can_tell koi_tell_data || return 0
  # Usually the text has not changed. Then this starts no process.
  koi_told=''
  if [ -e "$KOI_TELL/data" ]; then IFS= read -r koi_told <"$KOI_TELL/data" || :; fi
  [ "$koi_told" = "$1" ] || koi_write data "$1"
}

# In `promote`, before it has changed anything: ends the script, and has another host promoted instead. This host has
# not failed. koi asks it again when all hosts have declined.
#
# In `before-demote`: ends the script, and has the switchover to KOI_SUCCESSOR given up. The master stays. Other
# demotions, and a forced switchover, continue.
koi_decline() { # why
  printf '%s\n' "$1"
  if koi_can_tell koi_decline; then koi_write declined "$1" || :; fi
  exit "$KOI_EXIT_DECLINED"
}

# On the master, also in `demote`: stores a text in the cluster. All hosts get it in KOI_VALUE, the next master too.
koi_keep() { # up to 1024 bytes
  # This subshell counts bytes: with LC_ALL=C each byte is a character.
  if ! (LC_ALL=C && [ "${#1}" -le 1024 ]); then
    koi_complain 'koi_keep can store at most 1024 bytes'
    return 1
  fi
  koi_can_tell koi_keep || return 0
  koi_write value "$1"
}

# The next five are for services that replicate their data: koi then chooses a master that has every confirmed commit.
# examples/replicated-data/README.md describes when to call each.
#
# In `status`, while KOI_SEAL is 1: reports that this service has stopped following any master, and has all data up to
# this position on disk. In `demote`, after the master has shut down in order: reports the last position of its data.
koi_tell_position() { # 3.16777216
  koi_tell_replication koi_tell_position "position $1"
}

# In `status`: reports that this host follows the present master or is it, and has all data up to this position on disk.
# If it later seals with less, as after its disk was set back to a snapshot, that does not count as a seal.
koi_tell_durable() { # 3.16777216
  koi_tell_replication koi_tell_durable "durable $1"
}

# In `status` on the master: reports whether commits wait for replicas, and which hosts keep up.
koi_tell_replicas() { # available, strict or off; hosts
  koi_tell_replication koi_tell_replicas "replicas $*"
}

# In `status` on the master: confirms that commits now wait for majorities of KOI_IN_SYNC and KOI_IN_SYNC_NEXT, and that
# a majority of KOI_IN_SYNC_NEXT has all commits that were confirmed before.
koi_confirm_set() {
  koi_tell_replication koi_confirm_set "in-force $KOI_IN_SYNC_NUMBER"
}

# In `status` on a standby: allows this host to become master without commits that only other hosts have.
koi_accept_loss() {
  koi_tell_replication koi_accept_loss accept-loss
}

# In any program of a promoted service, also during `promote`, `demote` and maintenance: reports that this primary has
# every confirmed commit, has lost all its standbys, and that its writes wait. Repeat it about once a second, until
# koi_may_write_alone is true or a standby is back.
koi_tell_stalled() {
  koi_can_tell koi_tell_stalled || return 0
  (umask 077 && printf '' >"$KOI_TELL/stalled") && koi_ask_status
}

# In any program of a service: whether the electors have recorded that this host alone is in sync. Only then may a
# primary confirm commits without a standby. False if KOI_TELL is not set.
koi_may_write_alone() {
  [ -n "${KOI_TELL:-}" ] && [ -e "$KOI_TELL/alone" ]
}

# In `status`: reports that this host is a read replica. Commits do not wait for it, and it is not chosen as master.
koi_tell_read_replica() { # unready, serving, delayed or paused
  koi_tell_replication koi_tell_read_replica "read-replica $1"
}

# In `status`: reports settings or a release that take effect only after a restart of the service. A status that does
# not report them takes them back.
koi_tell_pending() { # max_connections
  koi_can_tell koi_tell_pending || return 0
  # koi-runner empties the file. So only the first report starts a process.
  if [ -e "$KOI_TELL/pending" ]; then
    printf '%s' "${1:-}" >"$KOI_TELL/pending"
  elif [ -n "${1:-}" ]; then
    koi_write pending "$1"
  fi
}

# The next four report the service's health in `status`, with any exit code. A status that does not repeat a report
# takes it back.
#
# Reports a named check, and how many milliseconds ago it was tried. A host with a failed check does not count as ready.
# A hyphen in place of that number says that there is no recent result, and so does a text that starts with
# "has not been tried". Three names imply what the check prevents: disk-takes-writes prevents serving,
# serves-same-clients prevents some-clients, and configuration-starts prevents restart.
koi_tell_check() { # disk-takes-writes; passed, warning or failed; 1200; the cause and its remedy; what it prevents
  koi_is_name koi_tell_check disk-takes-writes "${1:-}" || return 1
  case ${2:-} in
    passed | warning | failed) ;;
    *)
      koi_complain "koi_tell_check expects passed, warning or failed, not \"${2:-}\""
      return 1
      ;;
  esac
  [ "${3:-}" = - ] || koi_is_number koi_tell_check milliseconds "${3:-}" || return 1
  koi_tell_health koi_tell_check "check $1 $2 $3 ${4:-}" || return
  [ -z "${5:-}" ] || [ "$2" = passed ] || koi_tell_health koi_tell_check "prevents $1 $5"
}

# On the master: reports how many bytes a standby does not have on disk yet, and how many it has not replayed yet.
koi_tell_lag() { # host, bytes, bytes if known
  case ${1:-} in
    '' | *[!A-Za-z0-9._-]*)
      koi_complain "koi_tell_lag expects a host name, not \"${1:-}\""
      return 1
      ;;
  esac
  koi_is_number koi_tell_lag bytes "${2:-}" && koi_is_number koi_tell_lag bytes "${3:-0}" || return 1
  koi_tell_health koi_tell_lag "lag $1 $2 ${3:--}"
}

# Reports long work, and how many of its bytes are done.
koi_tell_progress() { # is copying the data from a; bytes done, if known; bytes in all, if known
  koi_is_number koi_tell_progress bytes "${2:-0}" && koi_is_number koi_tell_progress bytes "${3:-0}" || return 1
  koi_tell_health koi_tell_progress "progress ${2:--} ${3:--} ${1:-}"
}

# On a standby: reports how long this service would need if the master's host died now. The backlog is work that
# continues by itself while koi waits for the end of the lease. The promotion is the time of `promote` after that.
koi_tell_takeover() { # backlog in milliseconds; promotion in milliseconds; the largest part and its remedy
  koi_is_number koi_tell_takeover milliseconds "${1:-}" || return 1
  koi_is_number koi_tell_takeover milliseconds "${2:-}" || return 1
  koi_tell_health koi_tell_takeover "takeover $1 $2 ${3:-}"
}

# In any script: names the rule that has decided how it ends. `koi-admin why -o wide` shows it.
koi_tell_rule() { # follows-the-master
  koi_is_name koi_tell_rule follows-the-master "${1:-}" || return 1
  koi_tell_health koi_tell_rule "rule $1"
}

# Makes koi run `status` at once. Programs that the service has started can call this, too.
koi_ask_status() {
  koi_can_tell koi_ask_status || return 0
  (umask 077 && printf '' >"${KOI_TELL%/*}/ask/${KOI_TELL##*/}")
}

# In `status`: koi runs the next one only after so many milliseconds, because a program of the service watches it
# meanwhile, and calls koi_ask_status when something changes.
koi_rest() { # 10000
  case $1 in
    '' | *[!0-9]* | ??????????*)
      koi_complain "koi_rest expects milliseconds such as 10000, not \"$1\""
      return 1
      ;;
  esac
  koi_can_tell koi_rest || return 0
  (umask 077 && printf '%s' "$1" >"$KOI_TELL/rest")
}

# In `start`, `promote`, `before-demote`, `demote`, `stop` and `status`: gives the script so many milliseconds from now
# on, even if KOI_TIME ends earlier. The script can call this again while it makes progress. Fails if the configuration
# sets a limit, or if the lease is lost.
koi_need_time() { # 60000
  case $1 in
    '' | *[!0-9]* | ??????????*)
      koi_complain "koi_need_time expects milliseconds such as 60000, not \"$1\""
      return 1
      ;;
  esac
  if [ -n "${KOI_TIME_SET:-}${KOI_HURRY:-}" ] || [ "${KOI_REASON:-}" = lost-lease ]; then return 1; fi
  koi_can_tell koi_need_time || return 0
  read -r koi_now koi_told </proc/uptime
  koi_write until "$(((${koi_now%.*} + 1) * 1000 + $1))"
}

# Names a cgroup that is killed whenever koi kills the service, until its next `stop` has succeeded.
koi_kill_cgroup() { # /system.slice/x.service, below the mount of the cgroups
  case $1 in
    *"
"* | [!/]* | / | '')
      koi_complain "koi_kill_cgroup expects a path such as /system.slice/x.service, not \"$1\""
      return 1
      ;;
  esac
  koi_can_tell koi_kill_cgroup || return 0
  if [ -e "$KOI_TELL/cgroups" ]; then
    while IFS= read -r koi_told; do
      [ "$koi_told" != "$1" ] || return 0
    done <"$KOI_TELL/cgroups"
  fi
  (umask 077 && printf '%s\n' "$1" >>"$KOI_TELL/cgroups")
}

# The functions above use the following ones.

koi_can_tell() { # which of them
  [ -z "${KOI_TELL:-}" ] || return 0
  koi_complain "$1 has no effect: KOI_TELL, the directory in which scripts report to koi-runner, is not set"
  return 1
}

# Replaces the file by a rename, so that readers find the old text or the new one, never a part. koi-runner warns
# of files that other users can read.
koi_write() { # name, text
  (umask 077 && printf '%s' "$2" >"$KOI_TELL/.$1.$$") && mv -f "$KOI_TELL/.$1.$$" "$KOI_TELL/$1"
}

# Adds a line, since one script can make several such reports.
koi_tell_replication() { # which of them, line
  # The text may come from a server, and a second line in it would be a report of its own.
  case $2 in
    *"
"*)
      koi_complain "$1 expects a single line of text"
      return 1
      ;;
  esac
  koi_can_tell "$1" || return 0
  if [ ! -e "$KOI_TELL/replication" ]; then (umask 077 && : >>"$KOI_TELL/replication") || return 1; fi
  printf '%s\n' "$2" >>"$KOI_TELL/replication"
}

# Adds a line, and starts no process. A line break becomes a space, since refusing the text would hide a failed check.
koi_tell_health() { # which of them, line
  koi_can_tell "$1" || return 0
  # koi-runner creates and empties the file. Without that, the file would grow for ever.
  [ -e "$KOI_TELL/health" ] || return 0
  koi_told=$2 koi_break='
'
  while :; do
    case $koi_told in
      *"$koi_break"*) koi_told="${koi_told%%"$koi_break"*} ${koi_told#*"$koi_break"}" ;;
      *) break ;;
    esac
  done
  printf '%s\n' "$koi_told" >>"$KOI_TELL/health"
}

koi_is_name() { # which of them, example, text
  koi_told=$3
  # In some locales the range of the lower-case letters has capitals in it.
  case $koi_told in -* | *[!abcdefghijklmnopqrstuvwxyz0-9-]*) koi_told='' ;; esac
  if [ -z "$koi_told" ] || [ "${#koi_told}" -gt 64 ]; then
    koi_complain "$1 expects a name such as $2, not \"$3\""
    return 1
  fi
}

koi_is_number() { # which of them, unit, text
  case $3 in
    '' | *[!0-9]*)
      koi_complain "$1 expects a whole number of $2, not \"$3\""
      return 1
      ;;
  esac
}

koi_complain() { # sentence
  printf '%s\n' "$1" >&2
}
