"""Counts a month: the staff and rules of its last day, its starters, and the last check of the LMS.

``competency`` knows people only as they are now. ``people`` has ESR's effective dates, so it says who they were.
"""

import asyncio
from collections.abc import Sequence
from datetime import date
from typing import NamedTuple

import msgspec
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.compliance.loading import build_requirements, count_people
from services.competency.compliance.reporting.figures import Figures
from services.competency.compliance.reporting.scope import ComplianceScope
from services.competency.compliance.requirements import Requirements
from services.competency.compliance.staff import Individual, combine_records, to_staff
from services.competency.starters.loading import count_starters
from services.competency.versioning.requirements import load_past_settings
from shared.config import BridgeConfig
from shared.config.compliance import ComplianceSettings
from shared.contracts.month_ends import GET_FEED_PROGRESS, GET_VERIFICATION, LIST_STAFF, FeedProgress, Verification
from shared.contracts.starters import LIST_OTHER_STARTS, OtherStart
from shared.events import Person
from shared.network.service_client import ServiceClient


class PastStaff(NamedTuple):
    """Everyone who worked for the trust on a day, and for how many of them later details stand in."""

    individuals: list[Individual]
    estimated: int


class MonthContext(NamedTuple):
    """What the other services know about a month, up to a day."""

    feed: FeedProgress
    other_starts: Sequence[OtherStart]
    verification: Verification


async def fetch_staff(client: ServiceClient, vpd: str, day: date) -> PastStaff:
    """Return a day's staff. Raises ServiceError."""
    records, estimated, after = list[Individual](), 0, ""
    while True:
        page = await client.call(LIST_STAFF.at(vpd), day=day, after=after)
        records += [
            Individual(**msgspec.structs.asdict(to_staff(person)), person_ids=(person.person_id,))
            for person in msgspec.convert(page.people, list[Person])
        ]
        estimated += page.estimated
        if not (after := page.next):
            return PastStaff(combine_records(records), estimated)


async def fetch_context(client: ServiceClient, vpd: str, day: date) -> MonthContext:
    """Return the context of the month up to ``day``. Raises ServiceError."""
    return MonthContext(
        await client.call(GET_FEED_PROGRESS.at(vpd)),  # first, so that the others have all that it reports
        *await asyncio.gather(
            client.call(LIST_OTHER_STARTS.at(vpd), first=day.replace(day=1), last=day),
            client.call(GET_VERIFICATION.at(vpd), day=day),
        ),
    )


async def count_month_end(
    connection: AsyncConnection, vpd: str, config: BridgeConfig, day: date, staff: PastStaff, context: MonthContext
) -> tuple[Figures, ComplianceSettings]:
    """Return the figures to store, and the settings that they follow."""
    settings = await load_past_settings(connection, vpd, config, day)
    requirements = await build_requirements(connection, vpd, settings, day)
    figures = await count_people(connection, vpd, staff.individuals, requirements, ComplianceScope(day))
    figures = msgspec.structs.replace(figures, estimated_people=staff.estimated)
    return await add_context(connection, vpd, config, figures, requirements, day, context, staff.individuals), settings


async def add_context(
    connection: AsyncConnection,
    vpd: str,
    config: BridgeConfig,
    figures: Figures,
    requirements: Requirements,
    day: date,
    context: MonthContext,
    individuals: Sequence[Individual],
) -> Figures:
    """Return a day's figures with the month's starters so far, and the last check of the LMS."""
    starters = await count_starters(connection, vpd, config, requirements, day, individuals, context.other_starts)
    last_file_on = context.feed.last_file_on
    return msgspec.structs.replace(
        figures,
        starters=starters,
        verification=context.verification.to_json(),
        silent_since=last_file_on if last_file_on and last_file_on < day else None,
    )
