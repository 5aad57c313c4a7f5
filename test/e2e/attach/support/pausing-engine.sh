# Podman with a `pause`, which it lacks without cgroups. Like older engines, it refuses to kill a paused container. Notes its pauses in a file.
for container; do :; done
paused=/run/paused-$container

signal() {
  kill "-$1" "$(podman inspect --format '{{.State.Pid}}' "$container")"
}

case "$*" in
  pause*) signal STOP && touch "$paused" && echo "$container" >> pauses ;;
  unpause*) rm "$paused" && signal CONT ;;
  kill*) [ ! -e "$paused" ] && podman "$@" ;;
  *State.Paused*) if [ -e "$paused" ]; then echo true; else echo false; fi ;;
  *) exec podman "$@" ;;
esac
