# Process 1 of a host of the lab. Keeps the command in the file $1 running, except while /run/node.stopped exists.
: >> /run/node.log
while :; do
  if [ ! -e /run/node.stopped ]; then
    # In its own process group, so that the lab's kill command reaches the descendants too.
    setsid sh -c "$(cat "$1")" >> /run/node.log 2>&1 &
    echo $! > /run/node.pid
    wait $! 2> /dev/null
    : > /run/node.pid
  fi
  sleep 0.1
done
