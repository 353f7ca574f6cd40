# The whole bridge on one host. docs/hosting/containers.md explains it; deploy/compose/env.example lists what can be set.
#
#   docker build -f deploy/image/Dockerfile -t esrbridge:local .
#   deploy/compose/init /etc/esrbridge && docker compose up -d --wait          with your own trusts
#   deploy/compose/make-secrets && docker compose --profile sandbox up -d      with an invented ESR and LMS

x-service: &service
  image: ${ESRBRIDGE_IMAGE:-esrbridge:local}
  restart: unless-stopped
  init: true
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: ${ESRBRIDGE_MEMORY:-384m}
  pids_limit: 128
  stop_grace_period: 40s
  networks: [inside, outside]
  logging: &logging
    driver: json-file
    options: {max-size: 10m, max-file: "5"}
  environment: &environment
    ESRBRIDGE_LOG_LEVEL: ${ESRBRIDGE_LOG_LEVEL:-INFO}
    ESRBRIDGE_SCAN_SECONDS: ${ESRBRIDGE_SCAN_SECONDS:-2}
  healthcheck: &ready
    # A bare socket: libraries for HTTP take ten times as long to load as the question takes.
    test:
      - CMD
      - python
      - -ISc
      - &asked "import socket, sys; asked = socket.create_connection(('127.0.0.1', sys.argv[1]), 8);
        asked.sendall(f'GET {sys.argv[2]} HTTP/1.0\\r\\n\\r\\n'.encode()); sys.exit(b' 200 ' not in asked.recv(20))"
      - "8000"
      - /health/ready
    interval: 15s
    timeout: 10s
    retries: 4
    start_period: 60s
  depends_on: &migrated
    postgres: {condition: service_healthy}
    rabbitmq: {condition: service_healthy}
    migrate: {condition: service_completed_successfully}
    secret-copier: {condition: service_healthy}

x-backend: &backend
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  pids_limit: 512
  stop_grace_period: 90s
  networks: [inside]
  logging: *logging

