# Does what MariaDB's systemd unit does. It reads the position of the last commit from InnoDB, without which every crash would need a full
# state transfer. And it starts the server again if Galera has ended it on purpose, as after an interrupted state transfer. Any other exit
# is a crash of the node. The arguments are an option for the first start only, the number of nodes, and the server's command.
#
# Galera knows only in memory which nodes have the complete state. If all of those crash while another node is joining, no quorum forms
# until an operator acts. All nodes log that at once, and each is then killed and started again, so that Galera's `pc.recovery` chooses the
# most advanced one. That is safe only if no node is missing. An orderly stop would delete the file that `pc.recovery` needs.
once=$1 node_count=$2; shift 2
on_purpose='WSREP.*(need to abort|restart required|must be restarted|failed to reach primary view)'
shopt -s lastpipe nocasematch
trap stopping=1 TERM
while :; do
  position=$("$@" --wsrep-recover 2>&1 | sed -n 's/.*WSREP: Recovered position: /--wsrep-start-position=/p')
  [[ $stopping ]] && exit 0
  again=
  { echo $BASHPID; exec "$@" $once $position 2>&1; } | { read -r server; while IFS= read -r line; do
    printf '%s\n' "$line"
    [[ $line =~ $on_purpose ]] && again=1
    [[ $line == *'WSREP: New COMPONENT'* ]] && component=$line
    if [[ $line == *WSREP*'Failed to establish quorum'* && $component == *"memb_num = $node_count" ]]; then
      echo 'Faultline: no node has the complete state, so all nodes restart to recover the primary component.'
      again=1
      kill -KILL $server
    fi
  done; }
  status=$PIPESTATUS once=
  [[ $again && ! $stopping ]] || exit "$status"
done
