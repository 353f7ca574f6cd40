"""Tracks recipients whose last delivery failed, for the needs-attention list, the console and metrics."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime

from sqlalchemy import delete, select, tuple_
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.notifications.channels.failures import DeliveryFailure
from services.console.notifications.failure_codes import ACCESS_CODES, NOT_SENT
from services.console.notifications.recipients import HOSTING, Channel, list_trust_channels
from services.console.schema import FAILING_RECIPIENTS as FAILING
from shared.config import TrustConfig
from shared.contracts.attention.issues import Issue, IssueKind


@dataclass(frozen=True, slots=True)
class FailingRecipient:
    """A recipient whose last delivery failed."""

    channel: Channel
    address: str
    """The e-mail address, or empty for other channel types."""
    failure: DeliveryFailure
    since: datetime


async def failing_channels(connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime) -> list[Issue]:
    """Return issues that count failing recipients by trust and code.

    The hosting team's channels use the VPD ``*``, which is not visible to single-trust connections.
    """
    configured = _list_keys(list_trust_channels(trusts))
    starts: dict[tuple[str, str], list[datetime]] = defaultdict(list)
    for row in await connection.execute(select(FAILING)):
        if row.vpd == HOSTING or (row.vpd, row.recipient) in configured:
            starts[row.vpd, row.code].append(row.since)
    return [
        Issue(vpd, IssueKind.NOTIFICATIONS_FAILING, len(times), code, min(times))
        for (vpd, code), times in sorted(starts.items())
    ]


async def list_failing_recipients(connection: AsyncConnection, channels: Iterable[Channel]) -> list[FailingRecipient]:
    """Return the failing recipients of these channels."""
    rows = {(row.vpd, row.recipient): row for row in await connection.execute(select(FAILING))}
    failing = []
    for channel in channels:
        for key, address in channel.recipients.items():
            row = rows.get((channel.vpd, key))
            if row is not None:
                failing.append(FailingRecipient(channel, address, DeliveryFailure(row.code, row.reason), row.since))
    return failing


async def record_results(
    connection: AsyncConnection, vpd: str, results: Mapping[str, DeliveryFailure | None], now: datetime
) -> None:
    """Record failures by recipient key, clearing any previous failure after a successful delivery."""
    for key, failure in sorted(results.items()):
        if failure is None:
            await connection.execute(delete(FAILING).where(FAILING.c.vpd == vpd, FAILING.c.recipient == key))
        else:
            cause = {"code": failure.code, "reason": failure.reason}
            statement = insert(FAILING).values(vpd=vpd, recipient=key, since=now, **cause)
            # An outage does not show that access is back, so it must not end that alert.
            is_news = FAILING.c.code.not_in(sorted(ACCESS_CODES)) if failure.code == NOT_SENT else None
            upsert = statement.on_conflict_do_update(index_elements=["vpd", "recipient"], set_=cause, where=is_news)
            await connection.execute(upsert)


async def prune_failures(connection: AsyncConnection, channels: Iterable[Channel]) -> None:
    """Delete the failures of recipients that are no longer configured."""
    is_configured = tuple_(FAILING.c.vpd, FAILING.c.recipient).in_(sorted(_list_keys(channels)))
    await connection.execute(delete(FAILING).where(~is_configured))


def _list_keys(channels: Iterable[Channel]) -> set[tuple[str, str]]:
    return {(channel.vpd, key) for channel in channels for key in channel.recipients}
