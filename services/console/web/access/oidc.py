"""OpenID Connect sign-in: authorization code with PKCE (OpenID Connect Core 1.0, RFC 7636, RFC 9207).

joserfc verifies signatures and claims. Only asymmetric algorithms are accepted, so a token cannot be signed with a
public value. Error messages never include text from the provider.
"""

import base64
import hashlib
import secrets
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Final
from urllib.parse import quote_plus, urlencode, urlsplit

import httpx2
from joserfc import jwt
from joserfc.errors import JoseError
from joserfc.jwk import JWKRegistry, KeySet

from services.console.web.access.rights import Caller, Identity, create_caller
from services.console.web.access.sessions import PendingSignIn
from shared.config import BridgeConfig
from shared.config.console import ConsoleSettings, Grant, SignIn
from shared.errors import BridgeError, ConfigurationError
from shared.formats.parsing.secrets import read_secret
from shared.network.http_client import create_external_client
from shared.network.tls import describe_failure

ALGORITHMS: Final = ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "EdDSA"]
TIMEOUT_SECONDS: Final = 10.0
MAX_USER_ID_LENGTH: Final = 100
MAX_HINT_LENGTH: Final = 3000
"""A longer ID token is left out of the sign-out redirect, because proxies often allow only 4 KiB of headers."""


class SignInError(BridgeError):
    """Raised when a sign-in attempt is rejected."""

    code = "SIGN_IN"


class GroupsOmittedError(SignInError):
    """The provider omitted the user's groups because there are too many for a token.

    Microsoft Entra ID does this above 200 groups and gives a directory URL instead, which we cannot access.
    """

    code = "SIGN_IN_GROUPS"


class ProviderUnavailableError(BridgeError):
    """The identity provider is unreachable or returned an invalid response."""

    code = "SIGN_IN_UNAVAILABLE"
    retryable = True


class ClientSecretError(BridgeError):
    """Nobody can sign in, because the console's client secret is unreadable, wrong or expired."""

    code = "SIGN_IN_CLIENT"


@dataclass(frozen=True, slots=True)
class _Endpoints:
    """The provider's discovery metadata."""

    authorize: str
    token: str
    keys: str
    userinfo: str
    sign_out: str
    sends_issuer: bool
    """Whether authorization responses include the issuer (RFC 9207)."""
    secret_in_body: bool
    """Whether the client secret must be sent in the request body."""


