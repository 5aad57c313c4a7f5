# The agent on a host: injects faults, and undoes them when the harness is gone. For any POSIX shell on Linux.
#
# Three kinds of process run these functions:
#
#   the agent     The shell that `exec` starts. Its standard input is its script: first this text, then one line for each request.
#                 Once the host is open, the agent only writes files and starts jobs, so it always has time for a heartbeat.
#   a job         Carries out one request, in a session of its own.
#   the watchdog  Waits until the agent closes, leaves or gets no heartbeat for a lease. Then it undoes everything and frees the lock.
#
# Each of them outlives its children. An orphan would become a child of process 1, which in a container may be the server under test, and
# PostgreSQL takes a child that dies of a signal for a crashed backend.
#
# Each line for the harness is "@TOKEN@ ID line TEXT" or "@TOKEN@ ID end RESULT", where ID names the request. The results are worded in
# errors.ts. A process is written as PID:STARTTIME, so that a reused pid is never taken for it.
#
# The files in $dir, where JOB is job-TOKEN-ID and KEY stands for a node:
#
#   agent.sh, run, beat          this text, the id of the run, and the number of heartbeats
#   active-TOKEN                 while it exists, jobs may act
#   closing                      asks the watchdog to finish, and has the id of that request
#   JOB.pid, .kill, .rules, ...  the arguments of a job. In files they need no quoting, and `pgrep -f` does not find them
#   JOB.runs-KIND                the process of a job
#   undo-cuts                    our nftables table may exist
#   undo-pause-KEY               the processes that may be stopped
#   undo-kill-KEY.start, ...     the node may be down, and these are its commands
#
# The harness sets $token and the limits in seconds: $lease_s, $signal_s and $start_s. For a container it appends container.sh, which
# replaces some of these functions.

PATH=$PATH:/usr/sbin:/sbin

# ---- The agent ----

# Carries out the requests. Unlike a shell that waits for more of its script, `read` lets a trap run.
serve() {
  trap leave HUP INT TERM PIPE
  while IFS= read -r request; do eval "$request"; done
  leave
}

# Lets the watchdog undo everything, and ends after it and all jobs.
leave() {
  trap : HUP INT TERM PIPE
  if [ -n "$watchdog" ] && [ -e "$dir/active-$token" ]; then
    rm -f "$dir/active-$token"
    is_alive "$watchdog" || start_watchdog
  fi
  exec 8<&- 9<&-
  until wait; do :; done
  exit
}

# Reports the mark, and writes nothing. $2 is the command that prints it.
read_mark() {
  id=$1
  if mark=$(printf '%s\n' "$2" | sh); then result=ok; else result=failed; fi
  printf '%s\n' "$mark" | relay
  say end $result
}

check_tools() {
  id=$1 watchdog=
  for tool in flock setsid cat cp grep id ls mkdir mv rm sleep tail; do
    command -v $tool > /dev/null || { refuse no-tool $tool; return; }
  done
  sleep 0.001 2> /dev/null || { refuse no-tool 'a sleep that takes fractions of a second'; return; }
  identify $$ || { refuse no-tool /proc; return; }
  agent=$process
  # Tells whether a host has restarted between two connections.
  identify 1
  say line "$process"
  say end ok
}

# Waits for a run that is ending, and refuses one whose heartbeats go on. $2 is the id of our run, and $3 ends the name of $dir.
take_lock() {
  id=$1
  user=$(id -u)
  if [ "$user" = 0 ] && [ -w /run ]; then dir=/run/faultline$3; else dir=/tmp/faultline-$user$3; fi
  read_clock
  began=$now ending_at=$now changes=0 last_beat=
  while :; do
    if lock_for_all_users; then
      # The lock on the folder matters if containers share that folder.
      make_folder || { refuse bad-folder "$dir"; return; }
      exec 9< "$dir"
      flock -n 9 && break
    fi
    holder=$(cat "$dir/run" 2> /dev/null)
    holder_may_end || { refuse held "$holder"; return; }
    sleep 0.1
  done
  rm -f "$dir"/active-* "$dir/agent.sh" "$dir/closing"
  { printf '%s\n' "$2" > "$dir/run" && printf '%s\n' "$source" > "$dir/agent.sh"; } || { refuse bad-folder "$dir"; return; }
  say end ok
}

