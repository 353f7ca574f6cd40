"""Runs local PostgreSQL and RabbitMQ servers for development, tests and benchmarks."""

from tools.servers.postgres import LocalPostgres, postgres
from tools.servers.rabbitmq import LocalRabbitMQ, rabbitmq

__all__ = ["LocalPostgres", "LocalRabbitMQ", "postgres", "rabbitmq"]
