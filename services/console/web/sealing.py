"""Encrypts what a browser carries from one page to the next, so that only its own session can read or make it."""

import hashlib
import json
from collections.abc import Mapping

from joserfc import jwe
from joserfc.errors import JoseError
from joserfc.jwk import OctKey


def seal(cookie: str, purpose: str, values: Mapping[str, str]) -> str:
    """Return a token that is safe in an address or a cookie. ``cookie`` is the session's."""
    header = {"alg": "dir", "enc": "A256GCM"}
    return jwe.encrypt_compact(header, json.dumps(dict(values)), _derive_key(cookie, purpose))


def unseal(cookie: str, purpose: str, token: str) -> dict[str, str]:
    """Return a token's values, or nothing if it was not sealed in this session for this purpose."""
    try:
        sealed = jwe.decrypt_compact(token, _derive_key(cookie, purpose), algorithms=["dir", "A256GCM"])
    except (JoseError, ValueError):
        return {}
    values: dict[str, str] = json.loads(sealed.plaintext or b"{}")
    return values


def _derive_key(cookie: str, purpose: str) -> OctKey:
    """The database has only the cookie's hash, so nobody can open a token from a log or a browser's history later."""
    return OctKey.import_key(hashlib.sha256(f"{purpose}\n{cookie}".encode()).digest())
