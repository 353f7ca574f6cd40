"""Replaces the names and numbers in a request by person IDs, so that no handler and no audit entry sees them."""

from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Any, Final, TypeVar, assert_never

from fastapi import HTTPException, Request

from shared.audit.scope import note_outcome, note_people
from shared.common.credentials import FOLDER, SHARED_TOKEN, get_credential
from shared.common.person_numbers import PersonId, read_person_id, refer_to
from shared.contracts.base import RequestModel
from shared.contracts.operation import AnyOperation
from shared.contracts.personal import UNCLEAR_PERSON, is_counts_only
from shared.contracts.rights import Right
from shared.contracts.staff.lookup import (
    MAX_PERSON_LENGTH,
    NO_PERSON,
    PERSON_PARAMETERS,
    Answer,
    Choice,
    LookupQuery,
    Nobody,
    OnePerson,
    TakesPerson,
)
from shared.errors import NoSuchPersonError, UnclearPersonError
from shared.network.service_client import ServiceError
from shared.platform.service.person_lookup import PersonLookup, describe_choice

Model = TypeVar("Model", bound=RequestModel)
Replace = Callable[[str, bool], Awaitable[str]]
"""Given a field's text and whether it is one of a list, returns its new value."""

_NOBODY: Final = "nobody in this trust has that name or number. Search with 'esrbridge people find'"
_NO_KEY: Final = "nothing in this list has that key or subject, and nobody in this trust has that name or number"
_PEOPLE_DOWN: Final = "people did not respond, so it is not known who is meant. Try again, or give id:PERSON_ID"


@dataclass(frozen=True, slots=True)
class _Scope:
    service: str
    build_lookup: Callable[[], PersonLookup]
    path_parameters: dict[str, Any]
    found: dict[str, OnePerson] = field(default_factory=dict)


_SCOPE: Final[ContextVar[_Scope | None]] = ContextVar("person lookup", default=None)
_MAY_SEE_NAMES: Final[ContextVar[bool]] = ContextVar("may see names", default=False)


def create_lookup_dependency(
    service: str, build_lookup: Callable[[], PersonLookup]
) -> Callable[[Request], AsyncIterator[None]]:
    """Create the FastAPI dependency that lets a service's routes look people up."""

    async def open_scope(request: Request) -> AsyncIterator[None]:
        reset = _SCOPE.set(_Scope(service, build_lookup, request.path_params))
        try:
            yield
        finally:
            _SCOPE.reset(reset)

    return open_scope


@contextmanager
def allow_names(*, is_allowed: bool) -> Iterator[None]:
    """Let a guard say whether its caller may see the names in a choice."""
    reset = _MAY_SEE_NAMES.set(is_allowed)
    try:
        yield
    finally:
        _MAY_SEE_NAMES.reset(reset)


class PersonResolver:
    """Resolves the people of one request. A refusal waits for ``conclude``, so that it can be audited."""

    def __init__(self, service: str, within: str = "", *, accepts_any_id: bool = False) -> None:
        self._accepts_any_id = accepts_any_id
        self._service = service
        self._within = within
        self._person_ids: list[PersonId] = []
        self._refusal: HTTPException | None = None

    async def resolve(self, text: str, *, checks_ids: bool = True, if_nobody: str = _NOBODY) -> PersonId:
        """Return the person ID that a text means, or an empty one if it is refused."""
        scope, stated = _SCOPE.get(), read_person_id(text)
        if scope is None:
            return stated or PersonId(text)
        if len(text) > MAX_PERSON_LENGTH or "\0" in text:
            return self._refuse(422, "that is too long for a name or number, or has a character that none has")
        if stated and not checks_ids:
            return self._accept(scope, _describe_stated(stated))
        try:
            answer = await self._find(scope, text)
        except ServiceError:
            # A person ID is certain without the lookup, which would only have caught a mistyped one.
            if stated and not self._within:
                return self._accept(scope, _describe_stated(stated))
            return self._refuse(503, _PEOPLE_DOWN)
        if stated and self._accepts_any_id and isinstance(answer, Nobody):
            answer = _describe_stated(stated)
        return self._follow(scope, answer, if_nobody)

    def _follow(self, scope: _Scope, answer: Answer, if_nobody: str) -> PersonId:
        match answer:
            case OnePerson():
                return self._accept(scope, answer)
            case Choice() if is_counts_only():
                return self._refuse(409, str(UnclearPersonError(UNCLEAR_PERSON)))
            case Choice():
                offered = [candidate.person_id for candidate in answer.candidates]
                return self._refuse(409, str(UnclearPersonError(describe_choice(answer))), offered)
            case Nobody():
                return self._refuse(404, str(NoSuchPersonError(if_nobody)))
            case _:
                assert_never(answer)

    def conclude(self) -> None:
        """Add the people to the request's audit entry. Raises HTTPException if a text did not mean one person."""
        note_people(self._person_ids)
        if self._refusal:
            if self._refusal.status_code == HTTPStatus.CONFLICT:
                note_outcome("choice offered")
            raise self._refusal

    async def _find(self, scope: _Scope, text: str) -> Answer:
        shows_names = _MAY_SEE_NAMES.get() or get_credential() in (FOLDER, SHARED_TOKEN)
        query = LookupQuery(text=text, within=self._within, shows_names=shows_names)
        lookup = scope.build_lookup()
        return await lookup.find(self._service or scope.service, scope.path_parameters["vpd"], query)

    def _accept(self, scope: _Scope, person: OnePerson) -> PersonId:
        scope.found[person.person_id] = person
        self._person_ids += person.person_ids
        return person.person_id

    def _refuse(self, status: int, detail: str, offered: Iterable[PersonId] = ()) -> PersonId:
        if self._refusal is None:
            self._refusal = HTTPException(status, detail)
            self._person_ids += offered
        return NO_PERSON