# The lock on /proc needs no file.
lock_for_all_users() {
  exec 8< /proc
  flock -n 8
}

# The agent may still have these files open, if it waits for a frozen harness to read its output.
free_locks() {
  flock -u 9
  flock -u 8
}

# The undo files are commands that we run, so no other user may be able to write them.
make_folder() {
  mkdir -m 700 "$dir" 2> /dev/null
  [ -O "$dir" ] || return 1
  case $(ls -ld "$dir") in drwx--[-S]---*) ;; *) return 1 ;; esac
}

# A holder without `active` is undoing its faults, which may take as long as a start. Any other ends within a lease, or not soon.
holder_may_end() {
  if read -r beat 2> /dev/null < "$dir/beat" && [ "$beat" != "$last_beat" ]; then
    last_beat=$beat
    changes=$((changes + 1))
  fi
  read_clock
  if [ -n "$holder" ] && ! exists "$dir"/active-*; then ending_at=$now; fi
  [ $changes -lt 5 ] && [ $((now - ending_at)) -lt $(((lease_s + 2) * 100)) ] && [ $((now - began)) -lt $((start_s * 100)) ]
}

# Finishes what an earlier run has left, if its watchdog was killed too, and starts ours.
activate() {
  id=$1
  if exists "$dir"/undo-* || has_table < /dev/null; then say line repaired; fi
  problems=$(undo_all < /dev/null)
  [ -z "$problems" ] || { refuse left-over "$problems"; return; }
  beats=0
  echo > "$dir/active-$token"
  start_watchdog
  say end ok
}

start_watchdog() {
  spawn watch_agent "$agent"
  identify $!
  watchdog=$process
}

heartbeat() {
  id=0
  if [ -e "$dir/active-$token" ]; then
    beats=$((beats + 1))
    echo $beats > "$dir/beat"
    if ! is_alive "$watchdog" && [ -e "$dir/active-$token" ]; then
      say end watchdog-died
      leave
    fi
  fi
  # Makes the shell forget its finished jobs.
  jobs > /dev/null
  say line alive
}

# Stores the text $3 as the argument $2 of the job $1.
put() {
  printf '%s\n' "$3" > "$dir/job-$token-$1.$2"
}

# Arguments: those of `run_job`.
submit() {
  spawn run_job "$@" 8<&- 9<&-
}

unwritable() {
  id=$1
  refuse bad-folder "$dir"
}

# The watchdog answers. From now on it alone holds the lock, so the lock is free when the answer arrives.
close_host() {
  echo "$1" > "$dir/closing" || leave
  exec 8<&- 9<&-
}

# Calls a function of this file in a new session, which no signal to our process group reaches.
spawn() {
  setsid sh "$dir/agent.sh" "$token" "$dir" "$lease_s" "$signal_s" "$start_s" "$@" < /dev/null &
}

# ---- Jobs ----

# What a shell of a job does at the signal of `kill_leaves`, or when it reports a killed child to a reader that is gone.
end_after_children='wait; exit 1'

# Arguments: the id of the request, the kind of job (act, kill, follow or start-KEY), a function below, and its arguments.
# A job registers before it checks for `active`, and the watchdog removes `active` before it looks for jobs. So either the job does nothing,
# or the watchdog finds it.
run_job() {
  id=$1
  job=$dir/job-$token-$1
  trap "$end_after_children" CONT PIPE
  identify $$
  echo "$process" > "$job.runs-$2" || { unwritable "$id"; return; }
  shift 2
  result=ok
  if [ -e "$dir/active-$token" ]; then "$@"; else result=inactive; fi
  rm -f "$job".*
  say end "$result"
}

# Sets the result of the job to $1, and reports $2.
fail() {
  result=$1
  [ -z "$2" ] || printf '%s\n' "$2" | relay
  return 1
}

# Ends the job $1, for which the harness waits no longer. A start command goes on, because it may be the node itself.
cancel() {
  kill_sessions "$dir/job-$token-$1".runs-kill
  end_sessions "$dir/job-$token-$1".runs-act
  end_shells "$dir/job-$token-$1".runs-start-*
  rm -f "$dir/job-$token-$1".*
}

