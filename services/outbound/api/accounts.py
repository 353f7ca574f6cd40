"""HTTP API for the status of LMS accounts, and of the LMS connection."""

from time import monotonic

from fastapi import APIRouter, HTTPException

from services.outbound.store.reports import report_store, view_store
from services.outbound.store.to_lms import retry_store, site_store
from shared.config import BridgeConfig
from shared.contracts.attention.tasks import GET_STAFF_LABELS, LabelRequest, StaffLabel
from shared.contracts.base import StrictReason
from shared.contracts.lms import accounts as contract
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.platform.service.routing import Vpd, handle, require_trust


def make_people_router(work: UnitOfWorkFactory, reader: TrustReader, config: BridgeConfig) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["accounts"])

    @handle(router, contract.LIST_ACCOUNTS)
    async def list_accounts(vpd: Vpd, query: contract.AccountQuery) -> list[contract.Account]:
        """List accounts that have not been created yet or were rejected.

        To get the next page, set ``after`` to the last ID. Set ``warnings`` to list instead the accounts in which a
        value was substituted because the LMS would reject it.
        """
        async with reader.trust(vpd) as connection:
            return await view_store.list_pending_accounts(
                connection, vpd, query.after, query.limit, warnings=query.warnings
            )

    @handle(router, GET_STAFF_LABELS)
    async def get_staff_labels(vpd: Vpd, query: LabelRequest) -> dict[str, StaffLabel]:
        """Say who some people are, for the console's list of tasks. The console audits ``reveal``."""
        async with reader.trust(vpd) as connection:
            labels = await report_store.load_labels(connection, vpd, query.person_ids, reveal=query.reveal)
        if query.reveal:
            return {person_id: StaffLabel(**label) for person_id, label in labels.items()}
        return {person_id: StaffLabel(ward=label["ward"]) for person_id, label in labels.items()}

    @handle(router, contract.GET_ACCOUNT)
    async def get_account(vpd: Vpd, person_id: str) -> contract.Account:
        """Show the status of a person's account."""
        async with reader.trust(vpd) as connection:
            account = await view_store.get_account_status(connection, vpd, person_id)
        if account is None:
            raise HTTPException(404, "no account found for this person")
        return account

    @handle(router, contract.GET_LMS_STATUS)
    async def get_lms_status(vpd: Vpd) -> contract.LmsStatus:
        """Show whether calls to the LMS are paused, and any configuration problems."""
        require_trust(config, vpd)
        async with reader.trust(vpd) as connection:
            state = (await site_store.load_states(connection, [vpd]))[vpd]
        return contract.LmsStatus(
            waits=not state.circuit.allows_calls(monotonic()),
            code=state.circuit.code,
            failures=state.circuit.failures,
            findings=[contract.LmsFinding(code=finding.code, sentence=finding.sentence) for finding in state.findings],
        )

    @handle(router, contract.RETRY_LMS)
    async def retry_lms(vpd: Vpd, _: StrictReason) -> contract.LmsRetry:
        """Reset the backoff and retry all rejected changes, for example after fixing the LMS configuration."""
        require_trust(config, vpd)
        async with work.engine.begin() as connection:
            await site_store.end_backoff(connection, vpd)
            await retry_store.retry_all(connection, vpd)
        return contract.LmsRetry(vpd=vpd)

    return router
