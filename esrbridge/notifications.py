"""Notification support for one-shot folders."""

from esrbridge.embedded import Bridge
from esrbridge.local_client import create_local_client
from services.console.notifications.notifier import Notifier


def create_notifier(bridge: Bridge) -> Notifier:
    """Create a notifier for an embedded bridge that calls the other services in-process."""
    console = bridge.components["console"]
    return Notifier(console.work, bridge.config, create_local_client(bridge, is_service=True), console.attention)
