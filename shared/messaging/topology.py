"""Defines the exchanges, queues and bindings that every service declares at start-up.

Each queue has an owner (the service named in its prefix), a length limit and a dead-letter queue,
``<queue>.dead-letters``, which ``console`` drains into its store. Lossless dead-lettering in RabbitMQ requires all
three of the at-least-once strategy, reject-publish overflow and an existing target queue.
"""

from dataclasses import dataclass, field
from typing import Final, Literal

RECORDS: Final = "esr.records"
LMS: Final = "lms.records"
EVENTS: Final = "bridge.events"
OUTCOMES: Final = "bridge.outcomes"
DEAD: Final = "bridge.dead"
BUNDLES: Final = "esr.bundles"

EXCHANGES: Final = (RECORDS, LMS, EVENTS, OUTCOMES, DEAD, BUNDLES)

INSTALLATION: Final = "bridge.installation"
"""An unused exchange that records which installation the virtual host belongs to."""

EVENT_FILTER: Final = "bridge.events.filter"
BUNDLED_EVENTS: Final = "bridge.events.bundled"
OWN_EVENTS: Final = "bridge.events.own"
"""The filter passes each event and record to one of the other two. Our own queues are bound to the last (ADR 36)."""

BUNDLED_KEY: Final = "bundled"
"""The second routing key of a bundled event, by which the filter knows it. Subscribers never see it."""

DIRECT: Final = frozenset((RECORDS, LMS))
"""Exchanges that match whole routing keys; the others are topic exchanges.

Every record goes through these, and pattern matching would cost RabbitMQ a third more per message (ADR 18).
"""

FILTERED: Final = frozenset((EVENTS, *DIRECT))
"""Exchanges to which our own queues are bound through the filter."""

ACTIONS: Final = ("upsert", "delete")
"""A record's action: the second word of its type."""

QUEUE_LENGTH: Final = 200_000
"""The queue length at which publishes are rejected. Ingest keeps far fewer messages in flight."""

DEAD_LENGTH: Final = 1_000_000
"""The maximum length of a dead-letter queue, which fills while ``console`` is down."""

DELIVERY_LIMIT: Final = 50
"""The broker dead-letters a message after this many deliveries, in case it keeps crashing its consumer."""

NO_DELIVERY_LIMIT: Final = 2_147_483_647
"""The limit for dead-letter queues. From 4.0, RabbitMQ drops messages after 20 deliveries by default.

This is the largest number that every RabbitMQ version accepts.
"""


@dataclass(frozen=True, slots=True)
class Binding:
    """Routes messages from ``exchange`` to a queue if their routing key matches the AMQP topic ``pattern``."""

    exchange: str
    pattern: str

    @property
    def each_key(self) -> tuple[str, ...]:
        """The record routing keys that match the pattern."""
        return tuple(self.pattern.replace("*", action) for action in ACTIONS)


@dataclass(frozen=True, slots=True)
class Queue:
    """A durable quorum queue. Its name begins with the service that owns and consumes it."""

    name: str
    bindings: tuple[Binding, ...]

    @property
    def owner(self) -> str:
        """The service that consumes the queue."""
        return self.name.partition(".")[0]

    @property
    def dead(self) -> str:
        """The name of this queue's dead-letter queue."""
        return f"{self.name}.dead-letters"

    @property
    def dead_key(self) -> str:
        """The routing key of its dead letters."""
        return f"{self.name}.dead"


def format_queue_key(queue: str) -> str:
    """Return the key on ``OWN_EVENTS`` that reaches one queue. With three words, it matches no pattern for events."""
    return f"to.{queue}"


def _bind(exchange: str, *patterns: str) -> tuple[Binding, ...]:
    return tuple(Binding(exchange, pattern) for pattern in patterns)


