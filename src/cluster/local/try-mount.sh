# Mounts a small disk image with the options $1, and removes it again. See disk-image.ts.
set -e
folder=$(mktemp -d -t faultline-mount-XXXXXX)
trap 'rm -rf "$folder"' EXIT
mkdir "$folder/data"
truncate -s 4M "$folder/disk"
mkfs.ext4 -q -F -b 1024 "$folder/disk"
mount -o "$1" "$folder/disk" "$folder/data"
umount -l "$folder/data"
