"""Calls the typed functions of the Moodle plugin, in batches that PHP reads in full."""

from collections.abc import AsyncIterator, Iterator, Mapping, Sequence
from typing import Any, Final, TypeVar
from urllib.parse import urlencode

import msgspec

from shared.errors import LmsMisconfiguredError, LmsUnavailableError
from shared.lms.plugin_protocol import require_protocol
from shared.lms.products.moodle.form import Pairs
from shared.lms.products.moodle.plugin.responses import Course, Outcome, Page, Site, Versioned
from shared.lms.web_services.client import FIXED_VARIABLE_COUNT, MAX_FORM_BYTES, MoodleClient

ResultT = TypeVar("ResultT")
PageT = TypeVar("PageT", bound=Page[Any])

PREFIX: Final = "local_esrbridge_"
SITE_FUNCTION: Final = f"{PREFIX}get_site"

MAX_VARIABLES: Final = 5_000
"""The number of form variables that Moodle requires PHP to read."""

MAX_ROWS_PER_CALL: Final = 500
"""For rows that write little. It keeps a call well within its timeout."""

_RESERVED_VARIABLES: Final = FIXED_VARIABLE_COUNT + 2
"""Leaves room for a function's parameters besides its rows."""

_LISTED_CAPABILITIES: Final = "local/esrbridge:exchange, moodle/user:create and moodle/user:update"
"""What ``get_site`` reports as lacking, once the caller is allowed to call it."""

_SITE_REFUSALS: Final = {
    "right-missing": (
        "The service account's role needs moodle/user:viewalldetails. Without it, Moodle does not say whether the role "
        f"has the others: {_LISTED_CAPABILITIES}. Run the plugin's set-up again, which allows them all."
    ),
    "access-refused": (
        "Moodle knows the token but refused the call, and does not say why. Run the plugin's set-up again. It enables "
        "the external service, and gives the role webservice/rest:use, moodle/user:viewalldetails, "
        f"{_LISTED_CAPABILITIES}. If that does not help, check the token's expiry and its allowed IP addresses."
    ),
}
"""Sentences by the finding's code. They name every capability, so that one repair is enough."""


class ReplyLostError(LmsUnavailableError):
    """A call may have been carried out, and may still be running."""


class PluginClient:
    """A client for one site. Methods raise LmsUnavailableError, LmsBusyError or LmsMisconfiguredError.

    Every function can be repeated after a lost response: the plugin's lock makes the retry wait for the first call.
    """

    def __init__(self, call: MoodleClient) -> None:
        self._call = call
        self.problem_codes: frozenset[str] = frozenset()
        """The problems that the last ``fetch_site`` found."""

    async def close(self) -> None:
        """Close connections."""
        await self._call.close()

    async def fetch_site(self) -> Site:
        """Describe the site. Later calls are as long as its PHP allows."""
        result = await self.request("get_site", object)
        require_protocol("Moodle", _convert("get_site", result, Versioned).protocol)
        site = _convert("get_site", result, Site)
        self._call.variables = min(site.maxvariables, MAX_VARIABLES)
        self.problem_codes = frozenset(problem.code for problem in site.problems)
        # The plugin lists no courses for a caller who lacks a capability, which does not mean that they are gone.
        return msgspec.structs.replace(site, courses=None) if set(site.lacks) - {"completion-off"} else site

    async def list_courses(self, **params: bool) -> list[Course]:
        """Return the courses. Each names the plugin's protocol, which is cheaper to ask for than the site's health."""
        result = await self.request("list_courses", object, **params)
        for course in _convert("list_courses", result, list[Versioned]):
            require_protocol("Moodle", course.protocol)
        return _convert("list_courses", result, list[Course])

    async def request(self, function: str, result_type: type[ResultT], **params: object) -> ResultT:
        """Call a function and return its result."""
        reply = await self._call.exchange(PREFIX + function, _encode(params))
        if reply.finding is not None and reply.finding.code == "function-unknown":
            raise LmsMisconfiguredError(
                "The ESR Bridge plugin is not installed in Moodle, or is out of date. Install the plugin from this "
                "release and run its set-up (see docs/connecting/moodle.md).",
                "plugin-missing",
            )
        if reply.finding is not None and function == "get_site":
            raise LmsMisconfiguredError(
                _SITE_REFUSALS.get(reply.finding.code, reply.finding.sentence), reply.finding.code
            )
        if reply.finding is not None and reply.verdict == "barred":
            raise LmsMisconfiguredError(reply.finding.sentence, reply.finding.code)
        if reply.verdict != "done":
            error_type = ReplyLostError if reply.verdict == "lost" else LmsUnavailableError
            raise error_type(f"the plugin's function {function} did not finish ({reply.verdict})")
        return _convert(function, reply.value, result_type)

    async def send_rows(
        self, function: str, rows: Sequence[object], *, size: int = MAX_ROWS_PER_CALL, **options: object
    ) -> list[Outcome]:
        """Send rows in calls of at most ``size``, and return an outcome for each."""
        outcomes: list[Outcome] = []
        for batch in self.split([[row] for row in rows], size):
            results = await self.request(function, list[Outcome], rows=batch, **options)
            if len(results) != len(batch):
                raise LmsUnavailableError(f"the plugin's function {function} did not receive every row")
            outcomes += results
        return outcomes

    async def fetch_pages(self, function: str, page_type: type[PageT], **params: object) -> AsyncIterator[PageT]:
        """Yield the pages of a listing, from the ``cursor`` among the parameters or else from the start."""
        params, has_more = {"cursor": "", **params}, True
        while has_more:
            page = await self.request(function, page_type, **params)
            params["cursor"], has_more = page.cursor, page.more
            yield page

    def split(self, groups: Sequence[Sequence[ResultT]], size: int = MAX_ROWS_PER_CALL) -> Iterator[list[ResultT]]:
        """Yield batches that each fit in a call. The rows of a group stay together."""
        batch: list[ResultT] = []
        variables = length = 0
        for group in groups:
            pairs = _encode({"rows[999]": group})
            group_length = len(urlencode(pairs))
            if batch and (
                len(batch) + len(group) > size
                or variables + len(pairs) > self._call.variables - _RESERVED_VARIABLES
                or length + group_length > MAX_FORM_BYTES * 0.9
            ):
                yield batch
                batch, variables, length = [], 0, 0
            batch += group
            variables, length = variables + len(pairs), length + group_length
        if batch:
            yield batch


def _convert(function: str, result: object, result_type: type[ResultT]) -> ResultT:
    try:
        return msgspec.convert(result, result_type)
    except msgspec.ValidationError:
        raise LmsUnavailableError(f"the result of the plugin's function {function} cannot be read") from None


def _encode(params: Mapping[str, object]) -> Pairs:
    return [pair for name, value in params.items() for pair in _flatten(name, value)]


def _flatten(name: str, value: object) -> Iterator[tuple[str, str]]:
    """Yield a value as PHP's bracketed form variables. A NUL would make Moodle refuse the whole call."""
    if isinstance(value, str):
        yield name, value.replace("\0", "").encode(errors="replace").decode()
    elif isinstance(value, int):
        yield name, str(int(value))
    elif isinstance(value, Mapping | Sequence):
        for key, item in value.items() if isinstance(value, Mapping) else enumerate(value):
            yield from _flatten(f"{name}[{key}]", item)
