"""Lists what the sync passes would write, with the functions that they use themselves. Nothing is written."""

from collections.abc import AsyncGenerator, AsyncIterator, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Final

from services.outbound.accounts import match_store, pending
from services.outbound.accounts.driver_calls import get_link_driver
from services.outbound.accounts.login_messages import get_message_driver
from services.outbound.accounts.pending import AccountRow
from services.outbound.accounts.reader import AccountReader
from services.outbound.accounts.steps import build_linked_account
from services.outbound.desired_state import desired_hierarchy_item, make_idnumber
from services.outbound.jobs import pending as due_jobs
from services.outbound.jobs.existing import find_adoptable_jobs
from services.outbound.jobs.sync import list_desired_jobs
from services.outbound.learning import copies
from services.outbound.learning import pending as due_learning
from services.outbound.learning.pending import DeliveryRow
from services.outbound.learning.sync import EXPIRED_CODES
from services.outbound.lms.drivers import LmsDrivers
from services.outbound.mergers.jobs import pair_old_jobs
from services.outbound.mergers.preview import load_pending_handovers
from services.outbound.mergers.training import InheritedCopy, load_inherited
from services.outbound.plan.forecast import AccountForecast, Item, describe_job, forecast_account
from services.outbound.plan.stages import Stage
from shared.common.read_ahead import read_ahead
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.events import TrainingCopy
from shared.lms.linking_port import CompletionPreview, ExistingJob, SupportsCompletionPreview
from shared.lms.reset_port import SupportsResets
from shared.lms.writer_port import Jobs, ListingUnsupportedError

PAGE_SIZE: Final = 500
"""People per page."""

_CERTIFIED: Final = CompletionPreview("certified")


@dataclass(frozen=True, slots=True)
class PlannedChange:
    """One thing that a stage would do. ``before`` and ``after`` may be personal values."""

    stage: Stage
    person_id: str
    organisation_id: str
    kind: str
    subject: str = ""
    before: str = ""
    after: str = ""


@dataclass(frozen=True, slots=True)
class _TrainingPage:
    """The pending training of a page of people. Everything is keyed by the account's owner."""

    forecasts: Mapping[str, AccountForecast]
    withdrawals: Sequence[tuple[str, Item]]
    wanted: Sequence[DeliveryRow]
    lms_completions: Mapping[str, set[TrainingCopy]]
    inherited: Mapping[str, Sequence[InheritedCopy]]


async def preview_accounts(
    work: UnitOfWorkFactory, trust: TrustConfig, site: LmsDrivers, old_trusts: Sequence[str] = ()
) -> AsyncGenerator[list[PlannedChange], None]:
    """Yield pages of the changes to hierarchies, accounts and jobs, and of the e-mails that they cause."""
    jobs = site.jobs if trust.syncs_jobs else None
    if jobs is not None and trust.accounts.hierarchies:
        yield await _preview_hierarchy(work, trust)
    async for forecasts in _forecast_pages(work, trust, site, old_trusts, reads_lms=True):
        items = {person_id: list(forecast.items) for person_id, forecast in forecasts.items()}
        if jobs is not None:
            for person_id, item in await _preview_jobs(work, trust, jobs, forecasts):
                items[person_id].append(item)
        yield [_to_change("accounts", forecasts[key].row, item) for key, found in items.items() for item in found]


async def preview_training(
    work: UnitOfWorkFactory, trust: TrustConfig, site: LmsDrivers, old_trusts: Sequence[str] = ()
) -> AsyncGenerator[list[PlannedChange], None]:
    """Yield pages of the training that would be written, withdrawn or reset once the accounts exist."""
    async with read_ahead(_load_training_pages(work, trust, site, old_trusts)) as pages:  # while the LMS answers
        async for page in pages:
            items = list(page.withdrawals)
            previews = list(zip(page.wanted, await _preview_completions(trust, site, page), strict=True))
            items += await _preview_resets(trust, site.learning, page, previews)
            for row, preview in previews:
                is_duplicate = row.has_certification_in_lms(page.lms_completions[row.person_id])
                is_duplicate |= any(copy.is_copy_of(row.content) for copy in page.inherited[row.person_id])
                items += ((row.person_id, item) for item in _describe_delivery(row, preview, is_duplicate=is_duplicate))
            yield [_to_change("training", page.forecasts[owner].row, item) for owner, item in items]


