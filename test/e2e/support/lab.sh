# Process 1 of the lab's namespaces: starts the hosts, prints "ready", and ends when its standard input closes. See lab.ts.
# Arguments: the transport, then the names of the hosts. The working folder has the files that lab.ts has written.
lab=$PWD
transport=$1
shift
trap 'rm -rf "$lab"' EXIT

mount -t tmpfs lab /run
ip link set lo up

start_ssh_hosts() {
  ssh-keygen -q -t ed25519 -N '' -f user-key
  ssh-keygen -q -t ed25519 -N '' -f host-key
  echo "* $(cat host-key.pub)" > known-hosts
  ip link add lab type bridge
  ip address add "$(cat harness.address)/24" dev lab
  ip link set lab up
  for host in "$@"; do
    ip netns add "$host"
    ip link add "to-$host" type veth peer name eth0 netns "$host"
    ip link set "to-$host" master lab up
    ip -n "$host" address add "$(cat "$host/address")/24" dev eth0
    ip -n "$host" link set eth0 up
    ip -n "$host" link set lo up
    ip netns exec "$host" unshare --mount --uts --pid --fork sh -e ./ssh-host.sh "$host" &
  done
  for host in "$@"; do
    until [ -s "$host/sshd.pid" ]; do
      [ ! -e "$host/failed" ]
      sleep 0.05
    done
  done
}

start_podman_hosts() {
  # Podman writes to these folders whatever it is told, and crun starts only with the unified hierarchy.
  for folder in /var/lib /var/cache /dev/shm; do mount -t tmpfs lab $folder; done
  mount -r -t cgroup2 lab /sys/fs/cgroup
  export CONTAINERS_CONF="$lab/podman.conf" TMPDIR=/run
  podman network create --disable-dns --subnet "$(cat subnet)" --gateway "$(cat harness.address)" lab > /dev/null
  make_image /var/lib/image
  for host in "$@"; do
    root=/var/lib/root-$host
    cp -al /var/lib/image "$root"
    cp supervisor.sh "$host/program.sh" "$root"
    echo lab > "$root/etc/faultline-target"
    podman run --detach --name "$host" --hostname "$host" --network lab --ip "$(cat "$host/address")" --http-proxy=false \
      --cap-add NET_ADMIN --tmpfs /run --tmpfs /tmp --rootfs "$root" sh /supervisor.sh /program.sh > /dev/null
    podman inspect --format '{{.State.Pid}}' "$host" > "$host/init.pid"
  done
}

# A root file system with busybox, and with the listed programs and their libraries.
make_image() {
  mkdir -p "$1/bin" "$1/etc"
  printf '%s\n' root:x:0:0::/:/bin/sh nobody:x:65534:65534::/:/bin/false > "$1/etc/passwd"
  for program in $(cat programs); do
    file=$(command -v "$program")
    cp -L "$file" "$1/bin"
    for library in $(ldd "$file" 2> /dev/null | grep -o '/[^ ]*'); do cp -L --parents "$library" "$1"; done
  done
  for applet in $(busybox --list); do
    [ -e "$1/bin/$applet" ] || ln -s busybox "$1/bin/$applet"
  done
}

"start_${transport}_hosts" "$@" < /dev/null

# Packets between the harness and the addresses in this set are dropped.
nft -f - << END
table ip lab {
  set cut { type ipv4_addr; }
  chain received { type filter hook input priority 0; ip saddr @cut drop; }
  chain sent { type filter hook postrouting priority 0; ip saddr $(cat harness.address) ip daddr @cut drop; }
}
END

echo ready
cat > /dev/null
