"""Fingerprints the settings and secrets that drivers are built with, so that changing them ends a backoff early."""

import asyncio
import hashlib
import secrets
from collections.abc import Iterator
from functools import lru_cache
from pathlib import Path
from typing import Final

from pydantic import BaseModel

from shared.config import TrustConfig

PBKDF2_ITERATIONS: Final = 200_000
"""Slows brute-force attacks on a weak password by anyone who can read the stored hash."""


async def read_credentials(trust: TrustConfig) -> bytes:
    """Return a fingerprint of the settings of a trust's LMS and directory, and of the secret files they name.

    It is unsalted, so it must stay in this process and never be stored.
    """
    return await asyncio.to_thread(_fingerprint, trust.lms, trust.accounts.directory)


async def hash_credentials(credentials: bytes) -> str:
    """Return a salted hash of the fingerprint that is safe to store."""
    return await asyncio.to_thread(_salted_hash, credentials, secrets.token_hex(16))


async def verify_credentials(credentials: bytes, stored_hash: str) -> bool:
    """Whether a stored hash matches these credentials."""
    salt = stored_hash.partition("$")[0]
    return bool(stored_hash) and await asyncio.to_thread(_salted_hash, credentials, salt) == stored_hash


def _fingerprint(*sections: BaseModel) -> bytes:
    digest = hashlib.sha256()
    for section in sections:
        digest.update(section.model_dump_json().encode())
        for path in _secret_paths(section):
            digest.update(_file_digest(path))
    return digest.digest()


@lru_cache(maxsize=1024)
def _salted_hash(credentials: bytes, salt: str) -> str:
    return f"{salt}${hashlib.pbkdf2_hmac('sha256', credentials, salt.encode(), PBKDF2_ITERATIONS).hex()}"


def _secret_paths(section: BaseModel) -> Iterator[Path]:
    for _, value in section:
        if isinstance(value, BaseModel):
            yield from _secret_paths(value)
        elif isinstance(value, Path):
            yield value


def _file_digest(path: Path) -> bytes:
    """Return a file's digest, or its read error, since that can change too."""
    try:
        return hashlib.sha256(path.read_bytes()).digest()
    except OSError as error:
        return str(error.strerror).encode()
