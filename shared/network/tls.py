"""The certificate authorities that all TLS clients trust: the system's plus any custom ones.

Custom CAs are configured with ``ESRBRIDGE_CA_FILE``. OpenSSL normally uses ``SSL_CERT_FILE`` and ``SSL_CERT_DIR``
*instead of* the system store, which breaks access to public servers. This module adds them to the store.
"""

import atexit
import errno
import os
import re
import shutil
import ssl
import tempfile
import threading
from collections.abc import Iterator
from functools import cache, lru_cache
from pathlib import Path
from typing import Final

import certifi

from shared.errors import ConfigurationError
from shared.formats.parsing.text import read_text

CA_FILE_VARIABLE: Final = "ESRBRIDGE_CA_FILE"
NOT_TRUSTED: Final = "certificate not trusted"
UNTRUSTED_FINDING: Final = "certificate-untrusted"

SYSTEM_BUNDLES: Final = (
    ssl.get_default_verify_paths().openssl_cafile,  # the compiled-in path, regardless of the environment
    "/etc/ssl/certs/ca-certificates.crt",  # Debian, Ubuntu
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  # Fedora, RHEL
    "/etc/ssl/ca-bundle.pem",  # SUSE
    "/etc/ssl/cert.pem",  # Alpine, BSD, macOS
)

_CERTIFICATE: Final = re.compile(r"-----BEGIN CERTIFICATE-----[\w\s+/=]+-----END CERTIFICATE-----", re.ASCII)
_HASHED_NAME: Final = re.compile(r"[0-9a-f]{8}\.\d+")
_BUNDLE_LOCK: Final = threading.Lock()

_Version = tuple[Path, int, int, int]
"""A path with its inode, size and modification time, used as a cache key to detect replaced certificates."""


class CaFileError(ConfigurationError):
    """A CA file is unreadable or invalid."""


def create_ssl_context(ca_file: Path | None = None) -> ssl.SSLContext:
    """Create a client context that trusts the system's CAs and any custom ones.

    If ``ca_file`` is given, only the certificates in that file are trusted. Raises CaFileError.
    """
    if ca_file is not None:
        return ssl.create_default_context(cadata=_read_ca_file(ca_file))
    context = ssl.create_default_context(cafile=_find_system_bundle())
    if own := _read_own_authorities(_list_own_sources()):
        context.load_verify_locations(cadata=own)
    return context


def get_shared_ssl_context() -> ssl.SSLContext:
    """Return a cached ``create_ssl_context()``, rebuilt when a CA file changes. Callers must not modify it."""
    return _create_cached_context(_find_system_bundle(), _list_own_sources())


def ca_bundle_path() -> Path:
    """Return the path of a PEM file of all trusted CAs, for libraries that cannot take an SSL context.

    Raises CaFileError.
    """
    system, sources = _find_system_bundle(), _list_own_sources()
    if not sources:
        return system
    with _BUNDLE_LOCK:
        bundle = _write_bundle(system, sources)
        if not bundle.exists():  # a temporary file cleaner may have deleted it
            _write_bundle.cache_clear()
            bundle = _write_bundle(system, sources)
        return bundle


def check_ca_file() -> None:
    """Raise CaFileError if ``ESRBRIDGE_CA_FILE`` is set and holds no usable certificates."""
    if name := os.environ.get(CA_FILE_VARIABLE):
        _read_ca_file(Path(name), f" ({CA_FILE_VARIABLE})")


def clear_openssl_errors() -> None:
    """Empty OpenSSL's error queue for this thread."""
    # Python has no function for this, but does it whenever it creates a TLS object. This one is never connected.
    ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER).wrap_bio(ssl.MemoryBIO(), ssl.MemoryBIO(), server_side=True)


def find_verification_error(error: BaseException) -> ssl.SSLCertVerificationError | None:
    """Find the certificate verification error behind an exception, however deeply it is wrapped."""
    return next((cause for cause in _walk_causes(error) if isinstance(cause, ssl.SSLCertVerificationError)), None)


