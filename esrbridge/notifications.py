"""Notifications of a one-shot folder."""

from esrbridge.embedded import Bridge
from esrbridge.local_client import create_local_client
from services.console.notifications.notifier import Notifier


def create_notice_desk(bridge: Bridge) -> Notifier:
    """Return the notifier of an embedded bridge. It calls the other services' routes within this process."""
    console = bridge.components["console"]
    return Notifier(console.work, bridge.config, create_local_client(bridge), console.attention)
