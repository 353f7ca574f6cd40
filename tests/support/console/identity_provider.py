"""A mock OpenID Connect provider."""

import time
from typing import Any

import httpx2
from joserfc import jwt
from joserfc.jwk import RSAKey

from services.console.web.access.oidc import IdentityProvider
from shared.config.console import ConsoleSettings, Grant, SignIn

ISSUER = "https://id.example/realm"
KEY = RSAKey.generate_key(2048, {"kid": "one"})


class FakeIdp:
    """A minimal identity provider. ``claims`` is the content of its ID tokens."""

    def __init__(self) -> None:
        now = int(time.time())
        self.claims: dict[str, Any] = {
            "iss": ISSUER, "aud": "console", "sub": "person-1", "name": "A Person", "nonce": "the nonce",
            "iat": now, "exp": now + 300, "groups": ["operators"],
        }  # fmt: skip
        self.keys = [KEY]
        self.extra_keys: list[Any] = []
        self.sign_with: Any = KEY
        self.header: dict[str, Any] = {"alg": "RS256", "kid": "one"}
        self.userinfo: dict[str, Any] = {"sub": "person-1", "groups": ["operators"]}
        self.discovery: dict[str, Any] = {
            "issuer": ISSUER,
            "authorization_endpoint": f"{ISSUER}/authorize",
            "token_endpoint": f"{ISSUER}/token",
            "jwks_uri": f"{ISSUER}/keys",
            "userinfo_endpoint": f"{ISSUER}/userinfo",
            "end_session_endpoint": f"{ISSUER}/end",
            "authorization_response_iss_parameter_supported": True,
        }
        self.token = ""
        self.requests: list[httpx2.Request] = []
        self.status = 200
        self.token_error: httpx2.Response | None = None

    def __call__(self, request: httpx2.Request) -> httpx2.Response:
        self.requests.append(request)
        if self.status != 200:
            return httpx2.Response(self.status)
        if self.token_error is not None and request.method == "POST":
            return self.token_error
        responses = {
            "/realm/.well-known/openid-configuration": self.discovery,
            "/realm/keys": {"keys": self.extra_keys + [key.as_dict(private=False) for key in self.keys]},
            "/realm/userinfo": self.userinfo,
            "/realm/token": {"id_token": self.token or self.sign_token(), "access_token": "an access token"},
        }
        return httpx2.Response(200, json=responses[request.url.path])

    def sign_token(self) -> str:
        return jwt.encode(self.header, self.claims, self.sign_with, algorithms=[self.header["alg"]])


def provider(
    idp: FakeIdp, secret: str = "the secret", roles: tuple[str, ...] = ("operator",), **overrides: Any
) -> IdentityProvider:
    settings = ConsoleSettings(
        address="https://console.example",
        sign_in=SignIn(issuer=ISSUER, client_id="console", **overrides),
        grants=tuple(Grant(group="operators", trust="991", roles=(role,)) for role in roles),
    )
    return IdentityProvider(settings, lambda: secret, ["991", "992"], httpx2.MockTransport(idp))


GROUPS_OVERAGE = {"_claim_names": {"groups": "src1"}, "_claim_sources": {"src1": {"endpoint": "https://graph.example"}}}
