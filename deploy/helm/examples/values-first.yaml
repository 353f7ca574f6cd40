# A first installation: one trust and one replica of each service, with PostgreSQL and RabbitMQ from postgresql.yaml and
# rabbitmq.yaml in this folder. Any storage class works on a single-node cluster.
image: {repository: registry.example/esrbridge}

config:
  files:
    bridge.yaml: |
      trusts:
        - vpd: "999"
          name: 999 Example Hospital
          format: 2
          mode: live
          retention: {keep_leavers: true}
          lms: {driver: files}

database:
  admin: {secret: esrbridge-postgres-app, key: uri}
broker: {secret: esrbridge-rabbitmq-default-user, key: connection_string}

defaults: {replicas: 1}

storage:
  files: {accessMode: ReadWriteOnce, size: 1Gi}
  archive: {accessMode: ReadWriteOnce, size: 5Gi}
