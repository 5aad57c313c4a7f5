name: staging
engine: podman
container: etcd-{node}-1
nodes:
  n1: 127.0.0.1:23791
  n2: 127.0.0.1:23792
  n3: 127.0.0.1:23793
