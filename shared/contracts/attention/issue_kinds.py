"""Lists the kinds of issue: those of ``topics`` in the order in which they are shown, and then the features' own."""

from enum import StrEnum

from pydantic import GetJsonSchemaHandler
from pydantic.json_schema import JsonSchemaValue
from pydantic_core import CoreSchema

from shared.common.feature_lists import import_feature_contracts
from shared.contracts.attention.declaration import Category, Declaration, Owner
from shared.contracts.attention.topics import (
    completions,
    failed_records,
    files,
    installation,
    lms,
    outcomes,
    people,
    reconciliation,
    training,
)


def _create_kind(cls: "type[IssueKind]", declaration: Declaration) -> "IssueKind":
    kind = str.__new__(cls, declaration.name)
    kind._name_ = declaration.name.upper().replace("-", "_")
    kind._value_ = declaration.name
    kind.declaration = declaration
    return kind


class IssueKind(StrEnum):
    """A kind of issue that needs attention."""

    # Iterating over the class leaves out the kinds that features declare for themselves. Use ``list_kinds``.

    declaration: Declaration

    def __new__(cls, declaration: Declaration | str) -> "IssueKind":
        """Create a member from its declaration. Only a lookup passes a string, and that does not call this."""
        if isinstance(declaration, str):
            raise TypeError(f"the kind {declaration} has no declaration")
        return _create_kind(cls, declaration)

    @classmethod
    def _missing_(cls, value: object) -> "IssueKind | None":
        for kind in list_kinds():
            if kind == value:
                return kind
        return None

    @classmethod
    def __get_pydantic_json_schema__(cls, schema: CoreSchema, handler: GetJsonSchemaHandler) -> JsonSchemaValue:
        """Return the JSON schema, with the features' kinds."""
        reference = handler(schema)
        handler.resolve_ref_schema(reference)["enum"] = [kind.value for kind in list_kinds()]
        return reference

    @property
    def meaning(self) -> str:
        """The problem, as a sentence without its capital and full stop."""
        return self.declaration.meaning

    @property
    def advice(self) -> str:
        """The remedy, in a sentence or two."""
        return self.declaration.advice

    @property
    def page(self) -> str:
        """The trust's page in the console that deals with it, or an empty string."""
        return self.declaration.page

    def get_advice(self, code: str) -> str:
        """Return the remedy when it has this code."""
        return self.declaration.advice_by_code.get(code, self.advice)

    def get_category(self, code: str) -> Category:
        """Return whether it is an incident, a task or a note when it has this code."""
        return self.declaration.category_by_code.get(code, self.declaration.category)

    def get_owner(self, code: str) -> Owner:
        """Return who deals with it when it has this code."""
        if self.get_category(code) is Category.INCIDENT:
            return Owner.HOSTING
        return self.declaration.owner_by_code.get(code, self.declaration.owner)

    # Lists show incidents and urgent kinds first, and otherwise follow this order.
    TRUST_REMOVED = installation.TRUST_REMOVED
    WORK_STOPPED = installation.WORK_STOPPED
    TRUST_PAUSED = installation.TRUST_PAUSED
    FILE_LATE = files.FILE_LATE
    FEED_SILENT = files.FEED_SILENT
    FILE_HELD = files.FILE_HELD
    FILE_QUARANTINED = files.FILE_QUARANTINED
    FILE_STUCK = files.FILE_STUCK
    FILE_LOST = files.FILE_LOST
    RECORDS_FAILING = failed_records.RECORDS_FAILING
    STEP_LATE = installation.STEP_LATE
    LMS_WAITS = lms.LMS_WAITS
    OUTCOME_FAILING = outcomes.OUTCOME_FAILING
    SUSPENSIONS = lms.SUSPENSIONS
    MATCHES = lms.MATCHES
    LINKS_REFUSED = lms.LINKS_REFUSED
    ACCOUNTS_MISSING = lms.ACCOUNTS_MISSING
    CHANGES_OVERDUE = lms.CHANGES_OVERDUE
    ACCOUNTS_REFUSED = lms.ACCOUNTS_REFUSED
    LEARNING_REFUSED = lms.LEARNING_REFUSED
    COMPLETIONS = completions.COMPLETIONS
    ESR_WORKLIST = completions.ESR_WORKLIST
    ANSWERS_OVERDUE = completions.ANSWERS_OVERDUE
    ANSWERS_ODD = completions.ANSWERS_ODD
    DEAD_LETTERS = failed_records.DEAD_LETTERS
    REPLAYS = failed_records.REPLAYS
    DUPLICATES = people.DUPLICATES
    PLACEMENTS = people.PLACEMENTS
    LIST_CONFLICTS = people.LIST_CONFLICTS
    POSTS_STALE = files.POSTS_STALE
    POSTS_UNMATCHED = people.POSTS_UNMATCHED
    RESTRICTION = people.RESTRICTION
    RESTRICTION_UNMATCHED = people.RESTRICTION_UNMATCHED
    SETTINGS = installation.SETTINGS
    PROFILE_INCOMPLETE = files.PROFILE_INCOMPLETE
    RECORD_TYPE_UNKNOWN = files.RECORD_TYPE_UNKNOWN
    NOTIFICATIONS_FAILING = installation.NOTIFICATIONS_FAILING
    FULL_FILE_NEEDED = files.FULL_FILE_NEEDED
    JOBS_REFUSED = lms.JOBS_REFUSED
    NOTHING_MAPPED = training.NOTHING_MAPPED
    MONTH_NOT_CLOSED = training.MONTH_NOT_CLOSED
    MONTH_IN_DOUBT = training.MONTH_IN_DOUBT
    RECALL_WAITING = training.RECALL_WAITING
    UNEXPLAINED_IN_ESR = training.UNEXPLAINED_IN_ESR
    RECALL_ORIGINS = training.RECALL_ORIGINS
    MAPPING_DRAFT = training.MAPPING_DRAFT
    SUBJECTS_DIFFER = training.SUBJECTS_DIFFER
    NAME_UNKNOWN = training.NAME_UNKNOWN
    CATALOGUE_CHANGED = training.CATALOGUE_CHANGED
    MAPPING_REPLACED = training.MAPPING_REPLACED
    MAPPINGS_INVALID = training.MAPPINGS_INVALID
    REQUIREMENTS_DRAFT = training.REQUIREMENTS_DRAFT
    REQUIREMENTS_JUMP = training.REQUIREMENTS_JUMP
    RULE_UNMATCHED = training.RULE_UNMATCHED
    RULE_NAME_REUSED = training.RULE_NAME_REUSED
    REQUIREMENTS_EMPTY = training.REQUIREMENTS_EMPTY
    REQUIREMENT_UNUSABLE = training.REQUIREMENT_UNUSABLE
    MISSING_IN_ESR = training.MISSING_IN_ESR
    ASSIGNMENTS_UNREAD = training.ASSIGNMENTS_UNREAD
    MISSING_IN_LMS = training.MISSING_IN_LMS
    COMPLETIONS_PARKED = training.COMPLETIONS_PARKED
    REPAIRS = reconciliation.REPAIRS
    LMS_DIFFERS = reconciliation.LMS_DIFFERS
    DIFFERENCES = reconciliation.DIFFERENCES
    LMS_UNCHECKED = reconciliation.LMS_UNCHECKED
    LMS_COMPLETIONS = training.LMS_COMPLETIONS
    ESR_COMPLETIONS = training.ESR_COMPLETIONS
    ACCOUNT_UPDATES = lms.ACCOUNT_UPDATES
    JOB_UPDATES = lms.JOB_UPDATES
    ASSIGNMENT_REMOVALS = training.ASSIGNMENT_REMOVALS
    ESR_WITHDRAWALS = training.ESR_WITHDRAWALS
    LMS_WITHDRAWALS = training.LMS_WITHDRAWALS
    VALUES_NOT_CLEARED = lms.VALUES_NOT_CLEARED
    UPCOMING_SUSPENSIONS = lms.UPCOMING_SUSPENSIONS
    ANNOUNCED_LEAVERS = lms.ANNOUNCED_LEAVERS
    REJECTION_UNCORRECTED = lms.REJECTION_UNCORRECTED
    ERASURE_UNFINISHED = people.ERASURE_UNFINISHED
    ERASURES_HELD = people.ERASURES_HELD
    ERASURE_RECORD = people.ERASURE_RECORD
    RETENTION_UNSET = people.RETENTION_UNSET
    LMS_UNHEALTHY = lms.LMS_UNHEALTHY
    CERTIFICATION_MISSING = lms.CERTIFICATION_MISSING
    CANNOT_SIGN_IN = lms.CANNOT_SIGN_IN
    RENEWAL_UNCOUNTED = outcomes.RENEWAL_UNCOUNTED
    OUTCOME_MISSED = outcomes.OUTCOME_MISSED


def declare_kind(declaration: Declaration) -> IssueKind:
    """Return a kind of a feature's own. It must be assigned to a name in the feature's ``contract`` module."""
    return _create_kind(IssueKind, declaration)


def list_kinds() -> list[IssueKind]:
    """Return every kind of issue. Raises ValueError if two have the same name."""
    kinds = {kind.value: kind for kind in IssueKind}
    for contract in import_feature_contracts():
        for value in vars(contract).values():
            if isinstance(value, IssueKind) and kinds.setdefault(value, value) is not value:
                raise ValueError(f"{contract.__name__} declares the kind {value}, which exists. Choose another name")
    return list(kinds.values())
