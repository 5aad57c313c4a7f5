name: staging
nodes:
  n1: 10.213.7.11:2379
  n2: 10.213.7.12:2379
  n3: 10.213.7.13:2379
exec: ssh {node}
pid: pgrep -x etcd
start: 'true'
