# 30 trusts, with alerts, and KEDA to add replicas at night. bridge.yaml and the trusts' files are in separate
# ConfigMaps (docs/hosting/kubernetes.md#trusts), so you can change a trust without a Helm release.
image: {repository: registry.example/esrbridge}

database:
  admin: {secret: esrbridge-postgres-app, key: uri}
broker: {secret: esrbridge-rabbitmq-default-user, key: connection_string}

storage:
  files: {storageClass: shared, size: 100Gi}
  archive: {storageClass: shared, size: 1Ti}

autoscaling: {enabled: true}

# values-gateway.yaml does the same through the Gateway API.
ingress:
  enabled: true
  className: nginx
  host: bridge.trusts.example
  ingestHost: ingest.trusts.example
  tlsSecret: bridge-certificate
  controllerAddresses: 10.244.0.0/16

monitoring:
  serviceMonitor: {enabled: true}
  rules: {enabled: true, runbooks: "https://git.example/esrbridge/blob/main/"}
  dashboards: {enabled: true}
