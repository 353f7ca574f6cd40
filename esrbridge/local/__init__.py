"""Runs local PostgreSQL and RabbitMQ servers for development, tests and embedded mode."""

from esrbridge.local.postgres import LocalPostgres, postgres
from esrbridge.local.rabbitmq import LocalRabbitMQ, rabbitmq

__all__ = ["LocalPostgres", "LocalRabbitMQ", "postgres", "rabbitmq"]
