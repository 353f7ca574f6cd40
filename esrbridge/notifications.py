"""Notifications of a one-shot folder."""

import httpx2
from fastapi import FastAPI

from esrbridge.embedded import Bridge
from services.console.notices.desk import NoticeDesk
from services.console.web.reads import Reads
from shared.network.http_client import create_internal_client
from shared.service.attention import make_attention_router


def create_notice_desk(bridge: Bridge) -> NoticeDesk:
    """Return the notifier of an embedded bridge. It calls the other services' routes within this process."""
    clients = {}
    for name, component in bridge.components.items():
        app = FastAPI()
        app.include_router(component.router)
        app.include_router(make_attention_router(component, lambda: bridge.config.trusts))
        transport = httpx2.ASGITransport(app)
        clients[name] = create_internal_client(timeout=60, base_url=f"http://{name}", transport=transport)
    console = bridge.components["console"]
    return NoticeDesk(console.work, bridge.config, Reads(clients), console.attention)
