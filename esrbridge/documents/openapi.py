"""Builds a service's OpenAPI document without settings, a database or a broker."""

from importlib import import_module
from pathlib import Path

from fastapi import FastAPI

from shared.common.clock import SystemClock
from shared.common.json_types import Json
from shared.config import BridgeConfig
from shared.db.engine import TrustReader, make_engine
from shared.db.releases import SERVICES
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import ConfigurationError
from shared.messaging.memory import MemoryBroker
from shared.platform.service.component import Context
from shared.platform.service.loops import ServiceLoops
from shared.platform.service.web import create_http_app
from shared.settings.config_source import StaticConfigSource


def build_openapi(service: str) -> Json:
    """Return the OpenAPI document for a service.

    Raises ConfigurationError if the service is unknown.
    """
    return build_offline_app(service).openapi()


def build_offline_app(service: str) -> FastAPI:
    """Return a service's application for inspection. Nothing is started, so the engine never connects."""
    if service not in SERVICES:
        raise ConfigurationError(f'Unknown service "{service}". Choose one of: {", ".join(sorted(SERVICES))}.')
    engine, broker, clock = make_engine("postgresql://unused", name=service), MemoryBroker(), SystemClock()
    config = BridgeConfig.model_validate({"trusts": [{"vpd": "999"}]})
    work, reader = UnitOfWorkFactory(service, engine, broker, clock), TrustReader(engine, service)
    context = Context(config, work, broker, clock, reader, files=Path("files"), archive=Path("archive"), embedded=False)
    component = import_module(f"services.{service}.main").build(context)
    return create_http_app(context, component, ServiceLoops(component, 1.0), StaticConfigSource(config), token="")
