"""The file connections of all trusts in ``bridge.yaml``."""

from shared.common.config_types.connections import Connection
from shared.config.bridge import BridgeConfig
from shared.network.transport.poller import PollTarget


def list_remote_connections(config: BridgeConfig) -> dict[PollTarget, Connection]:
    """Return the remote connections of every trust's folders: ``esr``, ``lms`` and ``posts``."""
    return {
        PollTarget(trust.vpd, folder, connection.address): connection
        for trust in config.trusts
        for folder, connection in (("esr", trust.esr), ("lms", trust.lms.connection), ("posts", trust.posts.connection))
        if connection.remote
    }
