"""Driver ``totara-completion-upload``: writes completions and evidence as files for Totara's upload form.

An administrator or a site script submits each file with the import action "certify if more recent", or "create
evidence" for evidence files. There is no response, so written rows are "accepted"; the certification report shows the
outcome later. Any number of files may be pending, but never two dates for one person and certification, because the
second is calculated from the first.
"""

from collections.abc import Awaitable, Callable, Sequence
from typing import Final

from shared.clock import Clock
from shared.lms.products.totara.completion_upload.rows import (
    UploadRow,
    choose,
    completion_row,
    digest_of,
    evidence_row,
    written,
)
from shared.lms.products.totara.completion_upload.state import Memory, Placed
from shared.lms.products.totara.drop_folder import FileSlot
from shared.lms.products.totara.settings import CompletionUploadSettings
from shared.lms.writer_port import Account, Answer, Certification, Evidence, Finding

Held = Callable[[str], Awaitable[Account | None]]
"""Returns the account with an idnumber as the LMS last accepted it, or None: the upload knows user names only."""

COMPLETIONS: Final = "completions"
EVIDENCE: Final = "evidence"

PATTERN: Final = "esrbridge-*.csv"
"""Names of our files, of every kind and trust."""

LATER_FILE: Final = "later-file"
"""The code for a deferred row: another date for the same pair is pending, or the file is full."""

ACCEPTED: Final = Answer("accepted")


class CompletionUpload:
    """Files for one site's upload form."""

    def __init__(
        self,
        settings: CompletionUploadSettings,
        vpd: str,
        slot: FileSlot,
        clock: Clock,
        held: Held,
        *,
        memory: Memory | None = None,
    ) -> None:
        self._settings = settings
        self._vpd = vpd
        self._slot = slot
        self._clock = clock
        self._held = held
        self._memory = memory or Memory()

    async def check(self) -> list[Finding]:
        """Check that the folder is reachable. The options chosen on the form cannot be checked."""
        await self._slot.waiting(PATTERN)
        return []

    async def close(self) -> None:
        """Do nothing: there are no connections."""

    async def record_completion(self, certifications: Sequence[Certification]) -> list[Answer]:
        """Write completions to a file, one of each person and certification; others are unknown and wait."""
        names = await self._usernames([one.idnumber for one in certifications])
        today = self._clock.today()
        rows = [
            completion_row(one, names[one.idnumber], today, self._settings)
            if one.idnumber in names
            else "account-not-known"
            for one in certifications
        ]
        return await self._send(COMPLETIONS, rows)

    async def add_evidence(self, evidence: Sequence[Evidence]) -> list[Answer]:
        """Write evidence to a file of its own; what was sent once is not sent again."""
        names = await self._usernames([one.idnumber for one in evidence])
        today = self._clock.today()
        rows = [
            evidence_row(one, names[one.idnumber], today, self._settings)
            if one.idnumber in names
            else "account-not-known"
            for one in evidence
        ]
        return await self._send(EVIDENCE, rows)

    async def _usernames(self, idnumbers: Sequence[str]) -> dict[str, str]:
        found = {idnumber: await self._held(idnumber) for idnumber in dict.fromkeys(idnumbers)}
        return {idnumber: account.username for idnumber, account in found.items() if account is not None}

    async def _send(self, kind: str, rows: Sequence[UploadRow | str]) -> list[Answer]:
        sound = [row for row in rows if isinstance(row, UploadRow)]
        done: set[str] = set()
        if sound:
            await self._look()
            lying = self._memory.files
            done = {digest for file in lying for digest in file.rows}
            if kind == EVIDENCE:
                done |= {row.digest for row in sound if self._memory.was_sent(row.digest)}
            taken = {group for file in lying for group in file.groups}
            chosen = choose(
                (row for row in sound if row.digest not in done and digest_of(row.group) not in taken),
                self._settings.rows,
            )
            if chosen:
                await self._place(kind, chosen)
            done |= {row.digest for row in chosen}
        return [_answer(row, done) for row in rows]

    async def _look(self) -> None:
        """Drop collected files from the state, so that their completions can be sent again. Evidence is not resent.

        Also publishes any file that was recorded just before the process died.
        """
        memory = self._memory
        await memory.keep()  # before anything appears
        lying = await self._slot.waiting(PATTERN) if memory.files else ()
        for file in memory.files:
            if not (file.name in lying or await self._slot.reveal(file.name)):
                memory.drop_file(file)
            elif f"-{EVIDENCE}-" in file.name:
                memory.note_evidence(file.rows)  # earlier releases did so only once they had placed it
        await memory.keep()

    async def _place(self, kind: str, rows: Sequence[UploadRow]) -> None:
        """Deliver a file: stage it, record its contents, then publish it.

        Whenever the process dies, the rows are either sent and recorded, or were never visible.
        """
        memory, now = self._memory, self._clock.now()
        name = f"esrbridge-{kind}-{self._vpd}-{now:%Y%m%d-%H%M%S}-{memory.next_number():06d}.csv"
        await self._slot.stage(name, written(rows, self._settings))
        memory.note_file(Placed(name, [row.digest for row in rows], [digest_of(row.group) for row in rows]))
        if kind == EVIDENCE:
            memory.note_evidence(row.digest for row in rows)
        await memory.keep()
        await self._slot.reveal(name)


def _answer(row: UploadRow | str, done: set[str]) -> Answer:
    if isinstance(row, str):
        return Answer("rejected", row)
    return ACCEPTED if row.digest in done else Answer("unknown", LATER_FILE)
