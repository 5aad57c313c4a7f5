# Prepares the new namespaces of a sandbox, prints the pid that this shell has outside, and then reads commands. See sandbox.ts.
# It runs with `sh -e`. Further arguments are commands that install a seccomp filter and drop the shell's capabilities.
mount=$1 ip=$2 folder=$3 sandbox_folder=$4 boot_id_file=$5 pid=$6
shift 6

# The mounts below hide the outer /proc, and perhaps the folder.
read -r outside _ </proc/self/stat
exec 3<"$folder"

"$mount" -t proc proc /proc
"$mount" -t tmpfs tmpfs /dev/shm
"$ip" link set lo up

mkdir -m 1777 "$sandbox_folder"
"$mount" --no-canonicalize --rbind /proc/self/fd/3 "$sandbox_folder"
exec 3<&-
mkdir -m 1777 "$TMPDIR"

if [ -n "$boot_id_file" ]; then
  : >"$boot_id_file"
  "$mount" --bind "$boot_id_file" /proc/sys/kernel/random/boot_id
fi
"$mount" --make-rshared /

{
  # Without TIME_WAIT, the next command can listen on the same port.
  echo 0 >/proc/sys/net/ipv4/tcp_max_tw_buckets
  echo "$pid" >/proc/sys/kernel/ns_last_pid
} 2>/dev/null || :

echo "$outside"
exec "$@" /bin/sh -s