async def _load_training_pages(
    work: UnitOfWorkFactory, trust: TrustConfig, site: LmsDrivers, old_trusts: Sequence[str] = ()
) -> AsyncGenerator[_TrainingPage, None]:
    today = work.clock.today().isoformat()
    async for forecasts in _forecast_pages(work, trust, site, old_trusts, reads_lms=False):
        owners = [key for key, forecast in forecasts.items() if forecast.account and not forecast.row.person.same_as]
        async with work.reading() as connection:
            rows = await due_learning.load_due_deliveries(connection, trust.vpd, owners)
            own = await due_learning.load_lms_completions(connection, trust.vpd, owners)
            inherited = await load_inherited(connection, trust.vpd, owners)
            corrected = {row.person_id for row in rows if row.delivery.retired}
            needed = await due_learning.load_needed_certifications(connection, trust.vpd, corrected)
        withdrawals = [
            (row.person_id, Item("withdrawal", copy.certification or row.content["competence_name"], copy.completed_on))
            for row in rows
            for copy in sorted(row.delivery.withdrawals & row.delivery.written)
            if not copies.is_needed(copy, row.delivery, needed[row.person_id])
        ]
        wanted = [row for row in rows if row.delivery.state == "wanted" and row.content["achieved_on"] <= today]
        inherited |= {key: list(item.handover.training) for key, item in forecasts.items() if item.handover}
        yield _TrainingPage(forecasts, withdrawals, wanted, own, inherited)


async def _forecast_pages(
    work: UnitOfWorkFactory, trust: TrustConfig, site: LmsDrivers, old_trusts: Sequence[str], *, reads_lms: bool
) -> AsyncIterator[dict[str, AccountForecast]]:
    reader, day, after = AccountReader(work, trust, site.accounts), work.clock.today(), ""
    can_link = await get_link_driver(site.accounts) is not None
    can_send = await get_message_driver(site.accounts) is not None
    while True:
        async with work.reading() as connection:
            rows = await pending.load_page(connection, trust.vpd, after, PAGE_SIZE)
            untouched = [row.person_id for row in rows if row.seen is None and row.matched == "linked"]
            matches = await match_store.load_matches(connection, trust.vpd, untouched)
            handovers = await load_pending_handovers(connection, matches, old_trusts)
        if not rows:
            return
        after = rows[-1].person_id
        if reads_lms:
            rows = await reader.refresh(rows, {row.person_id: row.directory_name for row in rows}, day)
        forecasts = {}
        for row in rows:
            match = matches.get(row.person_id)
            candidate = match.candidate(match.lms_id) if match else None
            current = replace(row, seen=build_linked_account(trust, row, candidate, day)) if candidate else row
            if handover := handovers.get(row.person_id):
                current = replace(current, closed_on=handover.closed_on)
            forecast = forecast_account(trust, current, day, can_link=can_link, can_send=can_send)
            forecasts[row.person_id] = replace(forecast, handover=handover) if handover else forecast
        yield forecasts


async def _preview_hierarchy(work: UnitOfWorkFactory, trust: TrustConfig) -> list[PlannedChange]:
    async with work.reading() as connection:
        rows = await due_jobs.load_all_items(connection, trust.vpd)
    return [
        PlannedChange("accounts", "", "", "hierarchy", f"{item.kind} {item.idnumber}", before, item.full_name)
        for row in rows
        if (item := desired_hierarchy_item(trust.vpd, row.event))
        and (before := row.seen.full_name if row.seen else "") != item.full_name
    ]


