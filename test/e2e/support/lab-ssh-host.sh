# Process 1 of the lab's host $1, which is reached over ssh. It sees this machine's files, but has its own /etc and /run.
lab=$PWD
host=$lab/$1
trap ': > "$host/failed"' EXIT

# /proc is still that of the lab, so this is the pid by which the lab knows the host.
read -r pid _ < /proc/self/stat
echo "$pid" > "$host/init.pid"
mount -t proc host /proc
mount -t tmpfs -o mode=755 host /run
hostname "$1"

mkdir /run/etc /run/etc-work /run/sshd /run/home
mount -t overlay -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/etc-work host /etc
rm -f /etc/faultline-target /etc/passwd /etc/shadow
echo lab > /etc/faultline-target
echo "root:*:1::::::" > /etc/shadow
# With this home, a login reads no profile of this machine's root.
cat > /etc/passwd << END
root:x:0:0::/run/home:/bin/sh
sshd:*:100:65534::/run/sshd:/bin/false
nobody:*:65534:65534::/:/bin/false
END

cat > /run/sshd.conf << END
ListenAddress $(cat "$host/address")
HostKey $lab/host-key
AuthorizedKeysFile $lab/user-key.pub
PidFile $host/sshd.pid
AuthenticationMethods publickey
StrictModes no
END
"$(command -v sshd)" -f /run/sshd.conf -E /run/sshd.log

cd /run
exec sh "$lab/supervisor.sh" "$host/program.sh"
