"""An approver's decisions on a month. Each raises DecisionError if it cannot be made."""

from datetime import date, datetime

from services.competency.reporting.month_closing.closer import publish_cut_off
from services.competency.reporting.month_closing.store import ledger, open_months
from services.competency.reporting.month_closing.store.ledger import Posting
from services.competency.reporting.month_closing.store.open_months import Order
from shared.contracts.reporting.months import KeepRequest, MonthDecision, RestateRequest
from shared.db.engine import Connection
from shared.db.unit_of_work import UnitOfWork
from shared.errors import DecisionError


async def restate(uow: UnitOfWork, vpd: str, request: RestateRequest, now: datetime) -> None:
    """Have a month counted now, whatever it lacks."""
    await _lock_month(uow.connection, vpd, request.day, now)
    order = Order("restate", now.date(), request.who, request.why, request.current_rules)
    await open_months.save_order(uow.connection, vpd, request.day, order)


async def leave_out(uow: UnitOfWork, vpd: str, request: MonthDecision, now: datetime) -> None:
    """Take a month out of the charts and packs."""
    await _lock_month(uow.connection, vpd, request.day, now)
    await ledger.post(uow.connection, vpd, request.day, Posting("left_out", now, request.who, request.why), None)
    await open_months.delete_month(uow.connection, vpd, request.day)
    await publish_cut_off(uow, vpd)


async def keep(uow: UnitOfWork, vpd: str, request: KeepRequest, now: datetime) -> None:
    """Put an entry's figures in force. By default they are the last that were in force."""
    day = request.day
    await _lock_month(uow.connection, vpd, day, now)
    await ledger.add_first_entry(uow.connection, vpd, day)
    if request.entry:
        figures = await ledger.load_figures(uow.connection, vpd, day, request.entry)
    else:
        figures = await ledger.load_last_in_force(uow.connection, vpd, day)
    if figures is None:
        where = f" in entry {request.entry}" if request.entry else ""
        raise DecisionError(f"{day:%B %Y} has no figure{where} to keep. Check the list of months, or restate it")
    await ledger.post(uow.connection, vpd, day, Posting("kept", now, request.who, request.why), figures)
    await open_months.delete_month(uow.connection, vpd, day)


async def _lock_month(connection: Connection, vpd: str, day: date, now: datetime) -> None:
    """Lock a month. The month's row in ``open_months`` is its lock, so a decided month gets one for the transaction."""
    if day >= now.date():
        raise DecisionError(f"{day:%B %Y} has not ended. Check the month and year")
    while await open_months.lock_month(connection, vpd, day) is None:
        if not await open_months.is_decided(connection, vpd, day):
            raise DecisionError(
                f"the bridge has not counted {day:%B %Y}. Check the month and year. To change an imported month, "
                "import the figures again"
            )
        await open_months.save_order(connection, vpd, day, Order("compare", now.date()))
