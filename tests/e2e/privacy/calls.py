"""What the three kinds of call have in common: who makes them, what they ask for, and what comes back."""

import html
import io
import zipfile
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime
from urllib.parse import unquote_plus

from services.console.web.access.rights import ROLES
from tests.e2e.privacy.marked_people import MarkedPerson

SHARED_TOKEN, FOLDER = "shared token", "folder"
"""Callers without a role, who may see everyone."""

EVERY_ROLE = " and ".join(role for role in ROLES if role != "manager")

NOBODY = "7000000"

_ALIKE = (
    ("operator", "learning manager", SHARED_TOKEN, FOLDER),
    ("viewer", "approver", "auditor", "manager and viewer"),
    ("help desk",),
    ("manager",),
    ("warehouse",),
    ("warehouse with names",),
)


@dataclass(frozen=True)
class Question:
    """A name or number to ask for. ``person`` is None if it means nobody, or several people."""

    text: str
    person: MarkedPerson | None = None
    stranger: MarkedPerson | None = None
    """Someone with a clashing number, who is not meant."""


def list_questions(cast):
    heroine, stranger, erased = cast["heroine"], cast["stranger"], cast["erased"]
    return [
        Question(heroine.name, heroine, stranger),
        Question(erased.person_id, erased, cast["ghost"]),
        Question(stranger.person_id),
        Question(stranger.employee_number, stranger, heroine),
        Question(cast["outsider"].employee_number, cast["outsider"]),
        Question(NOBODY),
    ]


@dataclass(frozen=True)
class Answer:
    """``status`` is HTTP's, or the nearest to a command's end."""

    status: int
    text: str


@dataclass(frozen=True)
class Call:
    """One request, which each role can send. ``name`` is that of its route, page or command."""

    name: str
    request: str
    send: Callable[[str], Awaitable[Answer]]
    is_view: bool
    question: Question | None = None


@dataclass(frozen=True)
class Exchange:
    call: Call
    role: str
    answer: Answer
    began: datetime
    ended: datetime


@dataclass
class Log:
    """Calls are made one at a time, so an audit entry belongs to the one during which it was written."""

    exchanges: list[Exchange] = field(default_factory=list)

    async def send(self, call, role):
        began = datetime.now(UTC)
        try:
            answer = await call.send(role)
        except Exception as error:  # noqa: BLE001 - reported with the other problems
            answer = Answer(500, repr(error))
        self.exchanges.append(Exchange(call, role, answer, began, datetime.now(UTC)))
        return answer

    async def send_all(self, calls, roles):
        """Send the first call of each name in every role. Roles that may see the same take turns at the others."""
        allowed_roles = {}
        explored = {exchange.call for exchange in self.exchanges if exchange.role == EVERY_ROLE}
        for turn, call in enumerate(calls):
            if call.name not in allowed_roles:
                allowed_roles[call.name] = {role for role in roles if (await self.send(call, role)).status != 403}
                continue
            for group in _ALIKE if call not in explored else _ALIKE[1:]:
                if allowed := [role for role in group if role in allowed_roles[call.name]]:
                    await self.send(call, allowed[turn % len(allowed)])


def read_content(content):
    """Return the text of a page, a JSON document, a CSV file or a workbook."""
    if content.startswith(b"PK"):
        with zipfile.ZipFile(io.BytesIO(content)) as archive:
            return " ".join(read_content(archive.read(name)) for name in archive.namelist())
    return html.unescape(content.decode(errors="replace"))


def read_response(response):
    headers = " ".join(unquote_plus(response.headers.get(name, "")) for name in ("location", "content-disposition"))
    return Answer(response.status_code, f"{read_content(response.content)} {headers}")
