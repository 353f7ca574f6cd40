"""Compares each night what the services should share."""

from __future__ import annotations

from datetime import timedelta
from functools import partial
from typing import TYPE_CHECKING, Final

from services.console.comparison.store import BACKLOGS
from shared.platform.features.declaration import Feature
from shared.platform.service.component import BackgroundTask, Context, Parts, Phase

if TYPE_CHECKING:
    from services.console.comparison.peers import Peer


def _get_peer(context: Context, service: str) -> Peer:
    from services.console.comparison.peers import RemotePeer
    from shared.platform.service.peers import create_peer_client

    embedded = context.components.get(service)
    if embedded and embedded.retelling:
        return embedded.retelling
    return RemotePeer(context.share(create_peer_client), service)


def _build_parts(context: Context) -> Parts:
    from services.console.comparison import comparer

    vpds = [trust.vpd for trust in context.config.trusts]
    settle_time = timedelta(seconds=2 * context.claim_seconds)
    services = comparer.ServiceComparer(
        context.work, vpds, partial(_get_peer, context), settle_time=settle_time, is_embedded=context.embedded
    )
    task = BackgroundTask(
        comparer.JOB, services.run, seldom=True, phase=Phase.COMPARE, gives_way=True, when=services.get_condition
    )
    return Parts(jobs=(task,))


FEATURE: Final = Feature(build_parts=_build_parts, backlogs=BACKLOGS)
