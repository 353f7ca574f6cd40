"""Delivers files for HR Import, records their rows, and reads their results from the log."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Final, Literal

from shared.clock import Clock
from shared.errors import BridgeError, LmsBusyError
from shared.lms.products.totara.drop_folder import FileSlot
from shared.lms.products.totara.hr_import import log, rows
from shared.lms.products.totara.hr_import.rows import FORCED, Row
from shared.lms.products.totara.hr_import.state import Heard, Memory, Sent
from shared.lms.products.totara.settings import HrImportSettings
from shared.lms.writer_port import Answer, Finding, News

ELEMENTS: Final = ("org", "pos", "user", "jobassignment")

_KINDS: Final[dict[str, Literal["account", "job", "hierarchy"]]] = {
    "user": "account",
    "jobassignment": "job",
    "org": "hierarchy",
    "pos": "hierarchy",
}

DELETES: Final = Finding(
    "delete-mode",
    "HR Import deletes users in place of suspending them: set the user element's delete action to 'Suspend internal "
    "user' and start 'outbound' again, or set it to 'Keep' and 'hr_import.delete_mode' to keep.",
)


class Shipper:
    """Delivers files to one drop folder and follows its log."""

    def __init__(self, slot: FileSlot, settings: HrImportSettings, clock: Clock, memory: Memory) -> None:
        self._slot = slot
        self._settings = settings
        self._clock = clock
        self._memory = memory
        self._returned = 0

    def items(self, element: str) -> Mapping[str, bool]:
        """Return organisations or positions sent so far by idnumber, and whether they are known to be there."""
        return self._memory.items(element)

    async def check(self) -> list[Finding]:
        """Check the folder and read the log."""
        await self._slot.pending("user.csv")
        await self._listen()
        return [DELETES] if self._memory.deletes and self._settings.delete_mode == "suspend" else []

    async def news(self) -> list[News]:
        """Read the log and return the unacknowledged results."""
        await self._listen()
        heard = self._memory.heard
        self._returned = len(heard)
        there = self._memory.items("user")
        return [
            News(_KINDS[one.element], one.key, Answer(one.status, one.code, there=there.get(one.key, False)))
            for one in heard
        ]

    async def noted(self) -> None:
        """Discard the results that were returned last."""
        if not self._returned:
            return
        self._memory.heard = self._memory.heard[self._returned :]
        self._returned = 0
        await self._memory.keep()

    async def users(self, wanted: Iterable[Row], *, forced: bool = False, unheard: Collection[str] = ()) -> None:
        """Deliver ``user.csv`` unless it is empty. ``untracked`` rows get no results, because they will be resent."""
        made = list(wanted)
        await self.place("user", rows.user_columns(made, self._settings), made, forced=forced, unheard=unheard)

    async def jobs(self, wanted: Iterable[Row], *, unheard: Collection[str] = ()) -> None:
        """Deliver ``jobassignment.csv`` unless it is empty."""
        await self.place("jobassignment", rows.job_columns(self._settings), list(wanted), unheard=unheard)

    async def free(self, element: str) -> None:
        """Raise LmsBusyError while a file of this kind waits to be imported."""
        if await self._slot.pending(f"{element}.csv"):
            raise LmsBusyError(f"'{element}.csv' still waits to be imported; another would overwrite it")

    async def place(
        self,
        element: str,
        columns: Sequence[str],
        wanted: Sequence[Row],
        *,
        forced: bool = False,
        unheard: Collection[str] = (),
    ) -> None:
        """Deliver a file. Raises LmsBusyError while one of its kind is pending."""
        if not wanted:
            return
        await self.free(element)
        await self._listen()  # anything already in the log is not about this file
        now = int(self._clock.now().timestamp())
        sent: list[Sent] = []
        made: list[Row] = []
        for row in wanted:
            cells = [f"{name}={row[name]}" for name in sorted(row)]
            modified, repeated = self._memory.modified(element, row["idnumber"], cells, now)
            made.append(row | {"timemodified": FORCED if forced else str(modified)})
            if row["idnumber"] not in unheard:
                sent.append(Sent(row["idnumber"], quiet=row["deleted"] == "1" or (repeated and not forced)))
        waiting = self._memory.sent(element)
        self._memory.note_sent(element, [*waiting, sent] if sent else waiting)
        await self._memory.keep()  # persist first: an unrecorded file would never get results
        try:
            await self._slot.place(f"{element}.csv", rows.written(columns, made, self._settings))
        except BridgeError:
            self._memory.note_sent(element, waiting)
            await self._memory.keep()
            raise
        if element in ("org", "pos"):
            known = self.items(element)
            for one in sent:
                self._memory.note_item(element, one.key, there=known.get(one.key, not self._settings.log))
            await self._memory.keep()

    async def _listen(self) -> None:
        if not self._settings.log:
            return
        content = await self._slot.report(self._settings.log)
        if content is None:
            return
        for run in log.runs(log.read_log(content), self._memory.last_log_id):
            self._hear(run)
            self._memory.last_log_id = run.lines[-1].id
        await self._memory.keep()

    def _hear(self, run: log.Run) -> None:
        if run.idle:
            return
        waiting = self._memory.sent(run.element)
        for place, sent in enumerate(waiting):
            known = log.outcomes(run, sent)
            if known is None:
                continue
            # Files are imported in order, so any earlier one was never delivered.
            self._memory.note_sent(run.element, waiting[place + 1 :])
            for key, answer in known.items():
                self._note(run.element, key, answer)
            said = [Heard(run.element, key, answer.status, answer.code) for key, answer in known.items()]
            self._memory.heard = [*self._memory.heard, *said]
            return

    def _note(self, element: str, key: str, answer: Answer) -> None:
        if answer.code == "account-deleted":
            self._memory.note_deletion()
        if answer.status == "rejected":
            self._memory.drop_row(element, key)
        if element != "jobassignment" and answer.status == "applied":
            self._memory.note_item(element, key, there=True)
        elif element in ("org", "pos") and not self.items(element).get(key):
            self._memory.drop_item(element, key)