def describe_failure(error: BaseException) -> str:
    """Describe a connection failure safely for logs and pages.

    Returns the certificate or configuration problem if there is one, and otherwise the exception's class name. Library
    messages are omitted, because they may contain URLs, credentials or request data.
    """
    if (failure := find_verification_error(error)) is not None:
        reason = getattr(failure, "verify_message", "")
        return f"{NOT_TRUSTED}: {reason.rstrip('.')}" if reason else NOT_TRUSTED
    settings = (cause.sentence for cause in _walk_causes(error) if isinstance(cause, ConfigurationError))
    return next(settings, type(error).__name__)


def _walk_causes(error: BaseException) -> Iterator[BaseException]:
    pending: list[object] = [error]
    seen: set[int] = set()
    while pending:
        cause = pending.pop()
        if isinstance(cause, BaseException) and id(cause) not in seen:
            seen.add(id(cause))
            yield cause
            # urllib3 stores the cause in ``reason`` or ``args``, SQLAlchemy in ``orig``, and groups in ``exceptions``.
            pending += [cause.__context__, cause.__cause__, *cause.args, *getattr(cause, "exceptions", ())]
            pending += [getattr(cause, "reason", None), getattr(cause, "orig", None)]


def _find_system_bundle() -> Path:
    """Return the path of the system's CA bundle, falling back to certifi's."""
    return next((path for path in map(Path, SYSTEM_BUNDLES) if path.is_file()), Path(certifi.where()))


def _list_own_sources() -> tuple[_Version, ...]:
    system = _find_system_bundle().resolve()
    names = [os.environ.get(CA_FILE_VARIABLE, ""), os.environ.get("SSL_CERT_FILE", "")]
    names += os.environ.get("SSL_CERT_DIR", "").split(os.pathsep)
    versions = []
    for path in (Path(name) for name in names if name):
        try:
            status = path.stat()
        except OSError:
            check_ca_file()  # a missing path is an error only for ESRBRIDGE_CA_FILE
            continue
        if path.resolve() not in (system, system.parent):
            versions.append((path, status.st_ino, status.st_size, status.st_mtime_ns))
    return tuple(versions)


@lru_cache(maxsize=1)
def _read_own_authorities(sources: tuple[_Version, ...]) -> str:
    check_ca_file()
    certificates = []
    for source, *_ in sources:
        files = [file for file in source.glob("*") if _HASHED_NAME.fullmatch(file.name)] or [source]
        for file in files:
            try:
                certificates.append(_read_ca_file(file))
            except CaFileError:  # skip unusable files, as OpenSSL does
                continue
    return "".join(certificates)


def _read_ca_file(path: Path, setting: str = "") -> str:
    """Return a file's certificates as plain PEM, without any byte order mark, comments or keys."""
    try:
        certificates = "".join(f"{match[0]}\n" for match in _CERTIFICATE.finditer(read_text(path)))
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_verify_locations(cadata=certificates)
    except (OSError, ValueError) as error:  # ssl.SSLError is an OSError
        is_too_large = isinstance(error, OSError) and error.errno == errno.EFBIG
        reason = error.args[1] if is_too_large else "no readable PEM certificates found"
        raise CaFileError(f"{path}{setting}: {reason}") from None
    return certificates


@lru_cache(maxsize=1)
def _create_cached_context(_system: Path, _sources: tuple[_Version, ...]) -> ssl.SSLContext:
    return create_ssl_context()


@cache
def _create_bundle_folder() -> Path:
    folder = Path(tempfile.mkdtemp(prefix="esrbridge-ca-"))
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    return folder


@lru_cache(maxsize=1)
def _write_bundle(system: Path, sources: tuple[_Version, ...]) -> Path:
    """Write the combined CA bundle to a stable path, so that libraries that cache the path see updates."""
    content = system.read_bytes() + b"\n" + _read_own_authorities(sources).encode()
    if not _create_bundle_folder().is_dir():
        _create_bundle_folder.cache_clear()
    draft = _create_bundle_folder() / "draft.pem"
    draft.write_bytes(content)
    return draft.replace(draft.with_name("bundle.pem"))
