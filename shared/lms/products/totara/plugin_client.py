"""Client for ESR Bridge's Totara plugin (``lms-plugins/totara``).

It uses the site's external GraphQL API (Totara 17 and later), or REST web services if there is none.
"""

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Final, Literal, Protocol

import httpx2

from shared.errors import LmsBusyError, LmsMisconfiguredError, LmsUnavailableError
from shared.lms.products.totara.client import LostReplyError, TotaraCall
from shared.lms.products.totara.responses import fields, lacks
from shared.lms.products.totara.settings import TotaraSiteSettings
from shared.lms.web_services.client import MoodleCall

PROTOCOL: Final = 1
"""The oldest plugin protocol version that this bridge supports."""

MOST_ROWS: Final = 500
"""Rows in one call."""

MAX_FORM_VARIABLES: Final = 50
"""Ample: a call over REST sends its whole input as one JSON variable."""

NAME: Final = "local_esrbridge"
Answer = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class Operation:
    """A plugin operation: its input type's name (empty if none) and the fields to select."""

    kind: Literal["query", "mutation"]
    given: str
    wanted: Mapping[str, Any]


def _fields(*names: str) -> Mapping[str, Any]:
    return {name: {} for name in names}


_OUTCOMES: Final = {"outcomes": _fields("outcome", "code", "expires_on")}

OPERATIONS: Final[Mapping[str, Operation]] = {
    "site": Operation("query", "", _fields("protocol", "plugin", "totara", "time_zone", "lacks")),
    "certifications": Operation(
        "query",
        "",
        {"items": _fields(
            "idnumber", "name", "renewal", "active_period", "minimum_active_period", "window_period"
        )},
    ),
    "accounts": Operation(
        "query",
        "accounts_input",
        {"items": {
            **_fields("id", "idnumber", "username", "email", "firstname", "lastname", "middlename"),
            **_fields("auth", "suspended", "hr_import"),
            "fields": _fields("shortname", "data", "data_type"),
        }},
    ),
    "standings": Operation(
        "query",
        "standings_input",
        {
            "items": _fields(
                "sequence", "user", "certification", "status", "completed_at", "expires_on", "window_opens_on"
            ),
            **_fields("cursor", "more", "restarted"),
        },
    ),
    "record_completions": Operation("mutation", "completions_input", _OUTCOMES),
    "withdraw_completions": Operation("mutation", "completions_input", _OUTCOMES),
    "add_evidence": Operation("mutation", "evidence_input", _OUTCOMES),
    "withdraw_evidence": Operation("mutation", "evidence_input", _OUTCOMES),
}  # fmt: skip


class Plugin(Protocol):
    """The plugin of one site."""

    async def ask(self, operation: str, given: Mapping[str, Any] | None = None) -> Answer:
        """Run an operation and return its response.

        Raises LmsBusyError if it should be retried later, LmsUnavailableError if nothing was done, LostReplyError if
        the outcome is unknown, and LmsMisconfiguredError if the plugin is missing or lacks permission.
        """
        ...

    async def close(self) -> None:
        """Close connections."""
        ...


def plugin_of(
    settings: TotaraSiteSettings, secret: Callable[[], str], transport: httpx2.AsyncBaseTransport | None
) -> Plugin:
    """Create the plugin client that the settings select. ``secret`` reads the API client's secret or the token."""
    if settings.graphql.client_id:
        return PluginByGraphql(TotaraCall(settings, secret, transport))
    timeout = settings.timeout_seconds
    return PluginByRest(
        MoodleCall(settings.url, secret, timeout=timeout, variables=MAX_FORM_VARIABLES, transport=transport)
    )


class PluginByGraphql:
    """Calls the plugin through the external GraphQL API."""

    def __init__(self, call: TotaraCall) -> None:
        self._call = call

    async def close(self) -> None:
        """Close connections."""
        await self._call.close()

    async def ask(self, operation: str, given: Mapping[str, Any] | None = None) -> Answer:
        """Run an operation."""
        reply = await self._call.ask(_document(operation, given or {}))
        if reply.data is not None:
            return _whole(operation, reply.data.get(f"{NAME}_{operation}"))
        if reply.code == "busy":
            raise LmsBusyError("the plugin is at work for somebody else")
        if reply.code == "right-missing":
            raise _refused()
        if reply.code == "schema-differs":
            raise _missing()
        raise LostReplyError(f"the plugin failed ({reply.code})")


class PluginByRest:
    """Calls the plugin through REST web services."""

    def __init__(self, call: MoodleCall) -> None:
        self._call = call

    async def close(self) -> None:
        """Close connections."""
        await self._call.close()

    async def ask(self, operation: str, given: Mapping[str, Any] | None = None) -> Answer:
        """Run an operation."""
        said = [("operation", operation), ("input", json.dumps(dict(given or {})))]
        reply = await self._call.exchange(f"{NAME}_ask", said)
        if reply.verdict == "done":
            try:
                return _whole(operation, json.loads(reply.value))
            except (TypeError, ValueError):
                raise LostReplyError("what the plugin answered cannot be read") from None
        if reply.finding is not None and reply.finding.code == "function-unknown":
            raise _missing()
        if reply.finding is not None and reply.verdict == "barred":
            raise LmsMisconfiguredError(reply.finding.sentence, reply.finding.code)
        if reply.verdict == "odd":
            raise LmsBusyError("the plugin could not work just now")
        raise LostReplyError(f"the plugin's answer did not arrive ({reply.verdict})")


def _document(operation: str, given: Mapping[str, Any]) -> Mapping[str, Any]:
    asked = OPERATIONS[operation]
    name, wanted = f"{NAME}_{operation}", fields(asked.wanted)
    if not asked.given:
        return {"query": f"{asked.kind} {{ {name} {{ {wanted} }} }}"}
    head = f"{asked.kind}($input: {NAME}_{asked.given}!)"
    return {"query": f"{head} {{ {name}(input: $input) {{ {wanted} }} }}", "variables": {"input": dict(given)}}


def _whole(operation: str, answer: object) -> Answer:
    """Check that a response has every requested field. Totara silently omits unknown ones."""
    if answer is None:
        raise _missing()
    if not isinstance(answer, dict):
        raise LmsUnavailableError("what answered is not the plugin")
    if lacks(answer, OPERATIONS[operation].wanted):
        raise LmsMisconfiguredError(
            "The ESR Bridge plugin in Totara is older than this bridge needs: install the one of this release.",
            "plugin-old",
        )
    return answer


def _missing() -> LmsMisconfiguredError:
    return LmsMisconfiguredError(
        "Totara does not have the ESR Bridge plugin: install it (docs/lms-totara.md).", "plugin-missing"
    )


def _refused() -> LmsMisconfiguredError:
    return LmsMisconfiguredError(
        "The service account's role lacks the capability local/esrbridge:exchange in the system context.",
        "right-missing",
    )
