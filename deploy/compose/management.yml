# Overlay: RabbitMQ's management UI on http://127.0.0.1:15672. The login is in the secret file rabbitmq_conf.
# Add this file to COMPOSE_FILE in .env.
services:
  rabbitmq:
    image: rabbitmq:4.2-management-alpine
    networks: [inside, outside]
    ports: ["127.0.0.1:15672:15672"]
