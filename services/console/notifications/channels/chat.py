"""Sends chat notifications to Teams, Slack and other services supported by Apprise."""

import hashlib
import logging
import re
from importlib import import_module
from pathlib import Path
from typing import Any, Final

from services.console.notifications.channels.failures import TIMEOUT_SECONDS, DeliveryFailure
from services.console.notifications.failure_codes import NOT_SENT
from services.console.notifications.messages import NotificationText
from shared.common.fencing import check_fences
from shared.errors import ConfigurationError
from shared.formats.parsing.secrets import read_secret
from shared.network.tls import NOT_TRUSTED, ca_bundle_path

MAX_BODY_CHARACTERS: Final = 20_000
"""Teams drops messages larger than about 28 kB."""

_MARKUP: Final = re.compile(r"[\\`*_\[\]<>~|]|&(?=#?\w+;)|^[#+-]|(?<=\d)[.)](?= )")
_HTTP_STATUS: Final = re.compile(r"\berror=([1-5]\d\d)\b")


def load_chat_services(address_file: Path) -> list[Any]:
    """Load an Apprise plugin for each URL in the file.

    Raises ConfigurationError, whose message never includes a URL.
    """
    urls = read_secret(address_file)
    if re.search(r"(^|[\s,])msteams://|\.webhook\.office\.com/", urls, re.IGNORECASE):
        raise ConfigurationError(
            f"{address_file}: Teams connectors (msteams://) have been retired. Use a Teams workflow URL"
        )
    logger = logging.getLogger("apprise")
    logger.propagate = False  # log messages may contain the secret URL
    logger.setLevel(logging.DEBUG)  # connection errors are only logged at DEBUG
    services = import_module("apprise").Apprise()  # imported lazily, as it loads over 100 plugins
    if not services.add(urls) or not len(services):
        raise ConfigurationError(f"{address_file} does not contain a URL that Apprise supports")
    return list(services)


def post_to_chat(
    address_file: Path, text: NotificationText, console_url: str, finished: set[str]
) -> DeliveryFailure | None:
    """Send a message to each URL in the file that is not in ``finished``.

    URLs that need no retry are added to ``finished``. Returns None on success, otherwise a failure, preferring
    temporary failures to permanent ones. This call blocks.
    """
    failures = []
    for service in load_chat_services(address_file):
        key = hashlib.sha256(service.url().encode()).hexdigest()[:16]
        if key in finished:
            continue
        check_fences()
        failure = _post(service, text, console_url)
        if failure is None or failure.is_final:
            finished.add(key)
        if failure is not None:
            failures.append(failure)
    return min(failures, key=lambda failure: failure.is_final, default=None)


def escape_markdown(text: str) -> str:
    """Escape Markdown syntax.

    Apprise's own escaping is not used because it escapes dots and dashes, which breaks links.
    """
    return _MARKUP.sub(r"\\\g<0>", text)


def _post(service: Any, text: NotificationText, console_url: str) -> DeliveryFailure | None:  # noqa: ANN401 - an Apprise plugin
    if service.verify_certificate:
        service.verify_certificate = str(ca_bundle_path())  # plugins pass it to requests as ``verify``
    title, lines, body_format = text.title, _shorten(text.lines), "text"
    if service.resolve_format("text") == "markdown":
        title, lines, body_format = escape_markdown(title), [_to_markdown(x, console_url) for x in lines], "markdown"
    sender = import_module("apprise").Apprise(service)
    options = {"body_format": body_format, "timeout": 2 * TIMEOUT_SECONDS, "log_level": logging.DEBUG}
    with sender.notify(title=title, body="\n\n".join(lines), **options) as result:
        return None if result else _classify([(entry.level, entry.message) for entry in result.logs()])


def _classify(log_entries: list[tuple[str, str]]) -> DeliveryFailure:
    """Classify a failure from Apprise's log, which is the only place it reports the cause.

    Failures with no logged cause are treated as temporary.
    """
    for level, message in log_entries:
        if level != "DEBUG" and (status := _HTTP_STATUS.search(message)):
            return DeliveryFailure.from_http_status(int(status[1]), "the channel")
        if "CERTIFICATE_VERIFY_FAILED" in message:
            return DeliveryFailure(NOT_SENT, f"the channel cannot be reached ({NOT_TRUSTED})")
    return DeliveryFailure(NOT_SENT, "the channel did not accept the message")


def _to_markdown(line: str, console_url: str) -> str:
    words, _, link = line.rpartition(" ")
    if console_url and link.startswith(f"{console_url}/"):
        return f"{escape_markdown(words)} [Open in the console]({link})"
    return escape_markdown(line)


def _shorten(lines: tuple[str, ...]) -> list[str]:
    length = 0
    for index, line in enumerate(lines):
        length += len(line)
        if length > MAX_BODY_CHARACTERS:
            return [*lines[:index], f"Lines not shown: {len(lines) - index}. See the console for the rest."]
    return list(lines)
