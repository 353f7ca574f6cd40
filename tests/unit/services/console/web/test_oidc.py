"""OIDC sign-in succeeds only when every check passes. The fake provider returns whatever a test sets."""

import base64
import json
import time
from typing import Any
from urllib.parse import parse_qs, urlsplit

import pytest
from joserfc.jwk import OctKey, RSAKey

from services.console.web.access.oidc import GroupsOmittedError, ProviderUnavailableError, SignInError
from services.console.web.access.sessions import PendingSignIn
from tests.support.console.identity_provider import GROUPS_OVERAGE, ISSUER, KEY, FakeIdp, provider

PENDING = PendingSignIn("the state", "the nonce", "a verifier that is long enough to be one of PKCE's", "/")
OTHER_KEY = RSAKey.generate_key(2048, {"kid": "two"})
CALLBACK = {"code": "a code", "state": "the state", "iss": ISSUER}


async def test_valid_callback_signs_in_with_the_roles_of_the_groups() -> None:
    idp = FakeIdp()
    caller = await provider(idp).finish(PENDING, CALLBACK)
    assert (caller.who, caller.name, dict(caller.roles)) == ("person-1", "A Person", {"991": frozenset({"operator"})})
    (redeemed,) = [request for request in idp.requests if request.url.path == "/realm/token"]
    params = parse_qs(redeemed.content.decode())
    assert params["code_verifier"] == [PENDING.verifier]
    assert params["redirect_uri"] == ["https://console.example/sign-in/callback"]
    assert redeemed.headers["authorization"] == "Basic " + base64.b64encode(b"console:the+secret").decode()
    assert b"the+secret" not in redeemed.content


async def test_redirect_has_a_challenge_a_state_and_a_nonce() -> None:
    params = parse_qs(urlsplit(await provider(FakeIdp()).start(PENDING)).query)
    assert (params["state"], params["nonce"]) == (["the state"], ["the nonce"])
    assert params["code_challenge_method"] == ["S256"]
    assert PENDING.verifier not in str(params)
    assert params["response_type"] == ["code"]


@pytest.mark.parametrize(
    "claims",
    [
        {"iss": "https://evil.example"},
        {"aud": "another application"},
        {"aud": ["another application"]},
        {"aud": ["console", "another"]},
        {"aud": ["console", "another"], "azp": "another"},
        {"azp": "another"},
        {"nonce": "another"},
        {"nonce": None},
        {"exp": int(time.time()) - 3600},
        {"exp": None},
        {"iat": int(time.time()) + 3600},
        {"sub": None},
        {"sub": ""},
    ],
)
async def test_token_with_a_wrong_claim_is_rejected(claims: dict[str, Any]) -> None:
    idp = FakeIdp()
    idp.claims = {name: value for name, value in (idp.claims | claims).items() if value is not None}
    with pytest.raises(SignInError):
        await provider(idp).finish(PENDING, CALLBACK)


async def test_clock_skew_is_tolerated_up_to_the_limit() -> None:
    idp = FakeIdp()
    idp.claims["exp"] = int(time.time()) - 30
    assert (await provider(idp).finish(PENDING, CALLBACK)).who == "person-1"
    with pytest.raises(SignInError):
        await provider(idp, clock_skew_seconds=0).finish(PENDING, CALLBACK)


async def test_several_audiences_are_accepted_when_azp_is_our_client() -> None:
    idp = FakeIdp()
    idp.claims |= {"aud": ["console", "another"], "azp": "console"}
    assert (await provider(idp).finish(PENDING, CALLBACK)).who == "person-1"


def unsigned(claims: dict[str, Any]) -> str:
    parts = [json.dumps(part).encode() for part in ({"alg": "none"}, claims)]
    return ".".join([*(base64.urlsafe_b64encode(part).rstrip(b"=").decode() for part in parts), ""])


async def test_unsigned_token_is_rejected() -> None:
    idp = FakeIdp()
    idp.token = unsigned(idp.claims)
    with pytest.raises(SignInError):
        await provider(idp).finish(PENDING, CALLBACK)


@pytest.mark.parametrize("secret", [b"the secret", KEY.as_pem(private=False)])
async def test_token_signed_with_a_symmetric_key_is_rejected(secret: bytes) -> None:
    idp = FakeIdp()
    idp.header = {"alg": "HS256", "kid": "one"}
    idp.sign_with = OctKey.import_key(secret.hex())
    with pytest.raises(SignInError):
        await provider(idp).finish(PENDING, CALLBACK)


async def test_token_signed_with_another_key_is_rejected() -> None:
    idp = FakeIdp()
    idp.sign_with = OTHER_KEY
    with pytest.raises(SignInError):
        await provider(idp).finish(PENDING, CALLBACK)


@pytest.mark.parametrize("token", ["", "x", "x.y.z", "....", "é"])
async def test_malformed_token_is_rejected(token: str) -> None:
    idp = FakeIdp()
    idp.token = token or " "
    with pytest.raises(SignInError):
        await provider(idp).finish(PENDING, CALLBACK)


async def test_a_key_that_is_new_is_fetched_when_it_is_first_seen() -> None:
    idp = FakeIdp()
    client = provider(idp)
    await client.finish(PENDING, CALLBACK)
    idp.keys, idp.sign_with, idp.header = [OTHER_KEY], OTHER_KEY, {"alg": "RS256", "kid": "two"}
    assert (await client.finish(PENDING, CALLBACK)).who == "person-1"


