"""The exception hierarchy.

Every error has a stable ``code``, a ``retryable`` flag and a message (``sentence``) that an operator can act on.
Messages must not contain personal data: pass only ids, line numbers and column names.
"""

from typing import ClassVar


class BridgeError(Exception):
    """Base class of all errors that the bridge raises deliberately.

    ``str(error)`` is ``"<code>: <sentence>"`` and is safe to log.
    """

    code: ClassVar[str] = "BRIDGE"
    retryable: ClassVar[bool] = False

    def __init__(self, sentence: str) -> None:
        super().__init__(sentence)
        self.sentence = sentence

    def __str__(self) -> str:
        return f"{self.code}: {self.sentence}"


class ConfigurationError(BridgeError):
    """The settings or ``bridge.yaml`` are invalid, and must be corrected before the program can start."""

    code = "CONFIGURATION"


class BackendUnavailableError(BridgeError):
    """PostgreSQL or RabbitMQ could not be found or started on this machine; the message says what to install."""

    code = "BACKEND_UNAVAILABLE"


class TransientError(BridgeError):
    """An external system is down or slow. The work is retried, and nothing is dead-lettered."""

    code = "TRANSIENT"
    retryable = True

    def __init__(self, sentence: str, *, retry_after_seconds: float | None = None, finding: str = "") -> None:
        super().__init__(sentence)
        self.retry_after_seconds = retry_after_seconds
        """The delay that the server requested, if any."""
        self.finding = finding
        """The code of a cause that needs a person to fix it, such as an untrusted certificate."""


class BrokerUnavailableError(TransientError):
    """The broker timed out, closed the connection, or is blocking publishers."""

    code = "BROKER_UNAVAILABLE"


class BrokerRefusedError(TransientError):
    """The broker refused a message because its queue is full (``x-overflow=reject-publish``)."""

    code = "BROKER_REFUSED"


class DatabaseUnavailableError(TransientError):
    """PostgreSQL cannot be reached, is starting or stopping, or timed out."""

    code = "DATABASE_UNAVAILABLE"


class DatabaseBusyError(DatabaseUnavailableError):
    """A statement conflicted with a lock, another transaction or a migration, or exceeded its timeout."""

    code = "DATABASE_BUSY"


class DatabaseFullError(DatabaseUnavailableError):
    """PostgreSQL is out of disk space, memory or connections. Add resources or run fewer replicas."""

    code = "DATABASE_FULL"


class DatabaseReadOnlyError(DatabaseUnavailableError):
    """The database is read-only, for example a standby after a failover.

    The bridge reconnects until it reaches a writable server.
    """

    code = "DATABASE_READ_ONLY"


class DatabaseNotMigratedError(DatabaseUnavailableError):
    """The database lacks a table or a column that this release needs. Run ``esrbridge admin migrate``."""

    code = "DATABASE_NOT_MIGRATED"


class DatabaseRefusedError(DatabaseUnavailableError):
    """PostgreSQL rejected the login, a privilege is missing, or the certificate is not trusted. Needs an operator."""

    code = "DATABASE_REFUSED"


class DatabasePoolingError(DatabaseUnavailableError):
    """A connection pooler shares sessions, so locks do not hold. Use session pooling (docs/reference/postgresql.md)."""

    code = "DATABASE_POOLING"


class DatabaseFailedError(DatabaseUnavailableError):
    """PostgreSQL reported an error that no record caused. Its own log has the details."""

    code = "DATABASE_FAILED"


class LockLostError(DatabaseUnavailableError):
    """A process was paused or disconnected for so long that another may have its work. It wrote nothing more."""

    code = "LOCK_LOST"


class LmsUnavailableError(TransientError):
    """The LMS did not respond, timed out, or is rate limiting us."""

    code = "LMS_UNAVAILABLE"


class LmsBusyError(LmsUnavailableError):
    """The LMS is rate limiting us, without saying for how long."""

    code = "LMS_BUSY"


