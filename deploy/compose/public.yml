# Opens the ports for a reverse proxy on this host: they serve only sender routes and pages (docs/reference/access.md).
# deploy/compose/init puts this file into COMPOSE_FILE in .env.

services:
  ingest:
    environment: {ESRBRIDGE_PUBLIC_PORT: "8001"}
    ports: ["127.0.0.1:8201:8001"]
  console:
    environment: {ESRBRIDGE_PUBLIC_PORT: "8001"}
    ports: ["127.0.0.1:8206:8001"]
