# RabbitMQ on three nodes, using the Cluster Operator (https://www.rabbitmq.com/kubernetes/operator/operator-overview).
#
# The services declare quorum queues, which store every message on three nodes. The operator writes the login to the
# Secret esrbridge-rabbitmq-default-user. The services use its `connection_string` key. The broker needs no backup,
# because the services republish anything it loses (docs/hosting/recovery.md#after-a-lost-broker).
apiVersion: rabbitmq.com/v1beta1
kind: RabbitmqCluster
metadata:
  name: esrbridge-rabbitmq
spec:
  replicas: 3
  image: rabbitmq:4.2-management
  # The operator passes the memory limit to RabbitMQ, so a relative limit works here.
  resources:
    requests: {cpu: "1", memory: 2Gi}
    limits: {memory: 2Gi}
  persistence: {storage: 20Gi}
  rabbitmq:
    additionalConfig: |
      # Block publishers while there is still enough disk space to fix the problem.
      disk_free_limit.absolute = 2GB
      # Acknowledged messages, with erased people's names, stay in the write-ahead log until it is full.
      raft.wal_max_size_bytes = 16777216
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector: {matchLabels: {app.kubernetes.io/name: esrbridge-rabbitmq}}
---
# Queues need two of the three nodes to stay available.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: esrbridge-rabbitmq
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app.kubernetes.io/name: esrbridge-rabbitmq}}
