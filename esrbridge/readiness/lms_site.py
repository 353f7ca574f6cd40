"""Copies an LMS through its plugin, with calls that only list."""

from collections import Counter
from contextlib import aclosing
from datetime import date
from functools import partial
from pathlib import Path
from typing import Final, cast

from esrbridge.readiness.dates import find_date_problem
from esrbridge.readiness.lms_copy import LmsCopy
from esrbridge.readiness.sheets import UNREADABLE
from esrbridge.setup.answers import Answers
from services.outbound.connection_checks import NO_RECORDS
from services.outbound.lms.drivers import create_drivers, open_checked_secret
from shared.common.clock import Clock
from shared.config import TrustConfig
from shared.config.lms import LmsSettings
from shared.errors import ConfigurationError
from shared.lms.contexts import ReaderContext
from shared.lms.linking_port import SupportsSiteListing
from shared.lms.reader_port import Changes, ReaderStore
from shared.lms.registry import list_feeds
from shared.lms.writer_port import ListingUnsupportedError, SupportsTrainingListing
from shared.network.http_client import create_external_transport
from shared.platform.plan_workbook import SpooledSheets

_NO_TRUST: Final = "readiness"
"""In place of a VPD, so that the plugin's feed covers nobody and brings only the list of certifications."""


class _CertificationStore:
    """As much of a ``ReaderStore`` as a plugin's feed uses."""

    def __init__(self, copy: LmsCopy) -> None:
        self._copy = copy

    async def load_cursor(self) -> str:
        return ""

    async def save_changes(self, changes: Changes) -> None:
        self._copy.certifications = {item.idnumber: item for item in changes.certifications or ()}


async def copy_site(answers: Answers, scratch: Path, clock: Clock, sheets: SpooledSheets) -> LmsCopy:
    """Read a site's certifications, accounts and training. Raises BridgeError."""
    trust = TrustConfig.model_construct(vpd=_NO_TRUST, lms=_build_settings(answers))
    copy = LmsCopy()
    drivers = await create_drivers(trust, scratch, clock, NO_RECORDS)
    try:
        await _copy_certifications(copy, trust.lms, clock)
        lms_ids = await _copy_accounts(copy, cast("SupportsSiteListing", drivers.accounts))
        if lms_ids:
            driver = cast("SupportsTrainingListing", drivers.learning)
            await _copy_training(copy, driver, lms_ids, clock.today(), sheets)
    except ListingUnsupportedError as error:
        raise ConfigurationError(f"{error}. Or use the LMS's exports: --lms-users and --lms-completions") from None
    finally:
        await drivers.close()
    return copy


def _build_settings(answers: Answers) -> LmsSettings:
    settings: dict[str, object] = {"driver": f"{answers.lms}-plugin", "url": answers.lms_url}
    if answers.client_id:
        settings["graphql"] = {"client_id": answers.client_id, "client_secret_file": answers.lms_secret_file}
    else:
        settings["token_file"] = answers.lms_secret_file
    return LmsSettings.model_validate(settings)


async def _copy_certifications(copy: LmsCopy, settings: LmsSettings, clock: Clock) -> None:
    [feed] = [feed for feed in list_feeds() if feed.is_enabled(settings, settings.routing)]
    store = cast("ReaderStore", _CertificationStore(copy))
    open_secret = partial(open_checked_secret, _NO_TRUST)
    async with aclosing(create_external_transport()) as transport:
        reader = feed.create_reader(ReaderContext(_NO_TRUST, settings, clock, store, open_secret, transport))
        try:
            await reader.read()
        finally:
            await reader.close()


async def _copy_accounts(copy: LmsCopy, driver: SupportsSiteListing) -> dict[str, str]:
    """Return LMS IDs by ID number. Without a link, the plugin lists an account's training only under that."""
    idnumbers = {}
    async for page in driver.list_site_accounts():
        for account in page:
            copy.add_account(account)
            idnumbers[account.lms_id] = account.idnumber
    uses = Counter(idnumbers.values())
    lms_ids = {}
    for lms_id, idnumber in idnumbers.items():
        if idnumber and uses[idnumber] == 1:
            lms_ids[idnumber] = lms_id
        elif copy.accounts[lms_id].learning_records != 0:
            copy.unread.add(lms_id)
    return lms_ids


async def _copy_training(
    copy: LmsCopy, driver: SupportsTrainingListing, lms_ids: dict[str, str], today: date, sheets: SpooledSheets
) -> None:
    async for page in driver.list_training("", list(lms_ids)):
        for record in page:
            if record.kind != "certification" or record.is_removed or record.idnumber not in lms_ids:
                continue
            problem = find_date_problem(record.completed_on, record.expires_on, today)
            if problem:
                sheets.add(UNREADABLE, "The LMS", record.reference, record.idnumber, problem)
            else:
                copy.add_completion(lms_ids[record.idnumber], record.reference, record.completed_on, record.expires_on)
