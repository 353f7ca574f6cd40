"""Secrets stored in files beside ``bridge.yaml``, including the tokens of a trust's ``senders``."""

from collections import defaultdict
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Annotated, Final, Self

from pydantic import BaseModel, ConfigDict, StringConstraints

from shared.common.credentials import list_shared_tokens
from shared.errors import ConfigurationError
from shared.formats.parsing.secrets import read_secret

MIN_TOKEN_CHARACTERS: Final = 20


def create_secret_reader(vpd: str, path: Path | None) -> Callable[[], str]:
    """Return a function that rereads a secret on each call, and raises ConfigurationError if it is unusable."""

    def read() -> str:
        if path is None:
            return ""
        try:
            return read_secret(path)
        except ConfigurationError as error:
            raise ConfigurationError(f"trust {vpd}: {error.sentence}") from None

    return read


class Sender(BaseModel):
    """A sender's token. To rotate it, list both the old and new tokens until the sender has switched."""

    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True)

    name: Annotated[str, StringConstraints(pattern=r"^[a-z0-9][a-z0-9-]{0,60}$")]
    """The token's name in the audit trail and the log."""
    token_file: Path
    """A file containing the token, which has at least 20 characters."""

    def resolve_paths(self, folder: Path) -> Self:
        """Return the settings with a relative path resolved against ``folder``."""
        return self.model_copy(update={"token_file": folder / self.token_file})

    def read_token(self) -> str:
        """Read the token from its file. Raises ConfigurationError if it is unreadable or invalid."""
        token = read_secret(self.token_file)
        if len(token) < MIN_TOKEN_CHARACTERS:
            raise ConfigurationError(f"{self.token_file} must contain at least {MIN_TOKEN_CHARACTERS} characters")
        if not (token.isascii() and token.isprintable()):
            raise ConfigurationError(
                f"{self.token_file} contains characters that are not allowed in an HTTP header. Use printable ASCII"
            )
        return token


def read_sender_tokens(
    senders: Iterable[tuple[str, Sender]], shared_token: str = ""
) -> tuple[dict[str, tuple[str, Sender]], list[tuple[str, Sender, str]]]:
    """Read the senders' tokens and return the valid ones and the problems.

    The first result maps each token to (VPD, sender). The second lists (VPD, sender, problem) for the rest. A token
    listed by two trusts is rejected for both, so that copying a trust's file cannot give one trust access to another.
    """
    owners: dict[str, list[tuple[str, Sender]]] = defaultdict(list)
    problems = []
    for vpd, sender in senders:
        try:
            owners[sender.read_token()].append((vpd, sender))
        except ConfigurationError as error:
            problems.append((vpd, sender, error.sentence))
    usable = {}
    for token, listed in owners.items():
        if token in list_shared_tokens(shared_token):
            problem = "contains the services' shared token, which gives access to every trust"
        elif len({vpd for vpd, _ in listed}) > 1:
            problem = "contains a token that another trust also uses, so it is rejected for both"
        else:
            usable[token] = listed[0]
            continue
        problems += [(vpd, sender, f"{sender.token_file} {problem}") for vpd, sender in listed]
    return usable, problems
