# Everything that can be set. docs/kubernetes.md says how to install; values.schema.json refuses what is not here.
# No value is a secret: Secrets are named, and have to exist before the chart is installed.

image:
  # Built from deploy/image/Dockerfile and pushed to a registry of yours.
  repository: registry.example/esrbridge
  # Empty: the release this chart belongs to.
  tag: ""
  # sha256:... pins the very image; the tag is then left out.
  digest: ""
  pullPolicy: IfNotPresent
  # Names of Secrets with logins of the registry.
  pullSecrets: []

config:
  # Name of the ConfigMap with bridge.yaml and, beside it, the profiles that it names: /etc/esrbridge in the pods.
  configMap: esrbridge-config
  # File name: text. With files the chart makes the ConfigMap; without, it has to exist.
  files: {}

trusts:
  # Name of the ConfigMap with a file for each trust: /etc/esrbridge/trusts.d. bridge.yaml says `trusts_from: trusts.d`.
  configMap: esrbridge-trusts
  # File name: text, as above.
  files: {}
  # Names of Secrets whose keys are the files that bridge.yaml and the trusts point to, as `secrets/NAME`.
  secrets: [esrbridge-trusts]

database:
  # Secret with the keys ingest_database_url, people_database_url and so on, and for the migration ingest_password and
  # so on. deploy/helm/make-secrets writes it.
  secret: esrbridge-database
  # Services whose address lies elsewhere, for example `people: {secret: people-login, key: url}`.
  services: {}
  # Address of the database with the login of its owner, who may create roles. Only the migration reads it.
  admin: {secret: esrbridge-admin, key: database_url}
  # Prefix of the services' roles, for a second installation on one PostgreSQL server. The logins in `secret` must use it
  # too. Empty: the database keeps its prefix, and a new one gets `esrbridge`.
  rolePrefix: ""

# Address of RabbitMQ with a login.
broker: {secret: esrbridge-broker, key: broker_url}

# The services' shared token. It opens every trust: give an LMS a sender token instead (docs/access.md).
api: {secret: esrbridge-api, key: api_token}

# ConfigMap with certificates of authorities of your own, to be trusted beside the system's. Empty: none.
authorities: {configMap: "", key: ca.crt}

# HTTP proxy for calls to LMSs, the identity provider and webhooks. Calls between the services never use it.
proxy:
  # Such as http://proxy.example:3128, without a login. Empty: none.
  url: ""
  # Domains, addresses and networks that are reached directly, beside .svc and .cluster.local.
  noProxy: []
  # Secret with `user:password`, URL-encoded, if the proxy wants a login.
  login: {secret: "", key: login}
  # Where the proxy is: peers of a NetworkPolicy. Empty: any address, at the port of `url`.
  to: []

# What holds for every service. `services` below has the exceptions.
defaults:
  replicas: 2
  resources:
    requests: {cpu: 100m, memory: 192Mi}
    # A service keeps one core busy at most; what is above is for its start.
    limits: {cpu: "2", memory: 384Mi}
  # Settings of docs/operating.md, and other variables. Secrets are refused.
  env:
    ESRBRIDGE_LOG_LEVEL: INFO
  # Where pods may run, in Kubernetes' own words.
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""
  podAnnotations: {}
  podLabels: {}
  # Further volumes, such as a file share that a trust's connection names as its folder.
  volumes: []
  volumeMounts: []

# Each takes every key of `defaults`.
services:
  ingest: {}
  people: {}
  competency: {}
  outbound: {}
  confirmations: {}
  console: {}

# Account of the pods. They get no token and ask Kubernetes nothing, so the namespace's own (empty) will do.
serviceAccountName: ""

# Who the processes are, and who owns what they write. The image's account is 10001.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

migrate:
  # Runs `esrbridge migrate` before every install and upgrade. false: you run it yourself (docs/kubernetes.md).
  enabled: true
  resources:
    requests: {cpu: 100m, memory: 192Mi}
    limits: {cpu: "2", memory: 384Mi}

storage:
  # The trusts' folders; ingest and outbound use them.
  files:
    # Name of a claim that exists. Empty: the chart makes one, and leaves it there when it is uninstalled.
    existingClaim: ""
    # Empty: the cluster's default class.
    storageClass: ""
    # ReadWriteOnce will do where all pods run on one node.
    accessMode: ReadWriteMany
    size: 20Gi
  # Raw files as they were taken; only ingest uses them.
  archive:
    existingClaim: ""
    storageClass: ""
    accessMode: ReadWriteMany
    size: 100Gi

autoscaling:
  # Needs KEDA 2 in the cluster.
  enabled: false
  # RabbitMQ's address as KEDA reaches it from its own namespace. Empty: that of `broker`.
  broker: {secret: "", key: ""}
  # Messages waiting in a queue for each replica. Ingest has at most 500 records of a file on their way while files of
  # other trusts are at work, and a replica takes up to 2,000 off the queue, so a much larger number is never reached.
  messagesPerReplica: 500
  # From the first steps of a night until ESR's files are due (docs/schedules.md).
  night: {start: "50 23 * * *", end: "0 11 * * *", timezone: Europe/London}
  # Replicas at day, at night, and at the most. A service that is not here keeps its number. people, competency and
  # confirmations may have 0 at day; docs/kubernetes.md#none-at-day says what is missing then.
  services:
    ingest: {day: 2, night: 2, most: 4}
    people: {day: 2, night: 3, most: 6}
    competency: {day: 2, night: 4, most: 8}
    confirmations: {day: 2, night: 2, most: 4}

networkPolicy:
  enabled: true
  # The ingress controller or gateway, which reaches the public port of console and ingest: peers of a NetworkPolicy.
  # An empty list is nobody.
  proxies:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ingress-nginx}}
  # Who reads /metrics.
  monitoring:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}
  # Where pods connect to: ports, and peers. Without peers (`to`) it is any address.
  database: {ports: [5432], to: []}
  broker: {ports: [5671, 5672], to: []}
  # LMSs, SFTP servers, mail, directories and the identity provider: ingest, outbound and console.
  # Ports that `config.files` and `trusts.files` name are added. List here those of settings in ConfigMaps of your own,
  # and those inside secret files.
  sites: {ports: [22, 25, 443, 465, 587, 636], to: []}

ingress:
  # Publishes the console's pages. It needs https, and its host has to be that of `console.address` in bridge.yaml.
  enabled: false
  className: ""
  annotations: {}
  host: ""
  # Another host, for ingest's sender routes: completions, non-staff and receipts. Empty: not published.
  ingestHost: ""
  # Also publishes the console's API (/v1), for `console.tokens`. The shared token is accepted there too.
  consoleApi: false
  # Secret with the certificate of these hosts. Empty: the controller's own.
  tlsSecret: ""
  # Addresses of the controller's pods, such as 10.244.0.0/16, whose word on the client's address counts. Without it all
  # who use the console share one count of attempts to sign in.
  controllerAddresses: ""

# The same through the Gateway API. The keys mean what they do under `ingress`; the Gateway holds the certificate.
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
  # Has the Prometheus Operator read /metrics of every pod.
  serviceMonitor: {enabled: false, interval: 30s, labels: {}}
  # The alerts of deploy/monitoring. runbooks is what their links begin with, such as https://git.example/esrbridge/.
  rules: {enabled: false, labels: {}, runbooks: ""}
  # The dashboards of deploy/monitoring, as ConfigMaps that Grafana's sidecar finds by these labels.
  dashboards: {enabled: false, labels: {grafana_dashboard: "1"}}
