"""Notification settings in ``bridge.yaml``: the ``notify`` sections and ``console.mail``."""

import hashlib
import os
from pathlib import Path
from typing import Annotated, Literal, Self

from pydantic import BaseModel, ConfigDict, Field, StringConstraints, model_validator

from shared.contracts.attention.declaration import Owner
from shared.contracts.attention.issues import IssueKind

TimeOfDay = Annotated[str, StringConstraints(pattern=r"^([01][0-9]|2[0-3]):[0-5][0-9]$")]

EmailAddress = Annotated[str, StringConstraints(pattern=r"^[^@\s<>,;]+@[^@\s<>,;]+$")]


class _Section(BaseModel):
    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True, serialize_by_alias=True)


class QuietHours(_Section):
    """Hours without notifications. Alerts are sent afterwards if they still apply."""

    since: TimeOfDay = Field(alias="from")
    """The local time at which quiet hours begin."""
    until: TimeOfDay
    """The local time at which quiet hours end."""

    def contains(self, time: str) -> bool:
        """Whether a time of day (``HH:MM``) is within the hours, which may span midnight."""
        if self.since <= self.until:
            return self.since <= time < self.until
        return time >= self.since or time < self.until


class NotificationChannel(_Section):
    """One destination for notifications: e-mail recipients, a chat channel such as Teams or Slack, or a webhook."""

    mail: tuple[EmailAddress, ...] = ()
    """The e-mail addresses to notify."""
    address_file: Path | None = None
    """A file containing the Apprise URL of a channel in Teams, Slack or a similar service.

    The URL is a secret, because anyone who has it can post there.
    """
    webhook: Annotated[str, StringConstraints(pattern=r"^https?://[^\s@]+$")] | None = None
    """A URL to post messages to."""
    secret_file: Path | None = None
    """A file containing the secret (``whsec_...`` or plain text) that signs messages. Required for ``webhook``."""
    alerts: tuple[IssueKind, ...] | None = None
    """The kinds of issue that raise an alert. By default, every incident does. ``[]`` turns alerts off."""
    tasks: tuple[Owner, ...] | None = None
    """The teams whose tasks it is told about. A channel without this gets those that none names."""
    summary: TimeOfDay | Literal[""] = "07:30"
    """The local time of the morning summary. ``""`` turns it off."""
    board_pack: bool = False
    """Whether to send a link to the board pack when a month's compliance figures have been stored."""
    quiet: QuietHours | None = None
    """The hours during which alerts and links to the board pack are delayed."""

    @property
    def has_alerts(self) -> bool:
        """Whether anything raises an alert."""
        return self.alerts != ()

    @model_validator(mode="after")
    def _check_single_destination(self) -> Self:
        if sum(map(bool, (self.mail, self.address_file, self.webhook))) != 1:
            raise ValueError("a channel needs exactly one of 'mail', 'address_file' and 'webhook'")
        if (self.webhook is None) != (self.secret_file is None):
            raise ValueError(
                "'webhook' and 'secret_file' must be set together, so that the receiver can verify the sender"
            )
        return self

    @property
    def key(self) -> str:
        """A stable identifier that prevents duplicate notifications, even if the settings are reordered."""
        # Make the path absolute, since it may be relative in one run and absolute in the next. Do not resolve symlinks,
        # because Kubernetes retargets them whenever a Secret changes.
        address_file = os.path.abspath(self.address_file) if self.address_file else ""  # noqa: PTH100
        identity = "\n".join([*sorted(self.mail), address_file, self.webhook or ""])
        return hashlib.sha256(identity.encode()).hexdigest()[:16]

    def resolve_paths(self, folder: Path) -> Self:
        """Return the settings with relative paths resolved against ``folder``."""
        files = {name: folder / path for name in ("address_file", "secret_file") if (path := getattr(self, name))}
        return self.model_copy(update=files)


class MailOAuth(_Section):
    """OAuth2 client settings for authenticating with the mail server (``console.mail.oauth``)."""

    token_url: Annotated[str, StringConstraints(pattern=r"^(https://|http://(127\.0\.0\.1|localhost)[:/])[^\s@]+$")]
    """The token endpoint. It receives the client secret, so plain HTTP is allowed only for localhost."""
    client_id: str = Field(min_length=1)
    """The application's ID."""
    client_secret_file: Path
    """A file containing the application's secret."""
    scope: str = Field(default="https://outlook.office365.com/.default", min_length=1)
    """The scope to request."""


class MailServer(_Section):
    """The mail server that sends the bridge's e-mails: ``console.mail``."""

    host: str = Field(min_length=1)
    """The SMTP server."""
    port: int = Field(default=587, ge=1, le=65535)
    """The server's port."""
    security: Literal["starttls", "tls", "none"] = "starttls"
    """How the connection is encrypted. ``tls`` is implicit TLS."""
    user: str = ""
    """The login name. With ``oauth``, this is the mailbox and defaults to the sender's address."""
    password_file: Path | None = None
    """A file containing the password."""
    oauth: MailOAuth | None = None
    """Log in with OAuth2 instead of a password."""
    sender: EmailAddress
    """The sender's e-mail address."""

    @model_validator(mode="after")
    def _check_login(self) -> Self:
        if self.oauth and self.password_file:
            raise ValueError("set either 'password_file' or 'oauth', but not both")
        if not self.oauth and bool(self.user) != bool(self.password_file):
            raise ValueError("'user' and 'password_file' must be set together")
        if (self.user or self.oauth) and self.security == "none":
            raise ValueError("a login needs 'security: starttls' or 'tls'")
        return self

    def resolve_paths(self, folder: Path) -> Self:
        """Return the settings with relative paths resolved against ``folder``."""
        if self.oauth:
            oauth = self.oauth.model_copy(update={"client_secret_file": folder / self.oauth.client_secret_file})
            return self.model_copy(update={"oauth": oauth})
        return self.model_copy(update={"password_file": folder / self.password_file}) if self.password_file else self
