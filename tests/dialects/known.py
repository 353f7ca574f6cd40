"""The two dialects with a profile: the built-in ``esr-cstf`` and the example of docs/reference/profiles.md."""

from tests.dialects.dialect import DELETE, UPSERT, Dialect, Envelope, FileKind, Layout, LoadRules, parse_columns

_WORDS = {
    "change": {"new": "N", "correction": "U"},
    "message_code": {
        "person_unknown": "B201",
        "already_held": "B208",
        "record_unknown": "B213",
        "unlisted_value": "R109",
    },
}


def _build_layout(code, subject, columns, changes=UPSERT):
    return Layout(code, subject, parse_columns(f"record_type! {columns}", _WORDS), changes)


_HEADER = _build_layout("HDR", "header", "file_name! created! vpd! previous_run current_run! interface_version=01")
_TRAILER = _build_layout("TRL", "trailer", "record_count!")
_DELETIONS = (
    _build_layout("PRD", "person", "person_id", DELETE),
    _build_layout("CMD", "training", "competency_element_id", DELETE),
)


def _build_cstf():
    competence = "competence_id competence_name 1 date_from 5 renewal_period_frequency renewal_period_units 4"
    person = """person_id effective_start effective_end employee_number 1 last_name first_name 5 date_of_birth ni_number
        1 hire_date actual_termination_date 12 applicant_number 2 system_person_type 1 office_email 8"""
    assignment = """person_id assignment_id effective_start effective_end 1 assignment_type 1 system_assignment_status
        user_assignment_status 41"""
    training = """person_id competency_element_id competency_type competency_status competence_name date_from date_to 5
        competence_id 13"""
    completion = """lms_reference! vpd_code! person_id! employee_number applicant_number 1 last_name! date_of_birth
        competence_id! competence_name! 1 date_from! date_to 4 change_reason! replaces_reference last_update! 3"""
    summary = "confirmed_file! file_status! records_read! records_success! records_warning! records_failed! 3"
    answer = """record_position! confirmed_record_type! echoed_reference! load_status! message_type message_code
        message_text person_id esr_record_id 1"""
    feed = (
        _build_layout("CDA", "competence", competence),
        _build_layout("PRA", "person", person),
        _build_layout("ASA", "assignment", assignment),
        _build_layout("CMA", "training", training),
    )
    completions = (
        _build_layout("TCA", "completion", completion, ("new", "correction")),
        _build_layout("TCD", "completion", "lms_reference!", ("withdrawal",)),
    )
    answers = (_build_layout("CFH", "summary", summary), _build_layout("CFD", "answer", answer))

    def build_kind(code, role, layouts):
        return FileKind(code, role, f"CS_{{vpd}}_CST_{code}_{{date}}_{{seq}}.DAT", Envelope(_HEADER, _TRAILER), layouts)

    kinds = (
        build_kind("CSF", "full", feed),
        build_kind("CSC", "changes", feed + _DELETIONS),
        build_kind("CMP", "completions", completions),
        build_kind("CMC", "answers", answers),
        build_kind("CTC", "receipts", answers),
    )
    return Dialect("esr-cstf", kinds)


def _build_example():
    person = """person_id effective_start effective_end employee_number applicant_number last_name first_name 1
        date_of_birth office_email system_person_type applicant_status hire_date actual_termination_date"""
    competence = "competence_id competence_name date_from date_to renewal_period_frequency renewal_period_units"
    training = "person_id competency_element_id competence_id competence_name date_from date_to"
    completion = "change! person_id! competence_id! esr_record_id date_from! date_to"
    answer = "record_position person_id competence_id load_status esr_record_id message_text"
    feed = (
        _build_layout("PRA", "person", person),
        _build_layout("CDA", "competence", competence),
        _build_layout("CMA", "training", training),
    )
    completions = (_build_layout("CMP", "completion", completion, ("new", "correction")),)
    answers = (_build_layout("CNF", "answer", answer),)
    outbound = Envelope(_HEADER, _TRAILER, "all_lines")
    inbound = Envelope(_build_layout("HDR", "header", "file_name! created! vpd! supplier=LMS1"), _TRAILER, "all_lines")
    kinds = (
        FileKind("GOF", "full", "GO_{vpd}_CSF_GOF_{date}_{seq}.DAT", outbound, feed),
        FileKind("GOC", "changes", "GO_{vpd}_CSF_GOC_{date}_{seq}.DAT", outbound, feed + _DELETIONS),
        FileKind("CMP", "completions", "GI_{vpd}_CSF_CMP_{date}_{seq}.DAT", inbound, completions),
        FileKind("CNF", "answers", "GI_{vpd}_CSF_CNF_{confirmed_date}_{confirmed_seq}.DAT", inbound, answers),
    )
    return Dialect("example-esr", kinds, loading=LoadRules(correction="update", repeat="fails"))


CSTF = _build_cstf()
EXAMPLE = _build_example()
