"""Typed client that calls a folder's services in-process."""

from __future__ import annotations

from functools import cache
from importlib import import_module
from typing import TYPE_CHECKING

import httpx2

from esrbridge.folder import archive_of
from esrbridge.tables import Tables
from shared.messaging.memory import MemoryBroker
from shared.network.service_client import Connect, ServiceClient
from shared.platform.service.component import Build, Component, Context
from shared.platform.service.in_process import connect_in_process

if TYPE_CHECKING:  # imports every service
    from esrbridge.embedded import Bridge


def create_local_client(source: Bridge | Tables, who: str = "", *, is_service: bool = False) -> ServiceClient:
    """Create a client for an open bridge or a folder's tables.

    Services are built lazily on first use. ``is_service`` is for the console's pages and notifications, which record
    what they show themselves.
    """

    @cache
    def connect(name: str) -> httpx2.AsyncClient:
        component = _build_service(source, name, connect) if isinstance(source, Tables) else source.components[name]
        if name == "console":
            from esrbridge.targets.reveal import add_reveal_routes  # noqa: PLC0415 - imports the console

            component = add_reveal_routes(component, source.readers[name], source.config)
        return connect_in_process(component, source.readers[name], source.config.trusts)

    return ServiceClient(connect, who, relay_key="" if is_service else None)


def _build_service(tables: Tables, name: str, peers: Connect) -> Component:
    """Build a service for its routes only. Its consumers and jobs never run."""
    build: Build = import_module(f"services.{name}.main").build
    # Local calls need no sign-in or token, so unreadable secrets must not make a read fail.
    console = tables.config.console.model_copy(update={"sign_in": None, "tokens": ()})
    return build(
        Context(
            config=tables.config.model_copy(update={"console": console}),
            work=tables.work(name),
            broker=MemoryBroker(),
            clock=tables.clock,
            reader=tables.readers[name],
            files=tables.folder,
            archive=archive_of(tables.folder),
            embedded=True,
            peers=peers,
        )
    )
