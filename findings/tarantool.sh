#!/bin/sh
# Tarantool 2.6.0 without Faultline: kill the first start at the first write of its snapshot; the next start fails, the one after works.
cd "$(mktemp -d)"
echo 'box.cfg{log_level=2} os.exit(0)' >a.lua
strace -f -o /dev/null -P "$PWD/00000000000000000000.snap.inprogress" -e trace=write,writev -e inject=write,writev:signal=KILL tarantool a.lua
ls
tarantool a.lua
echo "second start: $?"
tarantool a.lua 2>/dev/null
echo "third start: $?"