async def resolve_arguments(operation: AnyOperation, arguments: dict[str, object]) -> PersonResolver:
    """Put person IDs in place of the names and numbers in a handler's arguments and in the request's path."""
    request = next((value for value in arguments.values() if isinstance(value, RequestModel)), None)
    # The audit trail outlives every other trace of a person.
    accepts_any_id = operation.right is Right.AUDIT
    resolver = PersonResolver(operation.service, getattr(request, "within", ""), accepts_any_id=accepts_any_id)

    async def resolve(text: str, is_listed: bool) -> str:
        # Services have looked up the IDs that they send, and the handler of a list checks it in one query.
        return await resolver.resolve(text, checks_ids=operation.right is not Right.INTERNAL and not is_listed)

    scope = _SCOPE.get()
    path = scope.path_parameters if scope else arguments
    for name in PERSON_PARAMETERS:
        if name not in path:
            continue
        text = str(path[name])
        if name == "other" and getattr(request, "other_trust", "") not in ("", path["vpd"]):
            path[name] = read_person_id(text) or text  # another trust's people are not the caller's to look up
        else:
            path[name] = await resolve(text, False)
        if name in arguments:
            arguments[name] = path[name]
    for name, value in arguments.items():
        if isinstance(value, RequestModel):
            arguments[name] = await _replace_people(value, resolve)
    return resolver


async def resolve_among_keys(texts: Iterable[str], keys: Collection[str], *, checks_ids: bool = False) -> list[str]:
    """Return each text that is one of a list's own keys, and the person ID for any other. Raises HTTPException."""
    resolver = PersonResolver("")
    resolved = []
    for place, text in enumerate(texts, 1):
        if_nobody = f"{_NO_KEY} (entry {place}). A name must be whole"
        is_key = text in keys
        resolved.append(text if is_key else await resolver.resolve(text, checks_ids=checks_ids, if_nobody=if_nobody))
    resolver.conclude()
    return resolved


def get_person(person_id: str) -> OnePerson:
    """Return the merged records and the numbers of someone whom the current request has named."""
    scope = _SCOPE.get()
    found = scope.found.get(person_id) if scope else None
    return found or _describe_stated(PersonId(person_id))


async def refer_to_fields(request: Model) -> Model:
    """Return a resolved request as it is passed on, so that its person IDs are not taken for other numbers."""

    async def refer(person_id: str, _: bool) -> str:
        return refer_to(person_id)

    return await _replace_people(request, refer)


def refer_to_path(parameters: Mapping[str, str]) -> list[str]:
    """Return the same for the values in its path."""
    return [refer_to(value) if name in PERSON_PARAMETERS else value for name, value in parameters.items()]


async def _replace_people(request: Model, replace: Replace, *, is_listed: bool = False) -> Model:
    changes: dict[str, object] = {}
    for name, declared in type(request).model_fields.items():
        value = getattr(request, name)
        if value and TakesPerson() in declared.metadata:
            changes[name] = await replace(value, is_listed)
        elif isinstance(value, RequestModel):
            changes[name] = await _replace_people(value, replace, is_listed=is_listed)
        elif value and isinstance(value, list) and isinstance(value[0], RequestModel):
            changes[name] = [await _replace_people(item, replace, is_listed=True) for item in value]
    return request.model_copy(update=changes) if changes else request


def _describe_stated(person_id: PersonId) -> OnePerson:
    return OnePerson(answer="one", person_id=person_id, person_ids=[person_id])
