"""Client for ESR Bridge's Totara plugin (``lms-plugins/totara``).

It uses the site's external GraphQL API (Totara 17 and later), or REST web services if there is none.
"""

import hashlib
import json
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from time import monotonic
from typing import Any, Final, Literal, NamedTuple

import httpx2
import msgspec

from shared.errors import LmsBusyError, LmsMisconfiguredError, LmsUnavailableError
from shared.events import CertificationLink
from shared.lms.key_translator import CatalogueChangedError
from shared.lms.plugin_protocol import build_outdated_error, require_protocol
from shared.lms.products.totara.client import LostReplyError, TotaraClient
from shared.lms.products.totara.responses import Reply, format_selection, has_missing_fields
from shared.lms.products.totara.settings import TotaraSiteSettings
from shared.lms.web_services.client import MoodleClient

MAX_LIGHT_ROWS_PER_CALL: Final = 500
"""The plugin's own limit, for operations that import nothing."""

MAX_ROWS_PER_CALL: Final = 200
"""The maximum number of rows sent in one call. The plugin accepts 500, but that can take Totara ten seconds."""

MAX_FORM_VARIABLES: Final = 50
"""More than enough, because a REST call sends its entire input as one JSON variable."""

SITE_CACHE_SECONDS: Final = 20.0
"""For how long the plugin's version is relied on. An upgrade or a restore changes it, but takes longer than this."""

NAME: Final = "local_esrbridge"
PluginResponse = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class Operation:
    """A plugin operation: its input type's name (empty if none) and the fields to select."""

    kind: Literal["query", "mutation"]
    input_type: str
    selection: Mapping[str, Any]


def _fields(*names: str) -> Mapping[str, Any]:
    return {name: {} for name in names}


_OUTCOMES: Final = {"outcomes": _fields("outcome", "code", "expires_on")}
_ACCOUNT: Final = {
    **_fields("id", "idnumber", "username", "email", "firstname", "lastname", "middlename"),
    **_fields("auth", "suspended", "hr_import", "own_idnumber", "last_login", "learning_records"),
    "fields": _fields("shortname", "data", "data_type"),
}
_CHECKED_ACCOUNT: Final = {**_ACCOUNT, "lost_bookings": _fields("id", "seminar", "day")}
_JOB: Final = {
    **_fields("id", "user", "idnumber", "name", "start", "end"),
    **_fields("organisation", "position", "manager", "manager_job", "snapshot", "team_size"),
}
_CHANGE: Final = {
    **_fields("user", "certification", "status", "completed_at", "expires_on", "window_opens_on"),
    **_fields("origin", "replaces", "relisted", "basis"),
}
_PAGING: Final = _fields("cursor", "more")

OPERATIONS: Final[Mapping[str, Operation]] = {
    "site": Operation("query", "", _fields("protocol", "plugin", "totara", "time_zone", "lacks", "idnumbers")),
    "health": Operation("query", "health_input", {"problems": _fields("code", "subject")}),
    "certifications": Operation("query", "", {"items": _fields("idnumber")}),
    "catalogue": Operation("query", "", _fields("records")),
    "accounts": Operation("query", "accounts_input", {"items": _ACCOUNT}),
    "deleted_accounts": Operation("query", "ids_input", _fields("ids")),
    "account_list": Operation("query", "list_input", {"items": _CHECKED_ACCOUNT, **_PAGING}),
    "training_list": Operation("query", "list_input", {"records": {}, **_PAGING}),
    "changes": Operation(
        "query", "standings_input", {"items": _CHANGE, **_fields("restarted", "mappings_digest"), **_PAGING}
    ),
    "set_mappings": Operation("mutation", "mappings_input", _OUTCOMES),
    "record_completions": Operation("mutation", "completions_input", _OUTCOMES),
    "withdraw_completions": Operation("mutation", "completions_input", _OUTCOMES),
    "add_evidence": Operation("mutation", "evidence_input", _OUTCOMES),
    "withdraw_evidence": Operation("mutation", "evidence_input", _OUTCOMES),
    "assignment_list": Operation("query", "list_input", {"records": {}, **_PAGING}),
    "requirement_list": Operation("query", "requirements_input", {"records": {}, **_PAGING}),
    "remove_assignments": Operation("mutation", "assignments_input", _OUTCOMES),
    "site_accounts": Operation("query", "list_input", {"items": _ACCOUNT, **_PAGING}),
    "link_accounts": Operation("mutation", "links_input", _OUTCOMES),
    "unlink_accounts": Operation("mutation", "unlink_input", _OUTCOMES),
    "set_idnumbers": Operation("mutation", "idnumbers_input", _OUTCOMES),
    "job_list": Operation("query", "keys_input", {"items": _JOB}),
    "adopt_jobs": Operation("mutation", "idnumbers_input", _OUTCOMES),
    "restore_jobs": Operation("mutation", "snapshots_input", _OUTCOMES),
    "send_login_messages": Operation("mutation", "messages_input", _OUTCOMES),
    "preview_completions": Operation("query", "completions_input", {"outcomes": _fields("outcome", "code", "assigns")}),
}  # fmt: skip