check_nft() {
  command -v nft > /dev/null || { fail no-nft; return; }
  said=$(nft -c -f "$job.rules" 2>&1) || fail nft-failed "$said"
}

list_addresses() {
  print_addresses /proc/net
}

# Prints IPv4 addresses as they are, and IPv6 addresses as 32 hexadecimal digits. $1 is the folder of a network in /proc.
print_addresses() {
  grep -e '-- ' -e '/32 host LOCAL' "$1/fib_trie" | while read -r first second _; do
    if [ "$first" = /32 ]; then say line "$address"; else address=$second; fi
  done
  cat "$1/if_inet6" 2> /dev/null | while read -r address _; do say line "$address"; done
}

list_sockets() {
  if [ -e "$job.pid" ]; then find_node && print_sockets_of "${node%:*}"; else print_sockets /proc/net; fi
}

# Prints the sockets in the network of the process $1, its user, and the files that it and its descendants have open, if we may see them.
print_sockets_of() {
  print_sockets "/proc/$1/net"
  say line "$(grep -s '^Uid:' "/proc/$1/status")"
  generation=$1
  while [ -n "$generation" ]; do
    for pid in $generation; do ls -l "/proc/$pid/fd" 2> /dev/null; done | grep -o 'socket:.[0-9]*' | relay
    generation=$(find_children $generation)
  done
}

# Leaves out the state 06, of connections that have ended.
print_sockets() {
  for protocol in tcp tcp6 udp udp6; do
    grep -sv -e ' 06 0' -e local_address "$1/$protocol" | while read -r _ near far state _ _ _ owner _ inode _; do
      say line "$protocol $near $far $state $owner $inode"
    done
  done
}

set_cuts() {
  echo > "$dir/undo-cuts" || { fail bad-folder "$dir"; return; }
  said=$(nft -f "$job.rules" 2>&1) || fail nft-failed "$said"
}

read_counters() {
  said=$(nft list counters table inet faultline 2>&1) || { fail nft-failed "$said"; return; }
  printf '%s\n' "$said" | relay
}

report_process() {
  find_node && say line "$node"
}

# Fails if the node cannot be paused.
check_node() {
  find_node && check_reach
}

pause_node() {
  find_node && check_reach && pause_tree "$1"
}

# Reports the pids, for the command that resumes them.
pause_tree() {
  if stop_tree "$dir/undo-pause-$1"; then
    while read -r each; do say line "${each%:*}"; done < "$dir/undo-pause-$1"
    return
  fi
  resume_tree "$dir/undo-pause-$1"
  [ "$result" != ok ] || fail not-stopped "$moving"
}

resume_node() {
  resume_tree "$dir/undo-pause-$1"
}

kill_node() {
  find_node || return
  [ -e "$job.kill" ] || check_reach || return
  note_kill "$1" || return
  if [ -e "$job.kill" ]; then kill_by_command "$dir/undo-pause-$1"; else kill_tree "$dir/undo-pause-$1"; fi
}

note_kill() {
  [ -e "$job.start" ] || return 0
  undo=$dir/undo-kill-$1
  { cp "$job.name" "$undo.name" && cp "$job.pid" "$undo.pid" && mv "$job.start" "$undo.start"; } || fail bad-folder "$dir"
}

# The tree is stopped first, so that no child escapes between our look and the signal. SIGKILL also ends a process that did not stop.
kill_tree() {
  stop_tree "$1"
  [ "$result" = ok ] || { resume_tree "$1"; return; }
  victims=$(cat "$1")
  for victim in $victims; do
    if is_alive "$victim"; then kill -KILL "${victim%:*}"; fi
  done
  if await "$signal_s" are_gone $victims; then rm -f "$1"; else fail not-gone "${node%:*}"; fi
}

