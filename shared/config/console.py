"""The ``console`` section of ``bridge.yaml``: who may use the console, and how it reaches the other services."""

from pathlib import Path
from typing import Annotated, Literal, Self
from urllib.parse import urlsplit

from pydantic import AfterValidator, BaseModel, ConfigDict, Field, StringConstraints, model_validator

from shared.config.notifications import MailServer, NotificationChannel

RoleName = Literal[
    "viewer",
    "learning manager",
    "operator",
    "approver",
    "auditor",
    "help desk",
    "manager",
    "warehouse",
    "warehouse with names",
]

EVERY_TRUST = "*"

LOOPBACK_HOSTS = frozenset({"127.0.0.1", "::1", "localhost"})


def _check_url(url: str) -> str:
    parts = urlsplit(url)
    if parts.scheme not in ("http", "https") or not parts.hostname or parts.username or parts.query or parts.fragment:
        raise ValueError("must be a URL such as https://host/path, without credentials, a query or a fragment")
    return url


def _check_secure_url(url: str) -> str:
    parts = urlsplit(_check_url(url))
    if parts.scheme != "https" and parts.hostname not in LOOPBACK_HOSTS:
        raise ValueError("must use https to protect sign-in details. Plain http is only allowed for this machine")
    return url


def _check_organisation_id(text: str) -> str:
    if not text or any(character == "," or character.isspace() for character in text):
        raise ValueError("must be one organisation's ID in ESR, not its name or a list")
    return text


def _strip_trailing_slash(url: str) -> str:
    return url.rstrip("/")


Url = Annotated[str, AfterValidator(_check_url), AfterValidator(_strip_trailing_slash)]
SecureUrl = Annotated[str, AfterValidator(_check_secure_url), AfterValidator(_strip_trailing_slash)]
Issuer = Annotated[str, AfterValidator(_check_secure_url)]
"""Not normalised, because a trailing slash is part of an issuer's identifier."""
TrustSelector = Annotated[str, StringConstraints(pattern=r"^([0-9]{3,4}|\*)$")]
"""A trust's VPD, or ``*`` for every trust that the bridge serves."""
OrganisationId = Annotated[str, Field(coerce_numbers_to_str=True), AfterValidator(_check_organisation_id)]


class _Section(BaseModel):
    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True)


class TokenGrant(_Section):
    """The permissions of an API token at a trust."""

    trust: TrustSelector
    """A trust's VPD, or ``*`` for all trusts."""
    roles: tuple[RoleName, ...] = Field(min_length=1)
    """The roles to grant."""
    organisations: tuple[OrganisationId, ...] = ()
    """The ESR IDs of the organisations that a ``manager`` sees, with those beneath them. Required for that role."""

    @model_validator(mode="after")
    def _check_organisations(self) -> Self:
        if "manager" in self.roles and not self.organisations:
            raise ValueError("the role 'manager' needs 'organisations', the ESR IDs of the organisations it may see")
        if self.organisations and set(self.roles) != {"manager"}:
            raise ValueError("'organisations' limits only the role 'manager'. Give other roles in a separate grant")
        if self.organisations and self.trust == EVERY_TRUST:
            raise ValueError("organisations belong to one trust, so 'trust' must be its VPD, not '*'")
        return self


class Grant(TokenGrant):
    """The permissions of an identity provider group at a trust."""

    group: str = Field(min_length=1)
    """The group's name at the provider."""


class SignIn(_Section):
    """Identity provider settings for sign-in (OpenID Connect authorization code flow with PKCE)."""

    issuer: Issuer
    """Must exactly match the issuer that the provider reports."""
    client_id: str = Field(min_length=1)
    """The console's client ID at the provider."""
    client_secret_file: Path | None = None
    """A file containing the console's client secret."""
    scopes: tuple[str, ...] = ("openid", "profile")
    """The scopes to request."""
    groups_claim: str = "groups"
    """The claim that lists a person's groups or roles."""
    person_claim: str = "sub"
    """The claim that identifies a person in the audit trail. It must be unique and never reassigned."""
    name_claim: str = "name"
    """The claim with the name that pages show."""
    clock_skew_seconds: int = Field(default=60, ge=0, le=300)
    """How far the clocks of the console and the provider may differ."""
    sign_out_everywhere: bool = True
    """Whether signing out of the console also ends the provider's session, if the provider supports it."""


class ServiceToken(_Section):
    """A bearer token for a person or a machine that uses the console's API."""

    name: Annotated[str, StringConstraints(pattern=r"^[a-z0-9][a-z0-9-]{0,60}$")]
    """Its holder's name in the audit trail."""
    token_file: Path
    """A file containing the token."""
    grants: tuple[TokenGrant, ...] = Field(min_length=1)
    """The token's roles."""


class SessionLimits(_Section):
    """Session timeouts."""

    idle_minutes: int = Field(default=30, ge=1, le=720)
    """A session ends after this long without a request."""
    absolute_hours: int = Field(default=10, ge=1, le=24)
    """A session ends after this long in any case."""


class ServiceUrls(_Section):
    """The base URLs at which the services call each other."""

    ingest: Url = "http://ingest:8000"
    """The URL of ``ingest``."""
    people: Url = "http://people:8000"
    """The URL of ``people``."""
    competency: Url = "http://competency:8000"
    """The URL of ``competency``."""
    outbound: Url = "http://outbound:8000"
    """The URL of ``outbound``."""
    confirmations: Url = "http://confirmations:8000"
    """The URL of ``confirmations``."""


class ConsoleSettings(_Section):
    """The whole section. Without ``sign_in`` nobody can sign in, but the API still accepts tokens."""

    address: SecureUrl | None = None
    """The console's public URL, for example ``https://bridge.trust.example``. Required for ``sign_in``."""
    sign_in: SignIn | None = None
    """The OpenID Connect provider that signs people in."""
    grants: tuple[Grant, ...] = ()
    """The roles of each of the provider's groups."""
    tokens: tuple[ServiceToken, ...] = ()
    """Tokens for people's commands, and for machines that use the console's API."""
    session: SessionLimits = SessionLimits()
    """When people have to sign in again."""
    services: ServiceUrls = ServiceUrls()
    """The URLs at which the console reaches the other services."""
    mail: MailServer | None = None
    """The mail server for the e-mails that ``notify`` asks for."""
    notify: tuple[NotificationChannel, ...] = ()
    """The hosting team's notification channels, which receive alerts and a combined summary of all trusts."""

    @model_validator(mode="after")
    def _require_address(self) -> Self:
        if self.sign_in is not None and self.address is None:
            raise ValueError("'sign_in' needs 'address', the URL that the identity provider sends people back to")
        return self

    @model_validator(mode="after")
    def _check_unique_tokens(self) -> Self:
        names = [token.name for token in self.tokens]
        if len(set(names)) < len(names):
            raise ValueError("each token needs a unique name")
        return self

    def resolve_paths(self, folder: Path) -> Self:
        """Return the settings with relative paths resolved against ``folder``."""
        tokens = tuple(token.model_copy(update={"token_file": folder / token.token_file}) for token in self.tokens)
        sign_in = self.sign_in
        if sign_in is not None and sign_in.client_secret_file is not None:
            sign_in = sign_in.model_copy(update={"client_secret_file": folder / sign_in.client_secret_file})
        mail = self.mail.resolve_paths(folder) if self.mail else None
        notify = tuple(channel.resolve_paths(folder) for channel in self.notify)
        return self.model_copy(update={"tokens": tokens, "sign_in": sign_in, "mail": mail, "notify": notify})