class IdentityProvider:
    """An HTTP client for an OpenID Connect identity provider."""

    def __init__(
        self,
        settings: ConsoleSettings,
        secret: Callable[[], str],
        served: list[str],
        transport: httpx2.AsyncBaseTransport | None = None,
    ) -> None:
        """Create the client. ``served`` lists the trusts that ``*`` in a grant expands to.

        ``secret`` is called on each use. ``transport`` replaces the network.
        """
        self._transport = transport
        if settings.sign_in is None or settings.address is None:
            raise ConfigurationError("'console.sign_in' and 'console.address' are required for sign-in")
        self._settings: SignIn = settings.sign_in
        self._address = settings.address
        self._grants: tuple[Grant, ...] = settings.grants
        self._secret = secret
        self._served = served
        self._endpoints: _Endpoints | None = None
        self._keys: KeySet | None = None

    @property
    def callback(self) -> str:
        """The redirect URI, which must be registered with the provider."""
        return f"{self._address}/sign-in/callback"

    async def check(self) -> str:
        """Fetch the provider's metadata and keys, and return its issuer.

        Raises ProviderUnavailableError, or ConfigurationError if the client secret cannot be read.
        """
        self._secret()
        _parse_key_set(await self._request_json("GET", (await self._discover()).keys))
        return self._settings.issuer

    async def start(self, pending: PendingSignIn) -> str:
        """Return the authorization URL to redirect the user to. Raises ProviderUnavailableError."""
        endpoints = await self._discover()
        challenge = base64.urlsafe_b64encode(hashlib.sha256(pending.verifier.encode()).digest()).rstrip(b"=").decode()
        params = {
            "response_type": "code",
            "client_id": self._settings.client_id,
            "redirect_uri": self.callback,
            "scope": " ".join(self._settings.scopes),
            "state": pending.state,
            "nonce": pending.nonce,
            "code_challenge": challenge,
            "code_challenge_method": "S256",
        }
        return _add_query(endpoints.authorize, params)

    async def finish(self, pending: PendingSignIn, response: Mapping[str, str]) -> Caller:
        """Complete a sign-in and return the user. Raises SignInError, ClientSecretError or ProviderUnavailableError.

        GroupsOmittedError, a SignInError, should be shown to the user.
        """
        endpoints = await self._discover()
        if not secrets.compare_digest(response.get("state", "").encode(), pending.state.encode()):
            raise SignInError("the response does not match this sign-in")
        issuer = response.get("iss", self._settings.issuer if not endpoints.sends_issuer else "")
        if issuer != self._settings.issuer:
            raise SignInError("the response is from a different identity provider")
        if "error" in response or not response.get("code"):
            raise SignInError("the identity provider rejected the sign-in")
        tokens = await self._redeem_code(endpoints, response["code"], pending.verifier)
        id_token = str(tokens.get("id_token", ""))
        claims = await self._validate_id_token(endpoints, id_token, pending.nonce)
        if self._settings.groups_claim not in claims and endpoints.userinfo:
            claims = await self._fetch_userinfo(endpoints, str(tokens.get("access_token", "")), claims)
        if self._are_groups_omitted(claims):
            raise GroupsOmittedError(
                "the identity provider omitted the user's groups because there are too many. Assign roles with app "
                "roles instead"
            )
        return self._caller_from_claims(claims, id_token)

    def grant_roles(self, who: str, name: str, identity: Identity) -> Caller:
        """Return the user with the roles that the current settings give their groups."""
        groups = identity.groups if identity.issuer == self._settings.issuer else ()
        grants = [grant for grant in self._grants if grant.group in groups]
        return replace(create_caller(who, name, grants, self._served), identity=identity)

    def _are_groups_omitted(self, claims: Mapping[str, Any]) -> bool:
        claim = self._settings.groups_claim
        elsewhere = claims.get("_claim_names")
        if claim in claims:
            return False
        named = isinstance(elsewhere, Mapping) and claim in elsewhere
        return named or (claim == "groups" and claims.get("hasgroups") in (True, "true"))

    async def sign_out(self, identity: Identity | None = None) -> str:
        """Return the provider's end-session URL; empty if it has none or the setting is off."""
        if not self._settings.sign_out_everywhere:
            return ""
        endpoints = await self._discover()
        if urlsplit(endpoints.sign_out).scheme not in {"https", "http"}:
            return ""
        params = {
            "client_id": self._settings.client_id,
            "post_logout_redirect_uri": f"{self._address}/signed-out",
        }
        if identity and len(identity.id_token) <= MAX_HINT_LENGTH:
            params["id_token_hint"] = identity.id_token
        return _add_query(endpoints.sign_out, params)

    def _caller_from_claims(self, claims: Mapping[str, Any], id_token: str) -> Caller:
        who = claims.get(self._settings.person_claim)
        if not isinstance(who, str) or not who.strip():
            raise SignInError("the identity provider did not identify the user")
        name = claims.get(self._settings.name_claim)
        groups_claim = claims.get(self._settings.groups_claim, [])
        if isinstance(groups_claim, str):
            groups_claim = [groups_claim]
        groups = {group for group in groups_claim if isinstance(group, str)}
        granted = sorted(groups & {grant.group for grant in self._grants})
        display_name = name if isinstance(name, str) and name else who
        return self.grant_roles(
            who[:MAX_USER_ID_LENGTH], display_name, Identity(self._settings.issuer, granted, id_token)
        )

    async def _discover(self) -> _Endpoints:
        if self._endpoints is None:
            metadata = await self._request_json(
                "GET", f"{self._settings.issuer.rstrip('/')}/.well-known/openid-configuration"
            )
            if metadata.get("issuer") != self._settings.issuer:
                raise ProviderUnavailableError("the identity provider's issuer does not match the 'issuer' setting")
            methods = metadata.get("token_endpoint_auth_methods_supported") or ["client_secret_basic"]
            self._endpoints = _Endpoints(
                authorize=_require_endpoint(metadata, "authorization_endpoint", self._settings.issuer),
                token=_require_endpoint(metadata, "token_endpoint", self._settings.issuer),
                keys=_require_endpoint(metadata, "jwks_uri", self._settings.issuer),
                userinfo=str(metadata.get("userinfo_endpoint") or ""),
                sign_out=str(metadata.get("end_session_endpoint") or ""),
                sends_issuer=bool(metadata.get("authorization_response_iss_parameter_supported")),
                secret_in_body="client_secret_basic" not in methods,
            )
        return self._endpoints

    async def _redeem_code(self, endpoints: _Endpoints, code: str, verifier: str) -> dict[str, Any]:
        form = {
            "grant_type": "authorization_code",
            "code": code,
            "redirect_uri": self.callback,
            "code_verifier": verifier,
            "client_id": self._settings.client_id,
        }
        try:
            secret = self._secret()
        except ConfigurationError as error:
            raise ClientSecretError(error.sentence) from None
        login = None
        if secret and endpoints.secret_in_body:
            form["client_secret"] = secret
        elif secret:  # RFC 6749, section 2.3.1: both parts are form-encoded first
            login = httpx2.BasicAuth(quote_plus(self._settings.client_id), quote_plus(secret))
        return await self._request_json("POST", endpoints.token, data=form, auth=login)

    async def _validate_id_token(self, endpoints: _Endpoints, token: str, nonce: str) -> dict[str, Any]:
        """Validate an ID token's signature, issuer, audience, expiry and nonce, and return its claims."""
        claims = await self._verify_signature(endpoints, token)
        rules = jwt.JWTClaimsRegistry(
            leeway=self._settings.clock_skew_seconds,
            iss={"essential": True, "value": self._settings.issuer},
            aud={"essential": True, "value": self._settings.client_id},
            exp={"essential": True},
            iat={"essential": True},
            sub={"essential": True},
            nonce={"essential": True, "value": nonce},
        )
        try:
            rules.validate(claims)
        except JoseError as error:
            raise SignInError(f"the identity provider's token is not valid ({type(error).__name__})") from None
        for_others = isinstance(claims["aud"], list) and len(claims["aud"]) > 1
        if claims.get("azp", "" if for_others else self._settings.client_id) != self._settings.client_id:
            raise SignInError("the identity provider's token was issued for another application")
        return claims

    async def _verify_signature(self, endpoints: _Endpoints, token: str) -> dict[str, Any]:
        """Verify the signature, fetching the keys again on failure in case they were rotated."""
        for fetch in (self._keys is None, True):
            if fetch:
                self._keys = _parse_key_set(await self._request_json("GET", endpoints.keys))
            if self._keys is not None:
                try:
                    return dict(jwt.decode(token, self._keys, algorithms=ALGORITHMS).claims)
                except (JoseError, ValueError):
                    continue
        raise SignInError("the token is not signed with any of the identity provider's keys")

    async def _fetch_userinfo(self, endpoints: _Endpoints, token: str, claims: dict[str, Any]) -> dict[str, Any]:
        """Fetch additional claims from the userinfo endpoint. The token's claims take precedence."""
        userinfo = await self._request_json("GET", endpoints.userinfo, headers={"Authorization": f"Bearer {token}"})
        if userinfo.get("sub") != claims["sub"]:
            raise SignInError("the identity provider returned user info for a different user")
        return userinfo | claims

    async def _request_json(self, method: str, url: str, **options: Any) -> dict[str, Any]:  # noqa: ANN401 - httpx2's own
        try:
            async with create_external_client(timeout=TIMEOUT_SECONDS, transport=self._transport) as client:
                response = await client.request(method, url, **options)
                body = response.json() if response.is_success else None
        except (httpx2.HTTPError, ValueError) as error:
            raise ProviderUnavailableError(
                f"the request to the identity provider failed ({describe_failure(error)})"
            ) from None
        if response.status_code in (400, 401) and method == "POST":
            raise _create_token_error(response)
        if not isinstance(body, dict):
            raise ProviderUnavailableError(f"the identity provider returned {response.status_code}")
        return body


