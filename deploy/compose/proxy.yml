# Sends calls to LMSs, the identity provider and webhooks through a proxy (docs/reference/access.md).
# In .env, set ESRBRIDGE_PROXY and add this file to COMPOSE_FILE.

x-proxy: &proxy
  environment:
    HTTP_PROXY: ${ESRBRIDGE_PROXY:?set it to the URL of the proxy}
    HTTPS_PROXY: ${ESRBRIDGE_PROXY}
    NO_PROXY: sandbox-lms,${ESRBRIDGE_NO_PROXY:-}

services:
  admin: *proxy
  ingest: *proxy
  outbound: *proxy
  console: *proxy
