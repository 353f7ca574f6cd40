"""A trust's settings for learning in Moodle, and which are refused at start-up."""

from datetime import date
from typing import Any

import pytest
from pydantic import ValidationError

from shared.config.lms import LmsSettings
from shared.config.migrations.format_2 import convert_trust

CONNECTION: dict[str, Any] = {"url": "https://moodle.example", "token_file": "token"}


def moodle(driver: str = "moodle-rest", **values: Any) -> LmsSettings:
    return LmsSettings.model_validate({"driver": driver, **CONNECTION, "moodle": values})


@pytest.mark.parametrize("other", [{}, {"format": 2, "mode": "live"}])
@pytest.mark.parametrize("routes", [{}, {"learning": "moodle-rest"}])
def test_settings_for_ratings_open_with_a_warning_and_write_none(other: dict[str, Any], routes: dict[str, str]) -> None:
    ratings = {"framework": 4, "grade": 2, "evidence_competency": "PRIOR"}
    lms = {"driver": "moodle-rest", **CONNECTION, "routes": routes, "moodle": ratings}
    converted = convert_trust({"vpd": "999", "lms": lms} | other)
    assert LmsSettings.model_validate(converted.section["lms"]).learning_driver == "files"
    assert [setting.key for setting in converted.ignored] == ["lms.moodle.framework"]


def test_completions_are_read_with_any_driver_given_https_and_a_token() -> None:
    report = {"completions": {"report": "12", "since": "2025-04-01"}}
    completions = moodle("files", **report).moodle.completions
    assert (completions.report, completions.since, completions.every_minutes, completions.overlap_days) == (
        12,
        date(2025, 4, 1),
        60,
        7,
    )
    for wrong in ({"url": ""}, {"url": "http://moodle.example"}, {"token_file": None}):
        with pytest.raises(ValidationError, match=r"moodle\.completions"):
            LmsSettings.model_validate({"driver": "files", **CONNECTION, **wrong, "moodle": report})


@pytest.mark.parametrize(
    "wrong",
    [
        {"completions": {"report": 0}},
        {"completions": {"report": 1, "overlap_days": 0}},
        {"completions": {"report": 1, "columns": {"user": -1}}},
        {"completions": {"report": 1, "colour": "red"}},
    ],
)
def test_invalid_values_are_refused(wrong: dict[str, Any]) -> None:
    with pytest.raises(ValidationError):
        moodle(**wrong)


def test_defaults_have_no_report() -> None:
    assert LmsSettings().moodle.completions.report is None
