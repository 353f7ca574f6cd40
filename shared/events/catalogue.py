"""The registry of event types by routing key, and their JSON encoding."""

from typing import Final

import msgspec

from shared.events.competency import (
    AchievementMissing,
    AssignmentsRequested,
    CertificationCompleted,
    CertificationsMapped,
    CertificationWithdrawn,
    CompetenceAchieved,
    CompetenceMirrored,
    CompetenceSuperseded,
    CompetenceWithdrawn,
    EvidenceRecorded,
    MappingMissing,
    TrainingHistoryChanged,
    UnseenRecordDeleted,
)
from shared.events.confirmations import (
    CompletionConfirmed,
    CompletionFileAnswered,
    CompletionRejected,
    ConfirmationOverdue,
    ConfirmationUnmatched,
)
from shared.events.console import FailedRecordsListed
from shared.events.ingest import (
    ArchivePurged,
    AssignmentsChanged,
    AssignmentsRead,
    CertificationsListed,
    FeedSilent,
    FileCompleted,
    FileConfirmed,
    FileEarly,
    FileHeld,
    FileLate,
    FileQuarantined,
    FileReceived,
    FileRepeated,
    FileSplit,
    FilesRead,
    FullFilesSurplus,
    PeopleAbsent,
    SnapshotRequested,
)
from shared.events.month_ends import (
    CutOffSet,
    HoldDecided,
    LmsChecked,
    MonthHoldsListed,
    MonthHoldsRequested,
    MonthStaffListed,
    MonthStaffRequested,
    SourcesApplied,
)
from shared.events.omissions import CurrentStaffListed, FullFileApplied
from shared.events.outbound import (
    AccountPromoted,
    AccountProvisioned,
    AccountReactivated,
    AccountSuspended,
    CertificationDelivered,
    CompletionSent,
    CompletionWithheld,
    CopyStatusChanged,
    DeliveryFailed,
    LinksChanged,
    MergeRequested,
    PersonLinked,
    PersonMatchNeeded,
    RecordSuperseded,
    SuspensionsHeld,
    WithdrawalRejected,
)
from shared.events.people import (
    ApplicantChanged,
    ApplicantOffered,
    ApplicantWithdrawn,
    DuplicatePersonSuspected,
    EmployeeChanged,
    EmployeeHired,
    EmployeeRehired,
    EmployeeTerminated,
    HierarchyChanged,
    LeaverChanged,
    NonStaffEnded,
    NonStaffRegistered,
    PersonEvent,
)
from shared.events.terms import Event

_EVENTS_BY_SERVICE: Final = {
    "ingest": (
        FileReceived,
        FileRepeated,
        FileQuarantined,
        FileHeld,
        FullFilesSurplus,
        FileSplit,
        FileCompleted,
        FileConfirmed,
        FileLate,
        FileEarly,
        FeedSilent,
        FilesRead,
        SourcesApplied,
        PeopleAbsent,
        FullFileApplied,
        SnapshotRequested,
        ArchivePurged,
        CertificationsListed,
        AssignmentsChanged,
        AssignmentsRead,
    ),
    "people": (
        ApplicantChanged,
        ApplicantOffered,
        ApplicantWithdrawn,
        EmployeeHired,
        EmployeeChanged,
        EmployeeTerminated,
        LeaverChanged,
        EmployeeRehired,
        NonStaffRegistered,
        NonStaffEnded,
        DuplicatePersonSuspected,
        HierarchyChanged,
        MonthStaffListed,
        CurrentStaffListed,
    ),
    "competency": (
        CompetenceAchieved,
        EvidenceRecorded,
        CompetenceWithdrawn,
        CompetenceSuperseded,
        CompetenceMirrored,
        TrainingHistoryChanged,
        UnseenRecordDeleted,
        CertificationCompleted,
        CertificationWithdrawn,
        AchievementMissing,
        MappingMissing,
        CertificationsMapped,
        AssignmentsRequested,
        CutOffSet,
        MonthStaffRequested,
        MonthHoldsRequested,
    ),
    "outbound": (
        AccountProvisioned,
        AccountPromoted,
        AccountSuspended,
        AccountReactivated,
        PersonMatchNeeded,
        PersonLinked,
        MergeRequested,
        LinksChanged,
        SuspensionsHeld,
        CertificationDelivered,
        DeliveryFailed,
        CompletionSent,
        CompletionWithheld,
        CopyStatusChanged,
        WithdrawalRejected,
        RecordSuperseded,
        LmsChecked,
        MonthHoldsListed,
        HoldDecided,
    ),
    "confirmations": (
        CompletionConfirmed,
        CompletionRejected,
        ConfirmationOverdue,
        CompletionFileAnswered,
        ConfirmationUnmatched,
    ),
    "console": (FailedRecordsListed,),
}


TYPES: Final[dict[str, type[Event]]] = {
    f"{service}.{event.__name__}": event for service, events in _EVENTS_BY_SERVICE.items() for event in events
}
"""All event types, keyed by their name on the broker."""


NAMES: Final = {event: name for name, event in TYPES.items()}


_OTHER_REVISION_FIELDS: Final[dict[type[Event], str]] = {
    AssignmentsChanged: "number",
    AssignmentsRead: "number",
    CertificationsListed: "number",
    CertificationsMapped: "number",
    FailedRecordsListed: "listed_at",
    FilesRead: "at",
    LmsChecked: "number",
}
"""The events whose state is ordered by a field of another name."""


def find_revision_field(event: type[Event]) -> str | None:
    """Return the field that is highest in a subject's newest event, or None if the event supersedes no other."""
    if issubclass(event, PersonEvent):
        return "person.revision"
    if "revision" in event.__struct_fields__:
        return "revision"
    return _OTHER_REVISION_FIELDS.get(event)


_ENCODER: Final = msgspec.json.Encoder()


_DECODERS: Final = {name: msgspec.json.Decoder(event) for name, event in TYPES.items()}


def encode(event: Event) -> bytes:
    """Return the event's body as JSON."""
    return _ENCODER.encode(event)


def decode(type_name: str, body: bytes) -> Event:
    """Decode an event.

    Raises KeyError if the type is unknown, or msgspec.ValidationError if the body is invalid.
    """
    return _DECODERS[type_name].decode(body)