# A paused process handles no SIGTERM, and the command may wait for that. So a pause ends after the command, or after a second of it.
kill_by_command() {
  sh "$job.kill" > "$job.out" 2>&1 &
  killer=$!
  if [ -e "$1" ] && identify $killer; then await 1 are_gone "$process"; fi
  resume_tree "$1"
  wait $killer
  code=$?
  await "$signal_s" are_gone "$node" && return
  if [ $code = 0 ]; then fail not-gone "${node%:*}"; else fail "exit $code" "$(tail -n 5 "$job.out")"; fi
}

start_node() {
  run_start "$job" || { fail "exit $?" "$(tail -n 5 "$job.out")"; return; }
  rm -f "$dir/undo-kill-$1".*
}

# Runs $1.start. The output goes to a file, so a daemon that inherits it holds none of our pipes. As a background command, a job ignores
# SIGINT and SIGQUIT, and only GNU's `env` can keep the daemon from inheriting that.
run_start() {
  with_signals='env --default-signal=INT,QUIT'
  $with_signals true 2> /dev/null || with_signals=
  $with_signals sh "$1.start" > "$1.out" 2>&1
}

follow_logs() {
  {
    sh -c "trap '$end_after_children' CONT PIPE; . \"\$0\"" "$job.logs" 2>&1
    echo $? > "$job.code"
  } | relay
  read -r code < "$job.code"
  result="exit $code"
}

# Sets $node to the process that the pid command names. `pgrep` and `cat` fail if the node is down, so most exit codes mean nothing.
find_node() {
  printed=$(sh "$job.pid" 2> "$job.out")
  case $? in 126 | 127) fail bad-pid-command "$(tail -n 5 "$job.out")"; return ;; esac
  case $printed in *[!0-9[:space:]]*) fail not-a-pid "$printed"; return ;; esac
  set -- $printed
  [ $# -le 1 ] || { fail several-pids "$*"; return; }
  identify "${1:-0}" || { fail down; return; }
  node=$process
}

# Fails if we may not signal the node, or would signal ourselves with its descendants.
check_reach() {
  [ "${node%:*}" -ne 1 ] || { fail pid-1; return; }
  kill -0 "${node%:*}" 2> /dev/null || { fail not-permitted "${node%:*}"; return; }
  parent=$PPID
  while identify "$parent"; do
    [ "$process" != "$node" ] || { fail own-ancestor "${node%:*}"; return; }
  done
}

# Stops $node and its descendants, and lists each in the file $1 before its signal. Children are looked for when their parents have stopped,
# so none is born unseen. Fails if some threads did not stop, and then names their processes in $moving.
stop_tree() {
  generation=${node%:*} moving=
  while [ -n "$generation" ]; do
    parents=
    for pid in $generation; do
      identify "$pid" || continue
      echo "$process" >> "$1" || { fail bad-folder "$dir"; return; }
      kill -STOP "$pid" 2> /dev/null
      parents="$parents $pid"
    done
    [ -n "$parents" ] || break
    # After one wait in vain the pause has failed, and a kill needs no more.
    [ -n "$moving" ] || await "$signal_s" are_stopped $parents || moving=$parents
    generation=$(find_children $parents)
  done
  is_alive "$node" || { fail down; return; }
  [ -z "$moving" ]
}

