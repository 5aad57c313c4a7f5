# Replaces the functions of agent.sh for a node that is a whole container. The agent then runs on the host of the engine, so the image
# needs no tools, and the agent outlives the container. The engine kills, starts and pauses it. `nft` enters its network from outside.
#
# The harness defines the function `engine`, and sets $container to the id. A container's process is written as PID:STARTED, with the
# engine's time of its start. $first is that process as agent.sh writes it. It is empty if the engine runs its containers on another machine.
#
# More files in $dir:
#
#   container     $node and $first, as they were last seen
#   undo-freeze   the engine may have paused the container
#   no-freezer    the engine cannot pause it

# ---- The lock ----

# One folder for each container. Its holder removes it, so a lock counts only while the folder still has its name.
shared_lock=/tmp/faultline-lock-$container

lock_for_all_users() {
  mkdir -m 755 "$shared_lock" 2> /dev/null
  { command exec 8< "$shared_lock"; } 2> /dev/null && flock -n 8 && [ "$shared_lock" -ef /proc/$$/fd/8 ]
}

free_locks() {
  rmdir "$shared_lock"
  flock -u 9
  flock -u 8
}

# ---- The process ----

find_node() {
  find_container
  case $? in
    1) fail down ;;
    2) fail engine-failed "$said" ;;
  esac
}

# Sets $node and $first. Returns 1 if the container does not run, and 2 with $said if the engine fails. An engine takes far longer than a
# look at /proc, so it is asked only when the process has changed.
find_container() {
  if read -r node first 2> /dev/null < "$dir/container" && [ -n "$first" ] && is_alive "$first"; then return 0; fi
  if ! state=$(describe '{{.State.Pid}}:{{json .State.StartedAt}}' 2> /dev/null); then
    said=$(engine container ls --all --quiet --no-trunc 2>&1) || return 2
    case $said in *"$container"*) said='the container could not be inspected'; return 2 ;; esac
    return 1
  fi
  node=$state first=
  [ "${node%%:*}" != 0 ] || return 1
  # The pid of a remote engine may belong to any process here.
  if identify "${node%%:*}" && grep -qs "$container" "/proc/${node%%:*}/cgroup" "/proc/${node%%:*}/mountinfo"; then first=$process; fi
  echo "$node $first" > "$dir/container"
}

describe() {
  engine container inspect --format "$1" "$container"
}

report_settings() {
  said=$(describe '{{.HostConfig.AutoRemove}} {{json .NetworkSettings.Ports}}' 2> "$job.out") || { fail engine-failed "$(cat "$job.out")"; return; }
  say line "${said%% *}"
  say line "${said#* }"
}

# Tries the engine's pause only if there is no other way.
check_node() {
  find_node || return
  may_signal && return
  freeze || { fail no-pause "$said"; return; }
  resume_node
}

may_signal() {
  [ -n "$first" ] && kill -0 "${first%:*}" 2> /dev/null
}

# An engine without cgroups cannot pause. Signals from its host reach process 1 too.
pause_node() {
  find_node || return
  [ ! -e "$dir/no-freezer" ] && freeze && return
  may_signal || { fail no-pause "$said"; return; }
  echo > "$dir/no-freezer"
  node=$first
  pause_tree "$1"
}

freeze() {
  said="$dir cannot be written"
  echo > "$dir/undo-freeze" || return
  said=$(engine pause "$container" 2>&1) && [ "$(describe '{{.State.Paused}}')" = true ] && return
  thaw
  return 1
}

thaw() {
  [ -e "$dir/undo-freeze" ] || return 0
  engine unpause "$container" > /dev/null 2>&1 || is_not_paused || return
  rm -f "$dir/undo-freeze"
}

is_not_paused() {
  case $(describe '{{.State.Paused}}' 2> /dev/null) in
    true) return 1 ;;
    false) return 0 ;;
  esac
  find_container
  [ $? = 1 ]
}

resume_node() {
  resume_tree "$dir/undo-pause-$1"
  thaw || fail engine-failed 'the container is still paused'
}

undo_pauses() {
  for file in "$dir"/undo-pause-*; do resume_tree "$file"; done
  thaw || echo "the container is still paused ($dir/undo-freeze). Run: $engine_name unpause $container"
}

# A paused container is killed as it is, so that it answers nothing more. Older engines refuse that.
kill_node() {
  find_node && note_kill "$1" || return
  victim=$node
  refusal=$(engine kill "$container" 2>&1) || { thaw && refusal=$(engine kill "$container" 2>&1); }
  await "$signal_s" has_ended "$victim" || { fail engine-failed "$refusal"; return; }
  resume_node "$1"
}

has_ended() {
  find_container
  case $? in
    0) [ "$node" != "$1" ] ;;
    1) return 0 ;;
    *) return 1 ;;
  esac
}

# ---- The network ----

check_nft() {
  find_node || return
  [ -n "$first" ] || { fail remote-engine; return; }
  for tool in nft nsenter; do
    env $tool --version > /dev/null 2>&1 || [ $? != 127 ] || { fail "no-$tool"; return; }
  done
  ! has_our_network || { fail host-network; return; }
  said=$(nft -c -f "$job.rules" 2>&1) || fail nft-failed "$said"
}

# Does nothing while the container does not run, because the harness sends the rules again after each start.
nft() {
  find_container || { [ $? = 1 ]; return; }
  [ -n "$first" ] && ! has_our_network || return
  # The owner of a rootless engine has the capabilities in the user namespace of its containers.
  if [ "$(id -u)" = 0 ]; then as_owner=; else as_owner='--user --preserve-credentials'; fi
  nsenter --target "${first%:*}" --net $as_owner nft "$@" || is_ending
}

# A process leaves its network before it is gone: process 1 of a container still waits for the others.
is_ending() {
  ! is_alive "$first" || { [ ! -e "/proc/${first%:*}/net/dev" ] && await "$signal_s" are_gone "$first"; }
}

has_our_network() {
  [ "/proc/${first%:*}/ns/net" -ef /proc/self/ns/net ]
}

nft_command() {
  if find_container; then echo "nsenter --target ${node%%:*} --net nft"; else echo "in the network of the container $container: nft"; fi
}

# After a start, the network has no table until the harness has noticed that.
read_counters() {
  nft list counters table inet faultline 2> /dev/null | relay
}

list_addresses() {
  if find_container && [ -n "$first" ]; then print_addresses "/proc/${first%:*}/net"; fi
}

list_engine_addresses() {
  print_addresses /proc/net
}

list_sockets() {
  find_node || return
  [ -z "$first" ] || print_sockets_of "${first%:*}"
}
