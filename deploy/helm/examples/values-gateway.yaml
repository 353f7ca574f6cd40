# Publishes the console's pages and the sender routes through the Gateway API. Pass it after another values file.
# The Gateway must allow routes from this namespace, and requests of 128 MiB.
ingress: {enabled: false}

httpRoute:
  enabled: true
  parentRefs: [{name: public, namespace: gateways, sectionName: https}]
  host: bridge.trusts.example
  ingestHost: ingest.trusts.example
  controllerAddresses: 10.244.0.0/16

networkPolicy:
  # Where the Gateway's own pods run.
  proxies:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: gateways}}
