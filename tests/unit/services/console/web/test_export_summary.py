"""The summary at the top of a subject access export."""

from typing import Any

from services.console.web.pages.privacy.export_summary import ExportSummary, summarise_for_person

FIRE = "NHS|CSTF|Fire Safety - 2 Years|"


def summarise(service: str, **sections: list[dict[str, Any]]) -> ExportSummary:
    rows = [{"name": name, "rows": rows} for name, rows in sections.items()]
    return summarise_for_person({"person_id": "7", "services": [{"service": service, "sections": rows}]})


def test_newest_details_are_shown_for_someone_without_a_derived_state() -> None:
    facts = [
        {"entity": "person", "key": "7", "slice": day, "data": {"last_name": name, "date_of_birth": "1980-01-02"}}
        for day, name in (("2024-01-01", "Newname"), ("2020-01-01", "Oldname"))
    ]
    summary = summarise("people", facts=facts)
    assert summary.identity == [("Name", "Newname"), ("Date of birth", "2 January 1980"), ("Person ID", "7")]
    assert (summary.employment, summary.account, summary.training) == ([], [], [])


def test_training_in_both_systems_is_one_row_and_removed_training_says_so() -> None:
    decisions = [
        {"verdict": verdict, "decision": {"source": source, "competence_name": FIRE, "achieved_on": day}}
        for verdict, source, day in (
            ("removed", "esr", "2023-05-01"),
            ("to_esr", "lms", "2025-05-01"),
            ("mirror", "esr", "2025-05-01"),
            ("requirement", "esr", ""),
        )
    ]
    assert summarise("competency", decisions=decisions).training == [
        ("Fire Safety (2 years)", "1 May 2025", "No date", "ESR and learning system"),
        ("Fire Safety (2 years)", "1 May 2023", "No date", "ESR, since removed"),
    ]


def test_records_sent_to_esr_have_their_subject_and_result() -> None:
    item = {"key": "C1", "competence_id": "301", "achieved_on": "2026-03-02", "change": "new", "state": "confirmed"}
    items = [
        item | {"sent_on": "2026-03-03", "sent_at": "2026-03-03T18:00"},
        item | {"sent_on": "2026-03-04", "sent_at": "2026-03-04T18:00", "change": "withdrawal", "state": "open"},
    ]
    assert summarise("confirmations", items=items, completions=[{"key": "C1", "competence_name": FIRE}]).sent == [
        ("Fire Safety (2 years), withdrawal", "2 March 2026", "4 March 2026", "Waiting for ESR to confirm"),
        ("Fire Safety (2 years)", "2 March 2026", "3 March 2026", "Accepted"),
    ]