def _add_query(url: str, params: Mapping[str, str]) -> str:
    separator = "&" if "?" in url else "?"
    return url + separator + urlencode(params)


def _create_token_error(response: httpx2.Response) -> BridgeError:
    """Tell a rejected client from a rejected code (RFC 6749, section 5.2)."""
    reason = ""
    with suppress(ValueError, LookupError, TypeError):
        reason = response.json()["error"]
    if reason in ("invalid_client", "unauthorized_client") or (
        response.status_code == 401 and reason != "invalid_grant"
    ):
        return ClientSecretError(
            "the identity provider rejected the console's client ID or secret, which may have expired. Save a new "
            "secret in 'console.sign_in.client_secret_file'"
        )
    return SignInError("the identity provider rejected the authorisation code")


def _parse_key_set(document: Mapping[str, Any]) -> KeySet:
    """Parse a JWK set, skipping keys of unknown types as RFC 7517 section 5 recommends."""
    keys = []
    listed = document.get("keys")
    for key in listed if isinstance(listed, list) else []:
        with suppress(JoseError, LookupError, TypeError, ValueError):
            keys.append(JWKRegistry.import_key(key))
    if not keys:
        raise ProviderUnavailableError("the identity provider has no usable signing key")
    return KeySet(keys)


def _require_endpoint(metadata: Mapping[str, Any], name: str, issuer: str) -> str:
    """Return an endpoint URL, which must use HTTPS if the issuer does."""
    url = metadata.get(name)
    if not isinstance(url, str) or urlsplit(url).scheme not in {"https", urlsplit(issuer).scheme}:
        raise ProviderUnavailableError(f"the identity provider's metadata has no usable {name}")
    return url


def read_client_secret(console: ConsoleSettings) -> str:
    """Return the client secret, if one is configured. Raises ConfigurationError if it cannot be read."""
    if console.sign_in is None or console.sign_in.client_secret_file is None:
        return ""
    try:
        return read_secret(console.sign_in.client_secret_file)
    except ConfigurationError as error:
        raise ConfigurationError(f"'console.sign_in.client_secret_file': {error.sentence}") from None


def create_identity_provider(config: BridgeConfig) -> IdentityProvider | None:
    """Return the configured identity provider."""
    console = config.console
    if console.sign_in is None:
        return None
    return IdentityProvider(console, partial(read_client_secret, console), [trust.vpd for trust in config.trusts])
