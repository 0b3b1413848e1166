#!/bin/bash
# Writes to SQLite, Git and Dovecot in /var/lib/app without a pause. Each confirmed write is printed on the console,
# which the test reads outside of the host. `writers.sh list` prints the same words for what the volume has.
cd /var/lib/app || exit
read -r run </proc/sys/kernel/random/uuid
run=${run%%-*}
export GIT_{AUTHOR,COMMITTER}_NAME=writer GIT_{AUTHOR,COMMITTER}_EMAIL=writer@example.org

# Starts no process, which is slow in these kernels.
exec {never}<> <(:)
pause() { read -r -t "$1" -u "$never" || :; }

confirm() { echo "<confirmed $*>" >/dev/console; }

write_rows() {
  coproc sqlite3 -bail -cmd '.timeout 30000' -cmd 'pragma synchronous = full' rows.db
  for ((n = 0; n < 1000000; n++)); do
    echo "insert into rows values ('$run-$n', randomblob(300)); select 'done';" >&"${COPROC[1]}"
    read -r -u "${COPROC[0]}" answer && [ "$answer" = 'done' ] || return
    confirm row "$run-$n"
    pause 0.1
  done
}

write_commits() {
  cd repository || return
  # Git leaves these when it is killed.
  find .git -name '*.lock' -delete
  for ((n = 0; n < 1000000; n++)); do
    echo "$run-$n" >file
    # Git syncs its files, but not the renaming of a branch's file.
    git -c core.fsync=all -c gc.auto=0 -c maintenance.auto=false commit -q -m "$run-$n" file &&
      sync .git/refs/heads || return
    confirm commit "$run-$n"
    pause 2
  done
}

ask_imap() { # command. Prints the answer, and fails unless that is OK.
  printf 'x %s\r\n' "$1" >&"$imap"
  while read -r -u "$imap" answer; do
    [[ $answer != 'x '* ]] || { [[ $answer = 'x OK'* ]] && return || return 1; }
    echo "${answer%$'\r'}"
  done
  return 1
}

log_in() {
  for _ in {1..100}; do
    { exec {imap}<>/dev/tcp/127.0.0.1/143; } 2>/dev/null && break
    pause 0.2
  done
  ask_imap 'login writer secret'
}

write_mails() {
  # Dovecot would wait two minutes for the lock of a killed process on another host.
  rm -f mail/*.lock
  log_in >/dev/null || return
  for ((n = 0; n < 1000000; n++)); do
    while [ -e /run/no-mail ]; do pause 0.2; done
    printf -v mail 'Subject: %s\r\n\r\nHello.\r\n' "$run-$n"
    ask_imap "append inbox {${#mail}+}"$'\r\n'"$mail" >/dev/null &&
      [[ $answer =~ APPENDUID\ ([0-9]+)\ ([0-9]+) ]] || return
    confirm mail "${BASH_REMATCH[1]} ${BASH_REMATCH[2]} $run-$n"
    pause 1
  done
}

list() {
  set -e -o pipefail
  [ "$(sqlite3 -cmd '.timeout 30000' rows.db 'pragma integrity_check')" = ok ]
  sqlite3 -cmd '.timeout 30000' rows.db "select 'row ' || name from rows"
  # Without a fixed commit, fsck stumbles over those that the writer makes meanwhile.
  git -C repository fsck --no-dangling --no-progress --no-reflogs "$(git -C repository rev-parse HEAD)" >&2
  git -C repository log --format='commit %s'
  log_in >/dev/null
  { ask_imap 'examine inbox' && ask_imap 'uid fetch 1:* body.peek[header.fields (subject)]'; } | awk '
    match($0, /UIDVALIDITY [0-9]+/) { validity = substr($0, RSTART + 12, RLENGTH - 12) }
    match($0, /\(UID [0-9]+/) { uid = substr($0, RSTART + 5, RLENGTH - 5) }
    /^Subject: / { print "mail", validity, uid, $2 }'
}

case ${1:-} in
  list) list ;;
  *)
    write_rows &
    write_commits &
    write_mails &
    wait -n
    exit 1
    ;;
esac
