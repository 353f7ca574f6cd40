# A managed database and broker from your cloud provider, over TLS. The Secrets contain the database URLs with
# `?sslmode=verify-full` (see docs/reference/postgresql.md) and an amqps:// broker URL.
image: {repository: registry.example/esrbridge}

database:
  admin: {secret: esrbridge-admin, key: database_url}
broker: {secret: esrbridge-broker, key: broker_url}

# The provider's CA certificates.
authorities: {configMap: cloud-authorities, key: ca.crt}

networkPolicy:
  database:
    ports: [5432]
    to: [{ipBlock: {cidr: 10.20.0.0/24}}]
  broker:
    ports: [5671]
    to: [{ipBlock: {cidr: 10.20.1.0/24}}]

storage:
  files: {existingClaim: bridge-files}
  archive: {existingClaim: bridge-archive}
