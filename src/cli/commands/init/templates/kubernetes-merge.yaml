# The verdict over all pods of faultline/kubernetes.yaml. The job fails unless they pass.
#
#   kubectl create -f faultline/kubernetes-merge.yaml
#   kubectl logs -f --selector faultline=merge --tail=-1
#
apiVersion: batch/v1
kind: Job
metadata:
  generateName: faultline-merge-
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: { faultline: merge }
    spec:
      restartPolicy: Never
      securityContext: { fsGroup: 1000 }
      containers:
        - name: faultline
          image: REGISTRY/faultline
          command: [npx, faultline, merge, /results, --output, /results/merged]
          volumeMounts:
            - { name: results, mountPath: /results }
      volumes:
        - name: results
          persistentVolumeClaim: { claimName: faultline-results }
