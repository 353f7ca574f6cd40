"""Chooses the lines of ESR's answer to a completion file."""

from tests.dialects.esr.files import Line
from tests.dialects.esr.loading import MESSAGES


def summarise(file, outcomes):
    failed = sum(not outcome.is_loaded for outcome in outcomes)
    return {
        "confirmed_file": file.name,
        "confirmed_number": file.number,
        "confirmed_seq": file.number,
        "confirmed_date": file.parts.get("date"),
        "file_status": {0: "SUCCESS", len(outcomes): "FAIL"}.get(failed, "PARTIAL"),
        "records_read": len(outcomes),
        "records_success": len(outcomes) - failed,
        "records_warning": sum(outcome.is_loaded and bool(outcome.reason) for outcome in outcomes),
        "records_failed": failed,
    }


def list_lines(dialect, file, outcomes):
    rules = dialect.answers
    summary = summarise(file, outcomes)
    answers = []
    for position, outcome in enumerate(outcomes, 1):
        if rules.detail != "every_record" and not outcome.reason:
            continue
        place = {"record_position": position, "record_line": position + bool(file.header)}
        answer = summary | place | _describe(outcome)
        answers.append(answer)
        if rules.several_lines:
            answers.append(answer | {"message_type": "INFO", "message_code": None, "message_text": "Level defaulted"})
    if not rules.in_order:
        answers.sort(key=lambda answer: answer["load_status"])  # so that the order gives nothing away
    rows = {"summary": [summary], "answer": answers}
    return [Line(layout, row) for layout in dialect.find_kind("answers").layouts for row in rows[layout.subject]]


def _describe(outcome):
    sent = outcome.line.facts
    answer = sent | {
        "echoed_reference": sent.get("lms_reference"),
        "confirmed_record_type": outcome.line.layout.code,
        "load_status": "SUCCESS" if outcome.is_loaded else "FAIL",
        "esr_record_id": outcome.training.record_id if outcome.training else None,
    }
    if outcome.reason:
        answer["message_type"] = "WARNING" if outcome.is_loaded else "ERROR"
        answer["message_code"] = outcome.reason
        answer["message_text"] = MESSAGES[outcome.reason].format(person_id=sent.get("person_id", "record"))
    return answer
