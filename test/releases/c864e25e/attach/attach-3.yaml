name: pg-ci
endpoint: pg-rw.ci:5432
identity: kubectl get namespace ci -o jsonpath={.metadata.labels.faultline}
faults:
  delete-primary:
    begin: kubectl -n ci delete pod -l role=primary
    proof: { changes: 'kubectl -n ci get pod -l role=primary -o jsonpath={.items[0].metadata.uid}' }
    within: 2m
  split:
    begin: kubectl apply -f split.yaml
    proof: kubectl wait -f split.yaml --for condition=AllInjected --timeout 1s
    end: kubectl delete -f split.yaml --ignore-not-found