services:
  postgres:
    <<: *backend
    image: ${POSTGRES_IMAGE:-postgres:17-alpine}
    user: postgres
    stop_signal: SIGINT
    command: [postgres, -c, max_connections=200, -c, shared_buffers=256MB]
    environment:
      POSTGRES_DB: esrbridge
      POSTGRES_PASSWORD_FILE: /run/secrets/postgres_password
      # Sorting by bytes does not change when the image's C library does; an index stays right across upgrades.
      POSTGRES_INITDB_ARGS: --encoding=UTF8 --locale=C
    secrets: [postgres_password]
    volumes: ["postgres:/var/lib/postgresql/data"]
    tmpfs: ["/tmp", "/var/run/postgresql:mode=1777"]
    shm_size: 128m
    mem_limit: ${POSTGRES_MEMORY:-1g}
    healthcheck:
      # By TCP: the server that runs while the data folder is being made listens on a socket only.
      test: ["CMD", "pg_isready", "-q", "-h", "127.0.0.1", "-U", "postgres", "-d", "esrbridge"]
      interval: 5s
      timeout: 5s
      retries: 10
      start_period: 60s

  rabbitmq:
    <<: *backend
    image: ${RABBITMQ_IMAGE:-rabbitmq:4.2-alpine}
    user: rabbitmq
    # The node's data is kept under its name, so the name has to stay.
    hostname: rabbitmq
    # Release 0.5 named RabbitMQ 4.3, on whose data 4.2 cannot start. The services refill an empty broker.
    command:
      - sh
      - -c
      - |
        data=/var/lib/rabbitmq/mnesia
        case $$RABBITMQ_VERSION in 4.[0-2].*)
          if grep -qsF rabbitmq_4.3.0 $$data/*feature_flags; then mv $$data $$data-4.3-$$(date +%s); fi
        esac
        exec rabbitmq-server
    secrets:
      - {source: rabbitmq_conf, target: /etc/rabbitmq/conf.d/40-login.conf}
    volumes:
      - rabbitmq:/var/lib/rabbitmq
      - ./deploy/compose/rabbitmq.conf:/etc/rabbitmq/conf.d/30-esrbridge.conf:ro
    tmpfs: ["/tmp", "/var/log/rabbitmq:mode=1777"]
    mem_limit: ${RABBITMQ_MEMORY:-1g}
    healthcheck:
      test: ["CMD", "rabbitmq-diagnostics", "-q", "check_port_connectivity"]
      interval: 20s
      timeout: 20s
      retries: 5
      start_period: 60s

  migrate:
    <<: *service
    # The others use this image. Parallel builds of one tag can fail.
    build:
      context: .
      dockerfile: deploy/image/Dockerfile
    command: [admin, migrate]
    restart: "no"
    networks: [inside]
    healthcheck: {disable: true}
    depends_on:
      postgres: {condition: service_healthy}
    secrets:
      - {source: admin_database_url, target: esrbridge_admin_database_url}
      - {source: ingest_password, target: esrbridge_ingest_password}
      - {source: people_password, target: esrbridge_people_password}
      - {source: competency_password, target: esrbridge_competency_password}
      - {source: outbound_password, target: esrbridge_outbound_password}
      - {source: confirmations_password, target: esrbridge_confirmations_password}
      - {source: console_password, target: esrbridge_console_password}

  # For commands that need the owner's database login and both disks. `up` does not start it:
  #   docker compose run --rm admin esrbridge admin pause 999 --why REASON
  admin:
    <<: *service
    profiles: [admin]
    entrypoint: [env]
    command: [sh]
    restart: "no"
    healthcheck: {disable: true}
    # Commands can print personal data.
    logging: {driver: none}
    # A command must not start what was stopped for a restore.
    depends_on: {}
    environment:
      # The name in the audit trail.
      LOGNAME: ${USER:-esrbridge}
    secrets:
      - {source: admin_database_url, target: esrbridge_admin_database_url}
    volumes:
      # `esrbridge init --host` sets both variables so that this is its whole folder. A single file keeps its old content
      # when an editor replaces it.
      - &config "${ESRBRIDGE_CONFIG_FILE:-./deploy/compose/bridge.yaml}:${ESRBRIDGE_CONFIG_MOUNT:-/etc/esrbridge/bridge.yaml}:ro"
      - &trusts "${ESRBRIDGE_TRUSTS:-./deploy/compose/trusts}:/etc/esrbridge/trusts.d:ro"
      - "${ESRBRIDGE_FILES:-files}:/var/lib/esrbridge/files"
      - "${ESRBRIDGE_ARCHIVE:-archive}:/var/lib/esrbridge/archive"
      - "${ESRBRIDGE_EXPORTS:-./deploy/compose/exports}:/exports"

  # Copies each service's own secrets to the volume that it has in place of the folder `secrets`.
  secret-copier:
    <<: *service
    command: [admin, secrets, /etc/esrbridge, /var/lib/esrbridge/secrets, --watch]
    networks: [inside]
    healthcheck:
      test: [CMD, test, -e, /var/lib/esrbridge/secrets/console/.copied-secrets]
      interval: 5s
      start_period: 60s
    depends_on: {}
    volumes:
      - *config
      - *trusts
      - ingest_secrets:/var/lib/esrbridge/secrets/ingest
      - outbound_secrets:/var/lib/esrbridge/secrets/outbound
      - console_secrets:/var/lib/esrbridge/secrets/console

  ingest:
    <<: *service
    command: [admin, serve, ingest]
    secrets:
      - {source: ingest_database_url, target: esrbridge_database_url}
      - {source: broker_url, target: esrbridge_broker_url}
      - {source: api_token, target: esrbridge_api_token}
    volumes:
      - *config
      - *trusts
      - ingest_secrets:/etc/esrbridge/secrets:ro
      - "${ESRBRIDGE_FILES:-files}:/var/lib/esrbridge/files"
      - "${ESRBRIDGE_ARCHIVE:-archive}:/var/lib/esrbridge/archive"

  people:
    <<: *service
    command: [admin, serve, people]
    secrets:
      - {source: people_database_url, target: esrbridge_database_url}
      - {source: broker_url, target: esrbridge_broker_url}
      - {source: api_token, target: esrbridge_api_token}
    volumes: [*config, *trusts, &no_secrets "no_secrets:/etc/esrbridge/secrets:ro"]

  competency:
    <<: *service
    command: [admin, serve, competency]
    secrets:
      - {source: competency_database_url, target: esrbridge_database_url}
      - {source: broker_url, target: esrbridge_broker_url}
      - {source: api_token, target: esrbridge_api_token}
    volumes: [*config, *trusts, *no_secrets]

  outbound:
    <<: *service
    command: [admin, serve, outbound]
    secrets:
      - {source: outbound_database_url, target: esrbridge_database_url}
      - {source: broker_url, target: esrbridge_broker_url}
      - {source: api_token, target: esrbridge_api_token}
      - lms_token
    volumes:
      - *config
      - *trusts
      - outbound_secrets:/etc/esrbridge/secrets:ro
      - "${ESRBRIDGE_FILES:-files}:/var/lib/esrbridge/files"

  confirmations:
    <<: *service
    command: [admin, serve, confirmations]
    secrets:
      - {source: confirmations_database_url, target: esrbridge_database_url}
      - {source: broker_url, target: esrbridge_broker_url}
      - {source: api_token, target: esrbridge_api_token}
    volumes: [*config, *trusts, *no_secrets]

  console:
    <<: *service
    command: [admin, serve, console]
    environment:
      <<: *environment
      # A proxy on this host arrives from the network's gateway, which Docker takes from these ranges.
      FORWARDED_ALLOW_IPS: ${ESRBRIDGE_FORWARDED_ALLOW_IPS:-127.0.0.1,172.16.0.0/12,192.168.0.0/16}
    ports: ["127.0.0.1:${ESRBRIDGE_CONSOLE_PORT:-8106}:8000"]
    secrets:
      - {source: console_database_url, target: esrbridge_database_url}
      - {source: broker_url, target: esrbridge_broker_url}
      - {source: api_token, target: esrbridge_api_token}
    volumes: [*config, *trusts, "console_secrets:/etc/esrbridge/secrets:ro"]

  sandbox-lms:
    <<: *service
    profiles: [sandbox]
    entrypoint: [python, -m, sandbox]
    command: [lms, --vpd, "999", --state, /var/lib/esrbridge/sandbox/lms.sqlite, --token-file, /run/secrets/lms_token, --host, 0.0.0.0, --port, "8090"]
    ports: ["127.0.0.1:${ESRBRIDGE_SANDBOX_PORT:-8190}:8090"]
    secrets: [lms_token]
    volumes:
      - sandbox:/var/lib/esrbridge/sandbox
      - "${ESRBRIDGE_FILES:-files}:/var/lib/esrbridge/files"
    depends_on: {}
    healthcheck:
      <<: *ready
      test: ["CMD", "python", "-ISc", *asked, "8090", /health]

  sandbox-esr:
    <<: *service
    profiles: [sandbox]
    entrypoint: [python, -m, sandbox]
    command: [esr, watch, --vpd, "999", --state, /var/lib/esrbridge/sandbox/esr.sqlite, --folder, /var/lib/esrbridge/files/999]
    networks: [inside]
    volumes:
      - sandbox:/var/lib/esrbridge/sandbox
      - "${ESRBRIDGE_FILES:-files}:/var/lib/esrbridge/files"
    depends_on: {}
    healthcheck: {disable: true}

networks:
  # Database, broker and migration reach nothing outside and are reached by the services only.
  inside: {internal: true}
  # The LMS, and the ports published to this host.
  outside: {}

volumes:
  postgres: {}
  rabbitmq: {}
  files: {}
  archive: {}
  sandbox: {}
  ingest_secrets: {}
  outbound_secrets: {}
  console_secrets: {}
  # Stays empty.
  no_secrets: {}

secrets:
  postgres_password: {file: "${ESRBRIDGE_SECRETS:-./deploy/compose/secrets}/postgres_password"}
  admin_database_url: {file: "${ESRBRIDGE_SECRETS:-./deploy/compose/secrets}/admin_database_url"}
  ingest_password: {file: "${ESRBRIDGE_SECRETS:-./deploy/compose/secrets}/ingest_password"}
  people_password: {file: "${ESRBRIDGE_SECRETS:-./deploy/compose/secrets}/people_password"}
  competency_password: {file: "${ESRBRIDGE_SECRETS:-./deploy/compose/secrets}/competency_password"}
  outbound_password: {file: "${ESRBRIDGE_SECRETS:-./deploy/compose/secrets}/outbound_password"}
  confirmations_password: {file: "${ESRBRIDGE_SECRETS:-./deploy/compose/secrets}/confirmations_password"}
  console_password: {file: "${ESRBRIDGE_SECRETS:-./deploy/compose/secrets}/console_password"}
  ingest_database_url: {file: "${ESRBRIDGE_SECRETS:-./deploy/compose/secrets}/ingest_database_url"}
  people_database_url: {file: "${ESRBRIDGE_SECRETS:-./deploy/compose/secrets}/people_database_url"}
  competency_database_url: {file: "${ESRBRIDGE_SECRETS:-./deploy/compose/secrets}/competency_database_url"}
  outbound_database_url: {file: "${ESRBRIDGE_SECRETS:-./deploy/compose/secrets}/outbound_database_url"}
  confirmations_database_url: {file: "${ESRBRIDGE_SECRETS:-./deploy/compose/secrets}/confirmations_database_url"}
  console_database_url: {file: "${ESRBRIDGE_SECRETS:-./deploy/compose/secrets}/console_database_url"}
  broker_url: {file: "${ESRBRIDGE_SECRETS:-./deploy/compose/secrets}/broker_url"}
  rabbitmq_conf: {file: "${ESRBRIDGE_SECRETS:-./deploy/compose/secrets}/rabbitmq_conf"}
  api_token: {file: "${ESRBRIDGE_SECRETS:-./deploy/compose/secrets}/api_token"}
  lms_token: {file: "${ESRBRIDGE_SECRETS:-./deploy/compose/secrets}/lms_token"}
