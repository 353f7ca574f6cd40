"""Checks that a trust's secret files are usable, without revealing their contents."""

import os
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import Path

from shared.common.config_types.connections import Connection
from shared.config import BridgeConfig, TrustConfig
from shared.config.secret_file import Sender, read_sender_tokens
from shared.config.trust_section import TrustSection
from shared.errors import ConfigurationError
from shared.formats.parsing.secrets import read_secret
from shared.network.tls import create_ssl_context
from shared.network.transport.remote import make_remote

SecretCheck = tuple[str, Callable[[], object]]
"""A setting's key and a check of its secret, which raises ConfigurationError."""


def with_secrets(section: TrustSection, folder: Path) -> TrustSection:
    """Return the section with a validation error for each unusable secret."""
    for key, check in _list_secret_checks(section.trust.beside(folder)) if section.trust else ():
        try:
            check()
        except ConfigurationError as error:
            section = section.with_error(
                error.sentence, "Save the secret in that file and make it readable by this account.", key
            )
    return section


def check_secrets(sections: Sequence[TrustSection], folder: Path) -> tuple[TrustSection, ...]:
    """Return the sections, adding an error for each secret that is unusable or grants access beyond its trust."""
    trusts = [section.trust.beside(folder) for section in sections if section.trust]
    listed = [(trust.vpd, sender) for trust in trusts for sender in trust.senders if _is_readable(sender)]
    _, problems = read_sender_tokens(listed, os.environ.get("ESRBRIDGE_API_TOKEN", "").strip())
    checked = []
    for section in sections:
        result = with_secrets(section, folder)
        for problem in (problem for vpd, _, problem in problems if vpd == section.vpd):
            result = result.with_error(problem, "Create a new token for this sender.", "senders")
        checked.append(result)
    return tuple(checked)


def _is_readable(sender: Sender) -> bool:
    try:
        sender.read_token()
    except ConfigurationError:  # ``with_secrets`` reports it
        return False
    return True


def verify_secrets(config: BridgeConfig) -> None:
    """Raise ConfigurationError if every trust has an unusable secret.

    Otherwise the work can start: as in the services, only what needs such a secret waits, and needs attention.
    """
    problems = [_find_problem(trust) for trust in config.trusts]
    if problems and all(problems):
        raise ConfigurationError(problems[0])


def _find_problem(trust: TrustConfig) -> str:
    for _, check in _list_secret_checks(trust):
        try:
            check()
        except ConfigurationError as error:
            return f"trust {trust.vpd}: {error.sentence}"
    return ""


def _list_secret_checks(trust: TrustConfig) -> Iterator[SecretCheck]:
    """Yield a check for each secret in use. A secret that no driver needs may be missing."""
    for key, connection in _connections(trust):
        if connection.remote:
            yield key, partial(make_remote, connection)
    for key, path in _files(trust):
        if path is not None:
            yield key, partial(read_secret, path)
    for number, sender in enumerate(trust.senders):
        yield f"senders.{number}.token_file", sender.read_token
    directory = trust.accounts.directory
    if directory.url and directory.ca_file is not None:
        yield "accounts.directory.ca_file", partial(create_ssl_context, directory.ca_file)


def _connections(trust: TrustConfig) -> Iterator[tuple[str, Connection]]:
    yield "esr", trust.esr
    yield "posts.connection", trust.posts.connection
    for key, connection in trust.lms.list_connections().items():
        yield f"lms.{key}", connection


def _files(trust: TrustConfig) -> Iterator[tuple[str, Path | None]]:
    directory = trust.accounts.directory
    for key, path in trust.lms.list_secret_files().items():
        yield f"lms.{key}", path
    for number, channel in enumerate(trust.notify):
        yield f"notify.{number}.address_file", channel.address_file
        yield f"notify.{number}.secret_file", channel.secret_file
    if directory.url:
        yield "accounts.directory.password_file", directory.password_file