_GUARDED: Final = frozenset(
    {
        "record_completions",
        "withdraw_completions",
        "preview_completions",
        "training_list",
        "assignment_list",
        "remove_assignments",
    }
)
"""The operations that the plugin refuses if the ID numbers are not those of the last ``fetch_entries``."""


class PluginCall(NamedTuple):
    """An operation with its parameters."""

    operation: str
    params: Mapping[str, Any] | None = None


class PluginClient(ABC):
    """A client for the plugin on one site.

    Requests raise LmsBusyError if they should be retried later, LmsUnavailableError if nothing was done, LostReplyError
    if the outcome is unknown, and LmsMisconfiguredError if the plugin is missing, out of date or lacks permission.
    """

    def __init__(self) -> None:
        self._site: PluginResponse = {}
        self._site_expires_at = 0.0
        self._catalogue_digest = ""

    async def request(self, operation: str, params: Mapping[str, Any] | None = None) -> PluginResponse:
        """Run an operation and return its response. Nothing is sent to a plugin that is out of date."""
        await self.describe_site()
        if self._catalogue_digest and operation in _GUARDED:
            params = {**(params or {}), "catalogue": self._catalogue_digest}
        (response,) = await self.request_all(PluginCall(operation, params))
        return response

    async def request_all(self, *calls: PluginCall) -> list[PluginResponse]:
        """Run operations in order, in one request if the site's API allows that. No version is checked."""
        try:
            return await self._send(calls)
        except BaseException:
            self._site_expires_at = 0.0  # the site may be down for an upgrade or a restore
            raise

    async def describe_site(self, *, refresh: bool = False) -> PluginResponse:
        """Return the response to ``site``, which may be ``SITE_CACHE_SECONDS`` old."""
        if refresh or monotonic() >= self._site_expires_at:
            self._site_expires_at = 0.0  # a plugin that is refused must be asked again
            (site,) = await self.request_all(PluginCall("site"))
            require_protocol("Totara", site["protocol"])
            self._site = site
            self._site_expires_at = monotonic() + SITE_CACHE_SECONDS
        return self._site

    async def fetch_entries(self) -> list[CertificationLink]:
        """Return the certifications' IDs and ID numbers as of ``describe_site``."""
        listed = (await self.describe_site())["idnumbers"]
        try:
            entries = msgspec.json.decode(listed, type=list[CertificationLink])
        except (msgspec.DecodeError, TypeError):
            raise LmsUnavailableError("the plugin's list of ID numbers cannot be read") from None
        self._catalogue_digest = hashlib.sha256(listed.encode()).hexdigest()
        return entries

    @abstractmethod
    async def close(self) -> None:
        """Close connections."""

    @abstractmethod
    async def _send(self, calls: Sequence[PluginCall]) -> list[PluginResponse]: ...


