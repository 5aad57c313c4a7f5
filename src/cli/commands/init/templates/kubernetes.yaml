# 100,000 seeds of @@subject@@ in 100 pods of an Indexed Job, at most 20 at a time. Kubernetes 1.33 or newer.
#
#   docker build -f faultline/Dockerfile -t REGISTRY/faultline . && docker push REGISTRY/faultline
#   kubectl apply -f faultline/kubernetes.yaml
#   kubectl create -f faultline/kubernetes-merge.yaml     # once all pods have ended: the verdict; its log names missing pods
#
# For another number of pods, change it in two places: completions and FAULTLINE_SHARD_COUNT. Before a second campaign, delete the job, and name
# another folder of the volume (--results /results/second, here and in faultline/kubernetes-merge.yaml).
#
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: faultline-results
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 10Gi
---
apiVersion: batch/v1
kind: Job
metadata:
  name: faultline
spec:
  completionMode: Indexed
  completions: 100
  parallelism: 20
  backoffLimitPerIndex: 3
  podFailurePolicy:
    rules:
      # A wrong option or suite fails in every pod.
      - action: FailJob
        onExitCodes: { containerName: faultline, operator: In, values: [254] }
  template:
    spec:
      restartPolicy: Never
      securityContext: { fsGroup: 1000 }
      containers:
        - name: faultline
          image: REGISTRY/faultline
          env:
            # The number of all parts, and those that this job runs.
            - { name: FAULTLINE_SHARD_COUNT, value: "100" }
            - { name: FAULTLINE_SHARDS, value: all }
            - name: FAULTLINE_RERUN
              value: >-
                kubectl delete job faultline;
                sed 's/^  completions: .*/  completions: {missing}/; s/[S]HARDS, value: all/SHARDS, value: "{shards}"/' faultline/kubernetes.yaml
                | kubectl apply -f -
          command: [sh, -c]
          args:
            - |
              @@sim@@ --seeds 1..100000 --keep-going --shard auto --jobs 1 --results /results
              code=$?
              # The verdict is in /results. Kubernetes repeats each pod that does not exit with 0, but only a failure of the harness needs that.
              if [ "$code" -le 2 ]; then exit 0; fi
              exit "$code"
          resources:
            requests: { cpu: "1", memory: 1Gi }
            limits: { memory: 1Gi }
          volumeMounts:
            - { name: results, mountPath: /results }
      volumes:
        - name: results
          persistentVolumeClaim: { claimName: faultline-results }
