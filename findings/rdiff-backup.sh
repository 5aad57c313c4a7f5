#!/bin/sh
# rdiff-backup 2.2.2 without Faultline: kill the second backup at its first write to a temporary file of the mirror.
cd "$(mktemp -d)"
mkdir s
seq 2000 >s/a
touch -d 2020-01-01 s/a s
rdiff-backup --current-time 1700000000 backup s b 2>/dev/null
seq 2500 >s/a
strace -f -o /dev/null -P "$PWD/b/rdiff-backup.tmp.1" -e trace=write -e inject=write:signal=KILL rdiff-backup backup s b 2>/dev/null
ls b b/rdiff-backup-data/increments
rdiff-backup regress b
echo "regress: $?"
rdiff-backup restore b out
echo "restore: $?"
ls out
sleep 1
rdiff-backup backup s b 2>&1 | tail -4
ls b/rdiff-backup-data | grep current
