# All chart values. See docs/hosting/kubernetes.md for installation. values.schema.json rejects unknown keys.
# No value contains a secret. Values refer to Secrets, which must exist before you install the chart.

image:
  # Build it from deploy/image/Dockerfile and push it to your registry.
  repository: registry.example/esrbridge
  # Empty: the chart's appVersion.
  tag: ""
  # A sha256:... digest pins the exact image and overrides the tag.
  digest: ""
  pullPolicy: IfNotPresent
  # Names of Secrets with registry credentials.
  pullSecrets: []

config:
  # Name of the ConfigMap with bridge.yaml, which has the settings for all trusts. Mounted at /etc/esrbridge.
  configMap: esrbridge-config
  # Map of file name to content. If set, the chart creates the ConfigMap. If empty, the ConfigMap must already exist.
  files: {}

trusts:
  # Name of the ConfigMap with one file per trust. Mounted at /etc/esrbridge/trusts.d. Set `trusts_from: trusts.d` in
  # bridge.yaml.
  configMap: esrbridge-trusts
  # Map of file name to content, as above.
  files: {}
  # Each service's own Secret. Its keys are the files that the service reads as `secrets/NAME`, which
  # `esrbridge admin secrets` sorts out. The other services have none.
  secretOf:
    ingest: esrbridge-ingest-secrets
    outbound: esrbridge-outbound-secrets
    console: esrbridge-console-secrets
  # Names of further such Secrets, which all three of these services can read. They need not exist.
  secrets: [esrbridge-trusts]

profiles:
  # Name of the ConfigMap with the files that the trusts refer to as `profiles/NAME`. It need not exist.
  configMap: esrbridge-profiles
  # Map of file name to content, as above.
  files: {}

frameworks:
  # The same for `frameworks/NAME`.
  configMap: esrbridge-frameworks
  files: {}

database:
  # Secret with the keys ingest_database_url, people_database_url and so on, and for the migration ingest_password and
  # so on. deploy/helm/make-secrets writes it.
  secret: esrbridge-database
  # Services whose database URL is in a different Secret, for example `people: {secret: people-login, key: url}`.
  services: {}
  # Database URL with the login of the owner, who must be allowed to create roles. No service reads it: only the
  # migration and the admin pod do.
  admin: {secret: esrbridge-admin, key: database_url}
  # Prefix of the services' roles, for a second installation on one PostgreSQL server. The logins in `secret` must use it
  # too. Empty: the database keeps its prefix, and a new one gets `esrbridge`.
  rolePrefix: ""

# RabbitMQ URL, including the login.
broker: {secret: esrbridge-broker, key: broker_url}

# The services' shared token. It gives access to every trust, so give an LMS a sender token instead (docs/reference/access.md).
api: {secret: esrbridge-api, key: api_token}

# ConfigMap with your own CA certificates, trusted in addition to the system's. Empty: none.
authorities: {configMap: "", key: ca.crt}

# HTTP proxy for calls to LMSs, the identity provider and webhooks. Calls between the services never use it.
proxy:
  # Such as http://proxy.example:3128, without a login. Empty: none.
  url: ""
  # Domains, addresses and networks that bypass the proxy, in addition to .svc and .cluster.local.
  noProxy: []
  # Secret with `user:password`, URL-encoded, if the proxy requires a login.
  login: {secret: "", key: login}
  # NetworkPolicy peers for the proxy. Empty: any address, on the port in `url`.
  to: []

# Defaults for all services. Override them in `services` below.
defaults:
  replicas: 2
  resources:
    requests: {cpu: 100m, memory: 192Mi}
    # A running service uses at most one core. The second core is for start-up.
    limits: {cpu: "2", memory: 384Mi}
  # Environment variables, including the settings in docs/reference/settings.md. Secret settings are rejected.
  env:
    ESRBRIDGE_LOG_LEVEL: INFO
  # Standard Kubernetes scheduling settings.
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""
  podAnnotations: {}
  podLabels: {}
  # Extra volumes, such as a file share that a trust's connection uses as its folder.
  volumes: []
  volumeMounts: []

# Each service accepts all the keys in `defaults`.
services:
  ingest: {}
  people: {}
  competency: {}
  outbound: {}
  confirmations: {}
  console: {}

# The pods' service account. They mount no token and never call the Kubernetes API, so the default (empty) is enough.
serviceAccountName: ""

# The user and group that run the processes and own their files. The image's user is 10001.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

migrate:
  # Runs `esrbridge admin migrate` in every install and upgrade. If false, run it yourself (docs/hosting/upgrading.md).
  enabled: true
  # The admin pod has these too.
  resources:
    requests: {cpu: 100m, memory: 192Mi}
    limits: {cpu: "2", memory: 384Mi}