are_stopped() {
  for each in "$@"; do
    if grep -qs '^State:[[:space:]]*[^TtZX[:space:]]' /proc/"$each"/task/*/status; then return 1; fi
  done
}

# Children go first, because a parent like `sudo` stops itself when it sees a stopped child.
resume_tree() {
  [ -e "$1" ] || return 0
  stopped=
  while read -r each; do stopped="$each $stopped"; done < "$1"
  for each in $stopped; do
    if is_alive "$each"; then kill -CONT "${each%:*}" 2> /dev/null; fi
  done
  rm -f "$1"
}

# ---- The watchdog ----

# $1 is the process of the agent.
watch_agent() {
  # Handlers, because the commands that we run would inherit ignored signals.
  trap : HUP INT TERM PIPE
  exec 2> /dev/null
  wait_for_end "$1"
  rm -f "$dir/active-$token"
  messenger=
  if [ "$ending" != closed ]; then
    # A write blocks if the harness is frozen, so another process does it.
    id=0
    say end "$ending" 8<&- 9<&- &
    identify $! && messenger=$process
    exec > /dev/null
    if is_alive "$1"; then kill -TERM "${1%:*}"; fi
  fi
  problems=$(undo_all)
  if [ -z "$problems" ]; then rm -rf "$dir"; fi
  free_locks
  if [ "$ending" != closed ]; then
    await 1 are_gone $messenger || kill -KILL "${messenger%:*}"
    wait
  elif [ -z "$problems" ]; then
    say end ok
  else
    refuse not-undone "$problems"
  fi
}

# Sets $ending. For a request to close, it also sets $id.
wait_for_end() {
  last_beat=
  read_clock
  heard_at=$now
  while :; do
    ending=closed
    [ -s "$dir/closing" ] && read -r id < "$dir/closing" && return
    ending=agent-died
    is_alive "$1" && [ -e "$dir/active-$token" ] || return
    read_clock
    if read -r beat < "$dir/beat" && [ "$beat" != "$last_beat" ]; then
      last_beat=$beat
      heard_at=$now
    fi
    ending=expired
    [ $((now - heard_at)) -lt $((lease_s * 100)) ] || return
    sleep 0.2
  done
}

# Prints what could not be undone, and keeps those undo files for the next run. Jobs end first, so that none acts after its undo.
undo_all() {
  # An engine may carry out a request whose command was killed, so short jobs get time to finish.
  await 3 jobs_are_gone "$dir"/job-*.runs-act
  kill_sessions "$dir"/job-*.runs-kill && end_sessions "$dir"/job-*.runs-act ||
    echo 'a command of a fault could not be ended, and may still take effect'
  undo_cuts > /dev/null
  undo_pauses
  end_sessions "$dir"/job-*.runs-follow
  undo_kills
  # The network of a container can be entered only while that runs.
  undo_cuts
  rm -f "$dir"/job-*
}

# A table can outlive its undo file, as in a pod whose container has ended.
undo_cuts() {
  [ -e "$dir/undo-cuts" ] || has_table || return 0
  if said=$(nft 'add table inet faultline; delete table inet faultline' 2>&1); then
    rm -f "$dir/undo-cuts"
  else
    echo "the rules of a partition could not be deleted ($dir/undo-cuts): $said. Run: $(nft_command) delete table inet faultline"
  fi
}

has_table() {
  nft list tables 2> /dev/null | grep -qx 'table inet faultline'
}

# How a person runs `nft` for this host.
nft_command() {
  echo nft
}

undo_pauses() {
  for file in "$dir"/undo-pause-*; do resume_tree "$file"; done
}

# The nodes start at the same time, because the start command of one may wait for another.
undo_kills() {
  await "$start_s" jobs_are_gone "$dir"/job-*.runs-undo
  for file in "$dir"/undo-kill-*.start; do
    [ -e "$file" ] || continue
    spawn start_again "${file%.start}" > /dev/null 2>&1 8<&- 9<&-
    if identify $!; then echo "$process" > "$dir/job-$token-undo$!.runs-undo"; fi
  done
  await "$start_s" jobs_are_gone "$dir"/job-*.runs-undo "$dir"/job-*.runs-start-*
  end_shells "$dir"/job-*.runs-undo "$dir"/job-*.runs-start-*
  wait
  for file in "$dir"/undo-kill-*.start; do
    [ -e "$file" ] || continue
    said=$(tail -n 5 "${file%.start}.out" 2> /dev/null)
    echo "the start command of $(cat "${file%.start}.name") failed or did not end${said:+: }$said. Run: sh $file"
  done
}

# Undoes the kill whose files begin with $1, unless a start that is in flight does. If the node runs, a failed start command does no harm.
start_again() {
  await "$start_s" jobs_are_gone "$dir"/job-*.runs-start-"${1##*-}" || return
  [ -e "$1.start" ] || return
  if run_start "$1" || identify "$(sh "$1.pid")"; then rm -f "$1".*; fi
}

# Ends all processes of the jobs in these files, children first. A job that still goes on is killed at once.
end_sessions() {
  find_sessions "$@"
  await 2 kill_leaves || await "$signal_s" kill_members
}

# For the user's command of a kill, which must not get to its next step.
kill_sessions() {
  find_sessions "$@"
  await "$signal_s" kill_members
}

find_sessions() {
  sessions=
  for file in "$@"; do
    if read -r leader 2> /dev/null < "$file" && is_alive "$leader"; then sessions="$sessions${sessions:+|}${leader%:*}"; fi
  done
}

# Sets $members to the processes of $sessions. Fails if there are none.
find_members() {
  [ -n "$sessions" ] || return 1
  members=$(find_pids stat "\\) [^ZX] [0-9]+ [0-9]+ ($sessions) ")
  [ -n "$members" ]
}

# Succeeds if $sessions had no member left. Kills those without children, while all are stopped so that none gets one.
kill_leaves() {
  find_members || return 0
  kill -STOP $members 2> /dev/null
  for member in $members; do
    [ -n "$(find_children "$member")" ] || kill -KILL "$member" 2> /dev/null
  done
  kill -CONT $members 2> /dev/null
  return 1
}

# Succeeds if $sessions had no member left. A job's shell dies first, so that it does not go on when its command has ended.
kill_members() {
  find_members || return 0
  for member in $members; do
    case "|$sessions|" in *"|$member|"*) kill -KILL "-$member" 2> /dev/null ;; esac
  done
  kill -KILL $members 2> /dev/null
  return 1
}

# Kills the shells of the jobs in these files, and leaves their commands running.
end_shells() {
  for file in "$@"; do
    if read -r leader 2> /dev/null < "$file" && is_alive "$leader"; then kill -KILL "${leader%:*}"; fi
  done
}

jobs_are_gone() {
  for file in "$@"; do
    if read -r leader 2> /dev/null < "$file" && is_alive "$leader"; then return 1; fi
  done
}

# ---- Output, processes and time ----

# A pipe keeps a write of up to 4096 bytes in one piece, so the lines of different jobs do not mix.
say() {
  printf '@%s@ %s %s %.4000s\n' "$token" "$id" "$1" "$2"
}

relay() {
  while IFS= read -r text || [ -n "$text" ]; do say line "$text"; done
}

# Ends the request with the result $1, and reports $2.
refuse() {
  printf '%s\n' "$2" | relay
  say end "$1"
}

# Sets $process and $parent for the pid $1. Fails if the process has ended. A zombie has ended when its other threads have too.
identify() {
  process=
  read -r stat 2> /dev/null < "/proc/${1:-0}/stat" || return 1
  set -- "$1" ${stat##*) }
  case $2 in Z | X) [ "${19}" -gt 1 ] || return 1 ;; esac
  parent=$3
  process=$1:${21}
}

is_alive() {
  identify "${1%:*}" && [ "$process" = "$1" ]
}

are_gone() {
  for each in "$@"; do
    if is_alive "$each"; then return 1; fi
  done
}

find_children() {
  pattern=
  for each in "$@"; do pattern="$pattern${pattern:+|}$each"; done
  find_pids status "^PPid:[[:space:]]*($pattern)\$"
}

# Prints the pids whose file $1 in /proc has a line that matches $2.
find_pids() {
  for found in $(grep -lsE "$2" /proc/[0-9]*/"$1"); do
    found=${found#/proc/}
    echo "${found%/*}"
  done
}

exists() {
  [ -e "$1" ]
}

# Repeats a command until it succeeds, for at most $1 seconds. Most waits are over in milliseconds, and a long one must be cheap.
await() {
  read_clock
  ends_at=$((now + $1 * 100)) tries=0
  shift
  until "$@"; do
    read_clock
    [ $now -lt $ends_at ] || return 1
    tries=$((tries + 1))
    if [ $tries -le 20 ]; then sleep 0.005; else sleep 0.1; fi
  done
}

# Sets $now in hundredths of a second, from a clock that nobody sets. The leading 1 keeps "08" from being read as an octal number.
read_clock() {
  read -r now _ < /proc/uptime
  now=$((${now%.*} * 100 + 1${now#*.} - 100))
}

# The last line of the whole script, with its arguments. Only `spawn` passes some.
dispatch() {
  [ $# -gt 0 ] || return 0
  token=$1 dir=$2 lease_s=$3 signal_s=$4 start_s=$5
  shift 5
  "$@"
}