@pytest.mark.parametrize(
    "odd",
    [
        {"kty": "of tomorrow", "kid": "three"},
        {"kty": "EC", "crv": "of tomorrow", "x": "AA", "y": "AA"},
        {"kty": "OKP", "crv": "of tomorrow", "x": "AA"},
        {"kty": "RSA", "e": "AQAB"},
        {"kty": "EC", "crv": "P-256", "x": "AA", "y": "AA"},
        KEY.as_dict(private=False) | {"kid": "three", "use": "of tomorrow"},
        {"kty": ["RSA"]},
        {"kid": "three"},
        "no key",
    ],
)
async def test_unsupported_keys_are_ignored(odd: Any) -> None:
    idp = FakeIdp()
    idp.extra_keys = [odd]
    assert (await provider(idp).finish(PENDING, CALLBACK)).who == "person-1"


@pytest.mark.parametrize("keys", [[], [{"kty": "of tomorrow"}]])
async def test_provider_without_a_supported_key_is_unavailable(keys: list[Any]) -> None:
    idp = FakeIdp()
    idp.keys, idp.extra_keys = [], keys
    with pytest.raises(ProviderUnavailableError):
        await provider(idp).finish(PENDING, CALLBACK)


@pytest.mark.parametrize(
    "answer",
    [
        CALLBACK | {"state": "another"},
        {"code": "a code", "iss": ISSUER},
        CALLBACK | {"iss": "https://evil.example"},
        {"code": "a code", "state": "the state"},
        CALLBACK | {"error": "access_denied"},
        {"state": "the state", "iss": ISSUER},
    ],
)
async def test_callback_that_does_not_match_the_sign_in_is_rejected(answer: dict[str, str]) -> None:
    with pytest.raises(SignInError):
        await provider(FakeIdp()).finish(PENDING, answer)


async def test_groups_missing_from_the_token_are_read_from_userinfo() -> None:
    idp = FakeIdp()
    del idp.claims["groups"]
    assert dict((await provider(idp).finish(PENDING, CALLBACK)).roles) == {"991": {"operator"}}
    idp.userinfo["sub"] = "somebody else"
    with pytest.raises(SignInError):
        await provider(idp).finish(PENDING, CALLBACK)


@pytest.mark.parametrize("said", [GROUPS_OVERAGE, {"hasgroups": True}, {"hasgroups": "true"}])
async def test_groups_overage_raises_a_specific_error(said: dict[str, Any]) -> None:
    idp = FakeIdp()
    del idp.claims["groups"]
    idp.claims |= said
    idp.userinfo = {"sub": "person-1"}
    with pytest.raises(GroupsOmittedError, match="app roles"):
        await provider(idp).finish(PENDING, CALLBACK)


async def test_app_roles_give_roles_however_many_groups_somebody_is_in() -> None:
    idp = FakeIdp()
    del idp.claims["groups"]
    idp.claims |= GROUPS_OVERAGE | {"hasgroups": True, "roles": ["operators"]}
    caller = await provider(idp, groups_claim="roles").finish(PENDING, CALLBACK)
    assert dict(caller.roles) == {"991": frozenset({"operator"})}


async def test_without_an_app_role_there_is_no_role() -> None:
    idp = FakeIdp()
    idp.claims |= GROUPS_OVERAGE
    assert (await provider(idp, groups_claim="roles").finish(PENDING, CALLBACK)).trusts == []


@pytest.mark.parametrize("groups", [[], ["others"], "others", [["operators"]], [7]])
async def test_without_a_group_of_ours_there_is_no_role(groups: Any) -> None:
    idp = FakeIdp()
    idp.claims["groups"] = groups
    assert (await provider(idp).finish(PENDING, CALLBACK)).trusts == []


async def test_provider_with_a_different_issuer_is_not_used() -> None:
    idp = FakeIdp()
    idp.discovery["issuer"] = "https://evil.example"
    with pytest.raises(ProviderUnavailableError):
        await provider(idp).start(PENDING)


@pytest.mark.parametrize("name", ["authorization_endpoint", "token_endpoint", "jwks_uri"])
@pytest.mark.parametrize("address", ["http://id.example/x", "javascript:alert(1)", None])
async def test_insecure_endpoint_is_not_used(name: str, address: str | None) -> None:
    idp = FakeIdp()
    idp.discovery[name] = address
    with pytest.raises(ProviderUnavailableError):
        await provider(idp).start(PENDING)


@pytest.mark.parametrize("status", [404, 500, 503])
async def test_http_error_is_reported_as_provider_unavailable(status: int) -> None:
    idp = FakeIdp()
    idp.status = status
    with pytest.raises(ProviderUnavailableError):
        await provider(idp).start(PENDING)


async def test_sign_out_redirects_to_the_provider_when_configured() -> None:
    idp = FakeIdp()
    target = await provider(idp).sign_out()
    assert target.startswith(f"{ISSUER}/end?client_id=console&post_logout_redirect_uri=")
    assert await provider(idp, sign_out_everywhere=False).sign_out() == ""
    del idp.discovery["end_session_endpoint"]
    assert await provider(idp).sign_out() == ""


async def test_the_client_secret_is_form_encoded() -> None:
    idp = FakeIdp()
    await provider(idp, secret="a+b/c=%:£").finish(PENDING, CALLBACK)
    (login,) = [request.headers["authorization"] for request in idp.requests if request.method == "POST"]
    assert base64.b64decode(login.split()[1]) == b"console:a%2Bb%2Fc%3D%25%3A%C2%A3"