storage:
  # The trusts' folders; ingest and outbound use them.
  files:
    # Name of an existing claim. Empty: the chart creates one, and keeps it on uninstall.
    existingClaim: ""
    # Empty: the cluster's default class.
    storageClass: ""
    # ReadWriteOnce is enough if all pods run on one node.
    accessMode: ReadWriteMany
    size: 20Gi
  # Raw files as received. Of the services, only ingest uses them.
  archive:
    existingClaim: ""
    storageClass: ""
    accessMode: ReadWriteMany
    size: 100Gi

autoscaling:
  # Needs KEDA 2.10 or later, but not 2.11.0 (docs/reference/deployment.md#keda).
  enabled: false
  # RabbitMQ URL that KEDA can reach from its own namespace. Empty: the same as `broker`.
  broker: {secret: "", key: ""}
  # Target number of queued messages per replica. While other trusts' files are being processed, ingest has at most 500
  # records of a file in flight, and a replica prefetches up to 2,000. A much higher target is never reached.
  messagesPerReplica: 500
  # URL of a Prometheus that scrapes the services, such as http://prometheus-operated.monitoring:9090. With it, outbound
  # also scales on the trusts that wait for it.
  prometheus: ""
  # Target number of trusts with LMS work, running or waiting, per replica of outbound (docs/reference/performance.md#sizing).
  trustsPerReplica: 8
  # From the first scheduled steps of the night until ESR's files are due (docs/reference/operating.md).
  night: {start: "50 23 * * *", end: "0 11 * * *", timezone: Europe/London}
  # Daytime, night-time and maximum replicas. Services not listed here are not autoscaled. people, competency and
  # confirmations can have 0 during the day; see docs/reference/deployment.md#no-replicas-by-day for the cost.
  services:
    ingest: {day: 2, night: 2, most: 4}
    people: {day: 2, night: 3, most: 6}
    competency: {day: 2, night: 4, most: 8}
    outbound: {day: 2, night: 2, most: 6}
    confirmations: {day: 2, night: 2, most: 4}

networkPolicy:
  enabled: true
  # NetworkPolicy peers for the ingress controller or gateway, which connects to the public port of console and ingest.
  # An empty list allows none.
  proxies:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ingress-nginx}}
  # Peers that may scrape /metrics.
  monitoring:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}
  # Allowed egress ports and peers. An empty `to` allows any address.
  database: {ports: [5432], to: []}
  broker: {ports: [5671, 5672], to: []}
  # LMSs, SFTP servers, mail, directories and the identity provider: ingest, outbound and console.
  # Ports named in `config.files` and `trusts.files` are added automatically. List any ports that appear only in your
  # own ConfigMaps or in secret files.
  sites: {ports: [22, 25, 443, 465, 587, 636], to: []}

ingress:
  # Publishes the console's pages. Requires HTTPS, and the host must match `console.address` in bridge.yaml.
  enabled: false
  className: ""
  # Another controller must also allow requests of 128 MiB, for uploads.
  annotations: {nginx.ingress.kubernetes.io/proxy-body-size: 128m}
  host: ""
  # Another host, for ingest's sender routes: completions, non-staff and receipts. Empty: not published.
  ingestHost: ""
  # Also accepts the shared token at the console's API (/v1). `console.tokens` need it only if ingestHost is host.
  consoleApi: false
  # Secret with the TLS certificate for these hosts. Empty: the controller's default certificate.
  tlsSecret: ""
  # Addresses of the controller's pods, such as 10.244.0.0/16, that are trusted to forward the client's address. If
  # empty, all console users share one limit on sign-in attempts.
  controllerAddresses: ""

# Gateway API alternative to `ingress`, with the same meanings for the keys. The Gateway holds the certificate.
httpRoute:
  enabled: false
  # The Gateway and its HTTPS listener, such as {name: public, namespace: gateways, sectionName: https}.
  parentRefs: []
  annotations: {}
  host: ""
  ingestHost: ""
  consoleApi: false
  controllerAddresses: ""

monitoring:
  # Makes the Prometheus Operator scrape /metrics on every pod.
  serviceMonitor: {enabled: false, interval: 30s, labels: {}}
  # The alerts in deploy/monitoring. `runbooks` is the base URL of their links, such as https://git.example/esrbridge/.
  rules: {enabled: false, labels: {}, runbooks: ""}
  # The dashboards in deploy/monitoring, as ConfigMaps that Grafana's sidecar finds by these labels.
  dashboards: {enabled: false, labels: {grafana_dashboard: "1"}}