async def _preview_jobs(
    work: UnitOfWorkFactory, trust: TrustConfig, driver: Jobs, forecasts: Mapping[str, AccountForecast]
) -> list[tuple[str, Item]]:
    accounts = {key: forecast.account for key, forecast in forecasts.items() if forecast.account}
    async with work.reading() as connection:
        stored = await due_jobs.load_people(connection, trust, list(accounts))
    rows = [
        replace(row, closed=accounts[row.person_id].suspended, is_lms_owned=forecasts[row.person_id].lms_owns_jobs)
        for row in stored
    ]
    desired = {row.person_id: list_desired_jobs(trust, row) for row in rows}
    adoptable = await find_adoptable_jobs(driver, trust.vpd, rows, desired, work.clock.today())
    items = []
    for row in rows:
        if handover := forecasts[row.person_id].handover:
            old_jobs = [ExistingJob("", job, "") for job in handover.jobs]
            pairs = pair_old_jobs(row.person, desired[row.person_id], old_jobs, work.clock.today())
            adoptable |= {(row.person_id, key): job for key, job in pairs.items()}
        for key in sorted(desired[row.person_id].keys() | row.jobs.keys()):
            existing = adoptable.get((row.person_id, key))
            before = describe_job(existing.job if existing else row.jobs.get(key))
            after = describe_job(desired[row.person_id].get(key))
            if before != after:
                items.append((row.person_id, Item("job", key, before, after)))
    return items


async def _preview_completions(
    trust: TrustConfig, site: LmsDrivers, page: _TrainingPage
) -> list[CompletionPreview | None]:
    """Return what the LMS would do with each certification, and None for evidence."""
    rows = page.wanted
    certifications = [
        replace(item, idnumber=handover.old_key) if (handover := page.forecasts[row.person_id].handover) else item
        for row in rows
        if row.delivery.kind == "certification"
        for item in (row.to_certification(trust.vpd, set()),)
    ]
    previews = [_CERTIFIED] * len(certifications)
    driver: object = site.learning
    if certifications and isinstance(driver, SupportsCompletionPreview):
        with suppress(ListingUnsupportedError):
            previews = await driver.preview_completions(certifications)
    remaining = iter(previews)
    return [next(remaining) if row.delivery.kind == "certification" else None for row in rows]


async def _preview_resets(
    trust: TrustConfig,
    driver: object,
    page: _TrainingPage,
    previews: Sequence[tuple[DeliveryRow, CompletionPreview | None]],
) -> list[tuple[str, Item]]:
    """Return the courses that the LMS would reset, except those that training from ESR is about to complete."""
    if not isinstance(driver, SupportsResets):
        return []
    owners = {
        forecast.handover.old_key if forecast.handover else make_idnumber(trust.vpd, owner): owner
        for owner, forecast in page.forecasts.items()
        if forecast.account
    }
    completed = {
        (row.person_id, row.content["certification"])
        for row, preview in previews
        if preview and preview.outcome == "certified"
    }
    return [
        (owners[reset.idnumber], Item("reset", reset.certification, reset.completed_on))
        for reset in await driver.preview_resets(list(owners))
        if reset.idnumber in owners and (owners[reset.idnumber], reset.certification) not in completed
    ]


def _describe_delivery(row: DeliveryRow, preview: CompletionPreview | None, *, is_duplicate: bool) -> Iterator[Item]:
    day = row.content["achieved_on"]
    if preview is None or preview.code in EXPIRED_CODES:
        if not is_duplicate:
            yield Item("evidence", row.content["competence_name"], after=day)
        return
    certification = row.content["certification"]
    if preview.outcome == "refused":
        yield Item("refused", certification, day, preview.code)
    elif preview.outcome != "held":
        yield Item("certification", certification, after=day)
        if preview.assigns:
            yield Item("assignment", certification)
        yield from [Item("email", "certification", after=certification)] * preview.emails


def _to_change(stage: Stage, row: AccountRow, item: Item) -> PlannedChange:
    return PlannedChange(stage, row.person_id, row.person.organisation_id, *item)