QUEUES: Final = (
    Queue(
        "people.records",
        _bind(RECORDS, "person.*", "person.detail", "assignment.*", "position.*", "organisation.*", "location.*")
        + _bind(RECORDS, "post.*")
        + _bind(LMS, "non_staff.*"),
    ),
    Queue("people.bundles", _bind(BUNDLES, "people.bundles")),
    Queue(
        "people.events",
        _bind(
            EVENTS,
            "ingest.FileCompleted",
            "ingest.FullFileApplied",
            "competency.MonthStaffRequested",
            "outbound.MergeRequested",
        ),
    ),
    Queue(
        "competency.records",
        _bind(RECORDS, "competence.*", "competency_element.*") + _bind(LMS, "completion.*", "certification.*"),
    ),
    Queue("competency.bundles", _bind(BUNDLES, "competency.bundles")),
    Queue(
        "competency.events",
        _bind(
            EVENTS,
            "people.*",
            "confirmations.*",
            "ingest.FileCompleted",
            "ingest.CertificationsListed",
            "ingest.AssignmentsChanged",
            "ingest.AssignmentsRead",
            "outbound.CertificationDelivered",
            "outbound.CopyStatusChanged",
            "outbound.WithdrawalRejected",
            "outbound.RecordSuperseded",
            "outbound.LmsChecked",
            "outbound.MonthHoldsListed",
            "outbound.HoldDecided",
            "ingest.SourcesApplied",
        ),
    ),
    Queue("confirmations.records", _bind(RECORDS, "confirmation.*", "confirmation_file.*")),
    Queue(
        "confirmations.events",
        _bind(
            EVENTS,
            "outbound.CompletionSent",
            "outbound.CompletionWithheld",
            "competency.CertificationCompleted",
            "competency.CertificationWithdrawn",
            "competency.AchievementMissing",
            "ingest.FileCompleted",
            "ingest.FilesRead",
        ),
    ),
    Queue(
        "outbound.events",
        _bind(
            EVENTS,
            "people.*",
            "competency.*",
            "console.*",
            "confirmations.*",
            "ingest.FileCompleted",
            "ingest.FilesRead",
            "ingest.CertificationsListed",
            "ingest.AssignmentsRead",
            "ingest.SourcesApplied",
        ),
    ),
    Queue(
        "ingest.events",
        _bind(
            EVENTS,
            "competency.CutOffSet",
            "competency.CertificationsMapped",
            "competency.AssignmentsRequested",
            "outbound.LinksChanged",
        ),
    ),
    Queue("ingest.outcomes", _bind(OUTCOMES, "#")),
    Queue("console.outcomes", _bind(OUTCOMES, "#")),
)


@dataclass(frozen=True, slots=True)
class Topology:
    """The set of exchanges and queues. Tests can build smaller topologies."""

    exchanges: tuple[str, ...] = EXCHANGES
    queues: tuple[Queue, ...] = QUEUES
    queue_length: int = QUEUE_LENGTH
    direct: frozenset[str] = DIRECT
    _routes: dict[tuple[str, str], tuple[str, ...]] = field(default_factory=dict, repr=False, compare=False)

    def routes(self, exchange: str, routing_key: str) -> tuple[str, ...]:
        """Return the names of the queues that a message with this routing key reaches."""
        queues = self._routes.get((exchange, routing_key))
        if queues is None:
            queues = tuple(
                queue.name
                for queue in self.queues
                if any(
                    b.exchange == exchange and any(topic_matches(key, routing_key) for key in self.keys(b))
                    for b in queue.bindings
                )
            )
            self._routes[exchange, routing_key] = queues
        if not queues and exchange == DEAD:
            return tuple(queue.dead for queue in self.queues if queue.dead_key == routing_key)
        return queues

    def kind(self, exchange: str) -> Literal["direct", "topic"]:
        """Return the RabbitMQ type of an exchange."""
        return "direct" if exchange in self.direct else "topic"

    def keys(self, binding: Binding) -> tuple[str, ...]:
        """Return a binding's keys: its pattern, or whole routing keys for a direct exchange."""
        return binding.each_key if binding.exchange in self.direct else (binding.pattern,)

    def queue(self, name: str) -> Queue:
        """Return the queue called ``name``. Raises KeyError if this release does not declare it."""
        return {queue.name: queue for queue in self.queues}[name]


def topic_matches(pattern: str, routing_key: str) -> bool:
    """Return whether an AMQP topic pattern (``*`` one word, ``#`` any number of words) matches a routing key."""
    return _words_match(pattern.split("."), routing_key.split("."))


def _words_match(pattern: list[str], words: list[str]) -> bool:
    if not pattern:
        return not words
    if pattern[0] == "#":
        return any(_words_match(pattern[1:], words[skip:]) for skip in range(len(words) + 1))
    return bool(words) and pattern[0] in ("*", words[0]) and _words_match(pattern[1:], words[1:])
