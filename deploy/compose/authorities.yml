# Adds your certificate authorities to the system's (docs/reference/access.md).
# In .env, set ESRBRIDGE_AUTHORITIES and add this file to COMPOSE_FILE.

x-authorities: &authorities
  environment: {ESRBRIDGE_CA_FILE: /run/authorities/ca.crt}
  volumes: ["${ESRBRIDGE_AUTHORITIES:?set it to the path of a PEM file on this host}:/run/authorities/ca.crt:ro"]

services:
  migrate: *authorities
  admin: *authorities
  ingest: *authorities
  people: *authorities
  competency: *authorities
  outbound: *authorities
  confirmations: *authorities
  console: *authorities
