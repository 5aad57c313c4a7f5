# Serves Docker's API at podman.sock in the working folder, until its standard input closes. See podman.ts.
ip link set lo up
# Podman keeps its state in these folders, whatever its options say.
for folder in /run /var/lib /var/cache /dev/shm; do mount -t tmpfs podman $folder; done
# crun demands the unified hierarchy, though it is to create no cgroups.
mount -r -t cgroup2 podman /sys/fs/cgroup

export CONTAINERS_CONF=/run/podman.conf TMPDIR=/run
cat > $CONTAINERS_CONF << END
[containers]
cgroups = "disabled"
log_driver = "k8s-file"
init_path = "$(command -v catatonit)"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
[network]
network_backend = "netavark"
network_config_dir = "/run/networks"
END

for tag in "$@"; do podman tag "$(podman pull -q "oci:images:$tag")" "localhost/$tag"; done
podman system service --time 0 "unix://$PWD/podman.sock" &
cat
