# Overlay: publishes every service's API and metrics on the host's 127.0.0.1. Supports only one replica per service.
# Add this file to COMPOSE_FILE in .env.
services:
  ingest:
    ports: ["127.0.0.1:8101:8000"]
  people:
    ports: ["127.0.0.1:8102:8000"]
  competency:
    ports: ["127.0.0.1:8103:8000"]
  outbound:
    ports: ["127.0.0.1:8104:8000"]
  confirmations:
    ports: ["127.0.0.1:8105:8000"]