def create_plugin_client(
    settings: TotaraSiteSettings, secret: Callable[[], str], transport: httpx2.AsyncBaseTransport | None
) -> PluginClient:
    """Create the plugin client that the settings select. ``secret`` reads the API client's secret or the token."""
    if settings.graphql.client_id:
        return GraphqlPluginClient(TotaraClient(settings, secret, transport))
    timeout = settings.timeout_seconds
    return RestPluginClient(
        MoodleClient(settings.url, secret, timeout=timeout, variables=MAX_FORM_VARIABLES, transport=transport)
    )


class GraphqlPluginClient(PluginClient):
    """Calls the plugin through the external GraphQL API."""

    def __init__(self, call: TotaraClient) -> None:
        super().__init__()
        self.api = call

    async def close(self) -> None:
        """Close connections."""
        await self.api.close()

    async def _send(self, calls: Sequence[PluginCall]) -> list[PluginResponse]:
        replies = await self.api.request_batch([_build_document(call.operation, call.params or {}) for call in calls])
        return [_read_response(call.operation, reply) for call, reply in zip(calls, replies, strict=True)]


class RestPluginClient(PluginClient):
    """Calls the plugin through REST web services."""

    def __init__(self, call: MoodleClient) -> None:
        super().__init__()
        self._call = call

    async def close(self) -> None:
        """Close connections."""
        await self._call.close()

    async def _send(self, calls: Sequence[PluginCall]) -> list[PluginResponse]:
        return [await self._exchange(call.operation, call.params) for call in calls]

    async def _exchange(self, operation: str, params: Mapping[str, Any] | None) -> PluginResponse:
        form = [("operation", operation), ("input", json.dumps(dict(params or {})))]
        reply = await self._call.exchange(f"{NAME}_ask", form)
        if reply.verdict == "done":
            try:
                return _require_complete(operation, json.loads(reply.value))
            except (TypeError, ValueError):
                raise LostReplyError("the plugin's response cannot be read") from None
        if reply.finding is not None and reply.finding.code == "function-unknown":
            raise _plugin_missing_error()
        if reply.finding is not None and reply.verdict == "barred":
            raise LmsMisconfiguredError(reply.finding.sentence, reply.finding.code)
        if reply.verdict == "odd":
            raise LmsBusyError("the plugin is temporarily unavailable")
        raise LostReplyError(f"the plugin did not respond ({reply.verdict})")


def _read_response(operation: str, reply: Reply) -> PluginResponse:
    if reply.data is not None:
        return _require_complete(operation, reply.data.get(f"{NAME}_{operation}"))
    if reply.code == "busy":
        raise LmsBusyError("the plugin is busy with another request")
    if reply.code == "catalogue-changed":
        raise CatalogueChangedError
    if reply.code == "right-missing":
        raise _permission_error()
    if reply.code == "schema-differs":
        raise _plugin_missing_error()
    raise LostReplyError(f"the plugin failed ({reply.code})")


def _build_document(operation: str, params: Mapping[str, Any]) -> Mapping[str, Any]:
    definition = OPERATIONS[operation]
    name = f"{NAME}_{operation}"
    selection = format_selection(definition.selection)
    if not definition.input_type:
        return {"query": f"{definition.kind} {{ {name} {{ {selection} }} }}"}
    head = f"{definition.kind}($input: {NAME}_{definition.input_type}!)"
    return {"query": f"{head} {{ {name}(input: $input) {{ {selection} }} }}", "variables": {"input": dict(params)}}


def _require_complete(operation: str, response: object) -> PluginResponse:
    """Check that a response has every requested field. Totara silently omits unknown ones."""
    if response is None:
        raise _plugin_missing_error()
    if not isinstance(response, dict):
        raise LmsUnavailableError("the response is not from the plugin")
    if has_missing_fields(response, OPERATIONS[operation].selection):
        raise build_outdated_error("Totara")
    return response


def _plugin_missing_error() -> LmsMisconfiguredError:
    return LmsMisconfiguredError(
        "The ESR Bridge plugin is not installed in Totara. Install it (see docs/connecting/totara.md).",
        "plugin-missing",
    )


def _permission_error() -> LmsMisconfiguredError:
    return LmsMisconfiguredError(
        "The service account's role needs the capability local/esrbridge:exchange in the system context.",
        "right-missing",
    )
