# Podman with a `pause`, which it lacks without cgroups. Like older engines, it refuses to kill a paused container. Notes its pauses in a file.
for container; do :; done
paused=/run/paused-$container

signal() {
  pid=$(podman inspect --format '{{.State.Pid}}' "$container")
  kill "-$1" "$pid"
}

# An engine returns when the container is frozen. After a signal, threads run on until the one that takes it is scheduled.
freeze() {
  signal STOP || return
  while grep -qs '^State:.[RSD]' "/proc/$pid/task/"*/status; do sleep 0.01; done
}

case "$*" in
  pause*) freeze && touch "$paused" && echo "$container" >> pauses ;;
  unpause*) rm "$paused" && signal CONT ;;
  kill*) [ ! -e "$paused" ] && podman "$@" ;;
  *State.Paused*) if [ -e "$paused" ]; then echo true; else echo false; fi ;;
  *) exec podman "$@" ;;
esac
