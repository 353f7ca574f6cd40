# Sends calls to LMSs, the identity provider and webhooks through a proxy (docs/reference/access.md). Set ESRBRIDGE_PROXY in .env, then:
#
#   docker compose -f docker-compose.yml -f deploy/compose/proxy.yml up -d

x-proxy: &proxy
  environment:
    HTTP_PROXY: ${ESRBRIDGE_PROXY:?set it to the URL of the proxy}
    HTTPS_PROXY: ${ESRBRIDGE_PROXY}
    NO_PROXY: sandbox-lms,${ESRBRIDGE_NO_PROXY:-}

services:
  ingest: *proxy
  outbound: *proxy
  console: *proxy
