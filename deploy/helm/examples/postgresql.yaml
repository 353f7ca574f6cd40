# PostgreSQL on three nodes, using CloudNativePG (https://cloudnative-pg.io).
#
# A commit completes only when a second node has it, so no data is lost if the primary fails. The operator writes the
# owner's login to the Secret esrbridge-postgres-app. The migration uses its `uri` key.
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata:
  name: esrbridge-postgres
spec:
  instances: 3
  imageName: ghcr.io/cloudnative-pg/postgresql:17
  bootstrap:
    initdb:
      database: esrbridge
      owner: esrbridge
      dataChecksums: true
      # The migration creates a role for each service.
      postInitApplicationSQL: [ALTER ROLE esrbridge CREATEROLE]
  postgresql:
    synchronous: {method: any, number: 1}
    parameters:
      # 10 for each service replica, plus spare connections for migrations and backups.
      max_connections: "400"
      shared_buffers: 1GB
  resources:
    requests: {cpu: "2", memory: 4Gi}
    limits: {memory: 4Gi}
  storage: {size: 100Gi}
  walStorage: {size: 20Gi}
  affinity: {topologyKey: kubernetes.io/hostname, podAntiAffinityType: required}
  # Replication is not a backup. For backups with the Barman Cloud plugin, create an ObjectStore for your bucket, enter
  # its name here and uncomment the lines below (https://cloudnative-pg.io/plugin-barman-cloud).
  # plugins:
  #   - name: barman-cloud.cloudnative-pg.io
  #     isWALArchiver: true
  #     parameters: {barmanObjectName: esrbridge-backups}
# ---
# apiVersion: postgresql.cnpg.io/v1
# kind: ScheduledBackup
# metadata:
#   name: esrbridge-postgres
# spec:
#   # The first field is seconds. At noon, no files are being processed.
#   schedule: "0 0 12 * * *"
#   cluster: {name: esrbridge-postgres}
#   method: plugin
#   pluginConfiguration: {name: barman-cloud.cloudnative-pg.io}
