# The shell of a sandbox reads this before its first command. See sandbox.ts.

# report_exit CODE PID_MAX prints the exit code of a command, and "used" if the sandbox cannot be used again.
report_exit() {
  if has_processes || has_temporary_files || has_shared_memory || has_passed_pid "$2"; then
    echo "$1 used"
  else
    echo "$1"
  fi 2>/dev/null
}

has_processes() {
  kill -0 -1
}

# The sandbox's own folder is always there.
has_temporary_files() {
  for file in "$TMPDIR"/* "$TMPDIR"/.[!.]*; do
    if [ -e "$file" ] || [ -L "$file" ]; then return 0; fi
  done
  set -- /dev/shm/*
  [ $# != 1 ]
}

# The first line of the table is its heading.
has_shared_memory() {
  { read -r _ && read -r _; } </proc/sysvipc/shm
}

has_passed_pid() {
  read -r _ _ _ _ pid </proc/loadavg
  [ "$pid" -gt "$1" ]
}