class LmsMisconfiguredError(BridgeError):
    """The LMS denies access, or would corrupt what we send. An administrator has to fix it.

    Its work waits and the LMS is checked periodically; nothing is dead-lettered. ``finding`` is the code of the
    problem, as listed in the manual page for that LMS.
    """

    code = "LMS_MISCONFIGURED"

    def __init__(self, sentence: str, finding: str = "configuration") -> None:
        super().__init__(sentence)
        self.finding = finding

    def __str__(self) -> str:
        """Include the finding's code, so that it can be looked up in the manual."""
        return super().__str__() + ("" if self.finding == "configuration" else f" ({self.finding})")


class DirectoryUnavailableError(TransientError):
    """The trust's directory (LDAP) did not respond, or rejected the login."""

    code = "DIRECTORY_UNAVAILABLE"


class TransportUnavailableError(TransientError):
    """A connection's server timed out, disconnected, or is temporarily unable to transfer a file."""

    code = "TRANSPORT_UNAVAILABLE"


class StorageUnavailableError(TransientError):
    """A local file cannot be read or written: the disk is full or unavailable, or access is denied."""

    code = "STORAGE_UNAVAILABLE"


class TransportRefusedError(BridgeError):
    """A connection's server rejected the login. It is retried only after a long delay, to avoid a lockout."""

    code = "TRANSPORT_REFUSED"


class TransportUntrustedError(TransportRefusedError):
    """The server's host key or certificate is not the expected one. Nothing was sent to it, not even a password.

    It is retried only after a long delay.
    """

    code = "TRANSPORT_UNTRUSTED"


class TransportFolderError(BridgeError):
    """A connection's folder or file does not exist, or our login lacks permission for it."""

    code = "TRANSPORT_FOLDER"


class TransportConflictError(BridgeError):
    """The server has a different file under the name to be delivered. It is not overwritten."""

    code = "TRANSPORT_CONFLICT"


class DecisionError(BridgeError):
    """An operator's decision cannot be applied, because its subject is missing or has changed since they saw it."""

    code = "DECISION"


class NoSuchPersonError(BridgeError):
    """Nobody in the trust has the name or number that was given."""

    code = "NO_SUCH_PERSON"


class UnclearPersonError(BridgeError):
    """A name or number fits several people, or is only part of a name. Give one of the listed person IDs.

    Unlike other errors' messages, this one may have names, so it is never logged or stored.
    """

    code = "UNCLEAR_PERSON"


class UndeliverableError(BridgeError):
    """The broker will not accept a message until an operator fixes the broker. The message is kept."""

    code = "UNDELIVERABLE"


class UnroutableError(UndeliverableError):
    """A message could not be routed to a queue, because the broker's topology does not match this release."""

    code = "UNROUTABLE"


class MessageTooLargeError(UndeliverableError):
    """A message exceeds the broker's size limit. Increase ``max_message_size`` in the broker's settings."""

    code = "MESSAGE_TOO_LARGE"


class TopologyError(BridgeError):
    """A queue or exchange already exists with unexpected arguments or unsafe dead-lettering settings."""

    code = "TOPOLOGY"


class VirtualHostTakenError(TopologyError):
    """The RabbitMQ virtual host belongs to an installation with another database (docs/reference/postgresql.md)."""

    code = "VIRTUAL_HOST_TAKEN"


class RecordError(BridgeError):
    """One record can never succeed as it is. It is dead-lettered with this code and message; the rest continue."""

    code = "RECORD"

    def __init__(self, code: str, sentence: str) -> None:
        super().__init__(sentence)
        self.record_code = code

    def __str__(self) -> str:
        return f"{self.record_code}: {self.sentence}"


class FileRefusedError(BridgeError):
    """A whole file is refused. ``file_code`` is one of ``shared.esr.faults.FileCode``."""

    code = "FILE"

    def __init__(self, code: str, sentence: str) -> None:
        super().__init__(sentence)
        self.file_code = code

    def __str__(self) -> str:
        return f"{self.file_code}: {self.sentence}"
