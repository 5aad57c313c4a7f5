# Runs Podman with these arguments inside the lab, whose folder is $LAB. Notes the pid of a client of a host, so that a cut can stop it.
export CONTAINERS_CONF="$LAB/podman.conf" TMPDIR=/run
clients=/dev/null
for argument in "$@"; do
  if [ -e "$LAB/$argument/clients" ]; then clients=$LAB/$argument/clients; fi
done
# Podman is a child of this shell, because nsenter would stop together with its own child.
sh -c 'echo $$ >> "$0"; exec podman "$@"' "$clients" "$@"
exit $?
