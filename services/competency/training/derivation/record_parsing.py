"""Converts records into this service's facts and deletions."""

from datetime import date

from services.competency.training.renewal.periods import format_optional_day
from services.competency.training.translation.domain import Completion, Definition, Element, ReportRow
from services.competency.training.translation.misread_elements import IS_REMOVED, MISREAD_ENTITY
from services.competency.training.translation.renamed_elements import DELETION_ENTITY
from shared import records
from shared.codes import LmsCode, MessageCode
from shared.errors import RecordError
from shared.esr.faults import RecordCode
from shared.esr.translation.vocabulary import ELEMENT, ID_WITHOUT_NAME, MISREAD_DAY, MISREAD_OWNER
from shared.facts import Deletion, Fact
from shared.lms.files.plausible import find_impossible_date
from shared.messaging.message import Message
from shared.records import Batch, Record


def parse_deletion(record: Record) -> Deletion:
    """Return the deletion for a record. Raises RecordError if it has no ID."""
    name = {"competence": "competence_id", "competency_element": "competency_element_id"}.get(record.entity, "")
    key = record.fields.get(name, "")
    if not key:
        raise RecordError(RecordCode.R101, f"a {record.entity} deletion must include an ID")
    return Deletion(record.message.vpd, record.entity, key, record.version)


def parse_fact(record: Record, today: date | None = None) -> Fact:
    """Convert a record into a fact, rejecting now anything that could not be derived later."""
    vpd, data = record.message.vpd, dict(record.fields)
    if record.entity == "competence":
        definition = records.read(record, Definition)
        return Fact(vpd, record.entity, definition.competence_id, "", "", record.version, data)
    if record.entity == "competency_element":
        element = records.read(record, Element)
        if not (element.competence_id or element.competency_name):
            raise RecordError(RecordCode.R101, "competence_id or competency_name is mandatory")
        data.setdefault("competency_name", "")  # a record without it equals one in which it is empty
        if element.achieved and not (element.person_id and element.date_from):
            raise RecordError(RecordCode.R101, "an achievement must include person_id and date_from")
        return Fact(vpd, record.entity, element.competency_element_id, "", element.person_id, record.version, data)
    if record.entity == "completion":
        completion = records.read(record, Completion)
        person_id = _parse_person_id(vpd, completion.user_idnumber)
        _check_dates(completion, today)
        return Fact(vpd, record.entity, completion.key, "", person_id, record.version, data)
    if record.entity == "certification":
        row = records.read(record, ReportRow)
        person_id = _parse_person_id(vpd, row.user_idnumber)
        # An edit to an impossible date is stored, or the completion would seem to have been removed.
        if row.completion is not None and row.status != "removed" and row.replaces is None:
            _check_dates(row.completion, today)
        key = f"{row.user_idnumber}|{row.certification_idnumber}"

        return Fact(vpd, record.entity, key, _name_slice(row), person_id, record.version, data)
    raise RecordError(MessageCode.R903, f"the competency service does not handle {record.entity} records")


def list_unreadable_periods(batch: Batch) -> list[tuple[Message, RecordError]]:
    """Return an error for each definition whose period cannot be read, so that it needs attention.

    The definition is still stored, because achievements that have their own expiry do not need its period.
    """
    error = RecordError(RecordCode.R104, "renewal_period_units must be Year, Month, Week or Day, with a whole number")
    return [
        (record.message, error)
        for record, fact in batch.facts
        if fact.entity == "competence" and not records.read(record, Definition).calculate_expiry(date.min).known
    ]


def add_named_deletions(batch: Batch) -> None:
    """Add a fact for each deletion whose achievement may be stored under another name of its competence."""
    for record, deletion in batch.deletions:
        if record.fields.keys() >= {ID_WITHOUT_NAME, "person_id", "competency_name"}:
            owner = record.fields["person_id"]
            fact = Fact(deletion.vpd, DELETION_ENTITY, deletion.key, "", owner, record.version, dict(record.fields))
            batch.facts.append((record, fact))


def add_misread_elements(batch: Batch) -> None:
    """Move what a correction says about an achievement's earlier reading into a fact of the person who had it."""
    marks = []
    items: list[tuple[Record, Fact | Deletion]] = [*batch.facts, *batch.deletions]
    for record, item in items:
        if record.fields.keys() >= {MISREAD_OWNER, MISREAD_DAY}:
            owner = record.fields[MISREAD_OWNER]
            is_kept = isinstance(item, Fact) and item.owner == owner
            data = {MISREAD_DAY: record.fields[MISREAD_DAY], IS_REMOVED: "" if is_kept else "yes"}
            marks.append((record, Fact(item.vpd, MISREAD_ENTITY, item.key, "", owner, record.version, data)))
            if isinstance(item, Fact):
                del item.data[MISREAD_OWNER], item.data[MISREAD_DAY]
    batch.facts = [*marks, *batch.facts]  # a line gets the outcome of its last fact


def drop_repeated_definitions(batch: Batch) -> None:
    """Keep only the last of equal definitions that come with achievements. The others would each count as news."""
    last_versions: dict[bytes, tuple[int, int]] = {}
    attached: dict[int, bytes] = {}
    for index, (record, fact) in enumerate(batch.facts):
        if fact.entity == "competence" and record.message.type == ELEMENT:
            content = attached[index] = fact.vpd.encode() + records.encode(record.fields)
            last_versions[content] = max(last_versions.get(content, (0, 0)), fact.version.order)
    if attached:
        batch.facts = [
            (record, fact)
            for index, (record, fact) in enumerate(batch.facts)
            if index not in attached or fact.version.order == last_versions[attached[index]]
        ]


def _check_dates(completion: Completion, today: date | None) -> None:
    """Raise RecordError for impossible dates from any source. A completion with such dates can be withdrawn."""
    if not completion.has_day:
        raise RecordError(LmsCode.L103, "completed_at is outside the supported date range")
    if not completion.withdrawn and (impossible := find_impossible_date(completion.day, completion.expires_on, today)):
        field, reason = impossible
        raise RecordError(LmsCode.L110, f"{field}: {LmsCode.L110.meaning}: it {reason}")


def _parse_person_id(vpd: str, user_idnumber: str) -> str:
    """Return the person ID in an account's idnumber. Raises RecordError unless it is one of this trust's."""
    trust, _, person_id = user_idnumber.partition("-")
    if trust != vpd or not person_id:
        raise RecordError(LmsCode.L102, "user_idnumber must be '<trust>-<person ID>' for this trust")
    return person_id


def _name_slice(row: ReportRow) -> str:
    """Return what tells a report row from the others of its person and certification."""
    name = format_optional_day(row.completed_at)
    # A history row can repeat the current completion while its renewal window is open, and must not overwrite it.
    if row.status in ("history", "removed"):
        name = f"{row.status} {name}"
    if row.relisted and row.status != "removed":  # must not hide when the completion was last reported before
        name = f"relisted {name}"
    return name
