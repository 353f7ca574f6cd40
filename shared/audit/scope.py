"""What the current request has shown or done so far, from which its audit entry is written. No I/O."""

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field, replace
from typing import Final, NamedTuple

from shared.audit.entry import Entry, Outcome
from shared.audit.people import find_people, is_empty
from shared.contracts.operation import AnyOperation

_PATH_PARAMETER: Final = re.compile(r"/\{[^}]*\}")


class Fetched(NamedTuple):
    """A service's answer, with the entry that its operation declares if it reveals personal values."""

    response: object
    reveal: Entry | None


@dataclass(slots=True)
class AuditScope:
    """One request to a page or a route."""

    vpd: str
    who: str
    view: str
    """The action that is recorded if the request turns out to show people, and has no better name."""
    declared: Entry | None = None
    """What the request is for. It is recorded whatever comes of it."""
    is_action: bool = False
    is_passed_on: bool = False
    """Whether another service has taken the request over, and records it."""
    outcome: Outcome | None = None
    """Set where the response's status does not tell."""
    person_ids: set[str] = field(default_factory=set)
    hashes: set[str] = field(default_factory=set)
    responses: list[Fetched] = field(default_factory=list)
    """What other services have answered. A page may show less of it."""
    recorded: list[Entry] = field(default_factory=list)
    """What the handler has recorded in the caller's name, in its own transactions."""
    unanswered: list[Entry] = field(default_factory=list)
    """Actions that were passed on to a service, which may or may not have carried them out."""

    @property
    def records_action(self) -> bool:
        """Whether the request is an action that is recorded here, so that the calls which it makes are not."""
        return self.is_action and not self.is_passed_on

    def declare(self, operation: AnyOperation, values: Mapping[str, object]) -> None:
        """Name the request after an operation, given its path parameters and fields."""
        self.declared = describe_call(operation, values, self.vpd, self.who)
        self.is_action = not operation.is_view

    def add_response(self, operation: AnyOperation, values: Mapping[str, object], response: object) -> None:
        """Keep a service's answer."""
        values = {**values, **operation.path_parameters}
        reveal = describe_call(operation, values, self.vpd, self.who) if operation.is_view else None
        self.responses.append(Fetched(response, reveal))

    def list_entries(self, outcome: Outcome, shown: Collection[str]) -> list[Entry]:
        """Return what is still to be recorded, given the people in the response."""
        entry = None if self.is_passed_on else self._build_entry(self.outcome or outcome, shown)
        return [*self.unanswered, entry] if entry else self.unanswered

    def _build_entry(self, outcome: Outcome, shown: Collection[str]) -> Entry | None:
        person_ids = [*sorted(self.person_ids), *sorted(set(shown) - self.person_ids)]
        if self.declared and not (self.recorded and outcome == "done"):
            if outcome == "nothing found" and self.is_action:
                outcome = "refused"
            return replace(self.declared, outcome=outcome, person_ids=person_ids, hashes=self.hashes)
        if self.is_action and not shown:
            return None
        covered = {person_id for entry in self.recorded for person_id in entry.person_ids}
        person_ids = [person_id for person_id in person_ids if person_id not in covered]
        hashes = self.hashes.difference(*(entry.hashes for entry in self.recorded))
        reveals = [fetched for fetched in self.responses if fetched.reveal and not is_empty(fetched.response)]
        # Such as LMS accounts that belong to nobody yet.
        shows_strangers = any(not find_people(fetched.response, self.vpd) for fetched in reveals)
        if not (person_ids or hashes or shows_strangers):
            return None
        view = (reveals[0].reveal if reveals else None) or Entry(vpd=self.vpd, who=self.who, action=self.view)
        if (shown or shows_strangers) and outcome != "choice offered":
            outcome = "done"
        return replace(view, outcome=outcome, person_ids=person_ids, hashes=hashes)


_SCOPE: Final[ContextVar[AuditScope | None]] = ContextVar("audit scope", default=None)


@contextmanager
def use_scope(scope: AuditScope) -> Iterator[None]:
    """Collect into a scope for the duration of the block."""
    reset = _SCOPE.set(scope)
    try:
        yield
    finally:
        _SCOPE.reset(reset)


def get_scope() -> AuditScope:
    """Return the current request's scope. A background task gets one that is never recorded."""
    return _SCOPE.get() or AuditScope("", "", "")


def describe_call(operation: AnyOperation, values: Mapping[str, object], vpd: str, who: str) -> Entry | None:
    """Return the entry that an operation declares for these path parameters and fields, if any."""
    audit = operation.audit
    if audit is None or not audit.applies_to(values):
        return None
    texts = defaultdict(str, {name: str(value) for name, value in values.items() if value is not None})
    action, subject = audit.action.format_map(texts), audit.subject.format_map(texts)
    return Entry(vpd=vpd, who=who, action=action, subject=subject, why="" if audit.has_checked_reason else texts["why"])


def declare_view(action: str, subject: str = "", *, why: str = "", columns: Collection[str] = ()) -> None:
    """Name the current request as a view of personal data, which is recorded even if it is refused."""
    scope = get_scope()
    if not scope.is_action:
        scope.declared = Entry(vpd=scope.vpd, who=scope.who, action=action, subject=subject, why=why, columns=columns)


def note_people(person_ids: Iterable[str]) -> None:
    """Add people to the current request's entry, where its response has no field for their person IDs."""
    get_scope().person_ids.update(filter(None, person_ids))


def note_hashes(hashes: Iterable[str]) -> None:
    """Add people who are known only by their keyed hashes to the current request's entry."""
    get_scope().hashes.update(hashes)


def note_outcome(outcome: Outcome) -> None:
    """Set the current request's outcome, where its status would give another."""
    get_scope().outcome = outcome


def note_recorded(entries: Iterable[Entry]) -> None:
    """Keep the current request from recording again what its handler has recorded."""
    scope = get_scope()
    scope.recorded += [entry for entry in entries if entry.who == scope.who]


def name_route(path: str) -> str:
    """Return a route's name without its trust and its parameters, which may identify a person."""
    return _PATH_PARAMETER.sub("", path.rpartition("{vpd}")[2]).removeprefix("/") or "the home page"


def classify_status(status: int) -> Outcome:
    """Return the outcome that an HTTP status stands for."""
    if status < 400:
        return "done"
    if status < 500:
        return "nothing found" if status == 404 else "refused"
    return "no answer" if status == 503 else "failed"
