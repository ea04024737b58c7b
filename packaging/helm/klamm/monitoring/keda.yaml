# An example for KEDA 2.17 or newer: it scales the Deployment `workers` by the jobs of the share group `workers`, down to none.
# Change these names and the address of Prometheus, and apply it with kubectl. The chart does not install it.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: workers
spec:
  scaleTargetRef:
    name: workers
  minReplicaCount: 0
  maxReplicaCount: 50
  pollingInterval: 15
  # Seconds without due or locked jobs after which the last worker is stopped.
  cooldownPeriod: 300
  # A group has no series before its first worker has subscribed, and none while Prometheus does not reach the brokers.
  # One worker is then started, and none is stopped.
  fallback:
    failureThreshold: 3
    replicas: 1
    behavior: currentReplicasIfHigher
  triggers:
    - type: prometheus
      metadata:
        serverAddress: http://prometheus-operated.monitoring.svc:9090
        # The number of workers: one for each locked job, so that busy workers stay, and one for ten due jobs.
        # During a change of the leader, two brokers may report a partition.
        query: >-
          sum(max by (topic, partition) (
          klamm_share_records_locked{job=~".*klamm.*", group="workers"}
          + klamm_share_records_due{job=~".*klamm.*", group="workers"} / 10))
        threshold: "1"
        activationThreshold: "0"
        ignoreNullValues: "false"
