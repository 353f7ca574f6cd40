"""What ``esrbridge init`` needs to know, and the questions that ask for whatever its options left out."""

import re
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

import typer
from pydantic import ValidationError

from shared.common.config_types.connections import check_host_keys
from shared.config.retention import RetentionSettings
from shared.errors import ConfigurationError
from shared.lms.settings import SiteSettings

DEFAULT_ARCHIVE_DAYS: Final = 400

RETENTION_QUESTIONS: Final = {
    "leavers_days": "Days until a leaver is erased",
    "withdrawn_applicants_days": "Days until a withdrawn applicant is erased",
    "dead_letters_days": "Days until a resolved failed record is deleted",
    "audit_days": "Days until an audit entry is deleted",
}

_PREPARATIONS: Final = {
    "totara": "First install the plugin in Totara, and then create the API client that gives the ID and the secret.",
    "moodle": "First install the plugin in Moodle, and run its set-up, which shows the token.",
}

Parser = Callable[[str], Any]
"""Converts an answer. Raises ValueError with what to enter instead."""


@dataclass(slots=True)
class Answers:
    """The options of ``init``. An empty or None value has not been given."""

    vpd: str = ""
    name: str = ""
    lms: str = ""
    lms_url: str = ""
    client_id: str = ""
    lms_secret_file: Path | None = None
    esr: str = ""
    esr_host: str = ""
    esr_port: int | None = None
    esr_user: str = ""
    esr_host_key: str = ""
    esr_password_file: Path | None = None
    retention: dict[str, int | None] = field(default_factory=lambda: dict.fromkeys(RETENTION_QUESTIONS))
    archive_days: int | None = None
    requirements: str = ""
    profile: Path | None = None
    framework: Path | None = None
    lms_secret: str = field(default="", repr=False)
    """A secret typed at the prompt, like ``esr_password``. Neither is an option, which other users could see."""
    esr_password: str = field(default="", repr=False)


class Interviewer:
    """Checks the given answers and asks for the others. Without a terminal it uses the defaults."""

    def __init__(self, *, can_ask: bool, require_new_trust: Callable[[str], None] | None = None) -> None:
        """``require_new_trust`` is for a host's folder, which has other trusts."""
        self._can_ask = can_ask
        self._require_new_trust = require_new_trust
        self._problems: list[str] = []

    def complete(self, answers: Answers) -> None:
        """Fill in the answers. Raises ConfigurationError, naming every option that is wrong or missing."""
        answers.vpd = self._ask("vpd", answers.vpd, "The trust's VPD (three digits)", _parse_vpd)
        if self._require_new_trust and answers.vpd:
            self._require_new_trust(answers.vpd)
        answers.name = self._ask("name", answers.name, "The trust's name", str, "")
        answers.lms = self._ask(
            "lms", answers.lms, "The LMS (totara, moodle or files)", _choose("totara", "moodle", "files")
        )
        if answers.lms in ("totara", "moodle"):
            if self._can_ask and not answers.lms_secret_file:
                typer.echo(f"  {_PREPARATIONS[answers.lms]} See {get_guide(answers.lms)} in the manual.")
            self._complete_lms(answers)
        question = "How ESR's files arrive (folder, sftp or ftps)"
        answers.esr = self._ask("esr", answers.esr, question, _choose("folder", "sftp", "ftps"), "folder")
        if answers.esr in ("sftp", "ftps"):
            self._complete_esr(answers)
        self._complete_periods(answers)
        self._complete_requirements(answers)
        self._raise_problems(answers)

    def complete_profile(self, answers: Answers) -> None:
        """Ask for the profile, which a host is given with the trust. A pilot starts without one, and writes it."""
        question = "The file with the trust's ESR profile (empty: the built-in layout)"
        answers.profile = answers.profile or self.ask(question, _parse_file, "")

    def check_connection(self, answers: Answers) -> None:
        """Check only the answers about an LMS with a plugin. Raises ConfigurationError."""
        answers.lms = self._ask("lms", answers.lms, "The LMS (totara or moodle)", _choose("totara", "moodle"))
        self._complete_lms(answers)
        if not answers.lms_secret_file:
            self._problems.append("--lms-secret-file is missing")
        self._raise_problems(answers)

    def _raise_problems(self, answers: Answers) -> None:
        self._problems += _find_unused_options(answers)
        if self._problems:
            raise ConfigurationError(f"{'; '.join(self._problems)}. Nothing was written")

    def _complete_lms(self, answers: Answers) -> None:
        answers.lms_url = self._ask("lms_url", answers.lms_url, "The site's address", _parse_url)
        if answers.lms == "totara":
            answers.client_id = self._ask("client_id", answers.client_id, "The API client's ID", require_text)
        if not (answers.lms_secret_file or answers.lms_secret):
            answers.lms_secret = self.ask_secret("The API client's secret" if answers.lms == "totara" else "The token")

    def _complete_periods(self, answers: Answers) -> None:
        """A host's trust gets no period that was not asked for, because that would override the one for all trusts."""
        is_host = self._require_new_trust is not None
        shared = "as for all trusts, or else " if is_host else ""
        for key, question in RETENTION_QUESTIONS.items():
            if_empty = "decide when going live" if key == "leavers_days" else "never"
            text = f"{question} (empty: {shared}{if_empty})"
            answers.retention[key] = self._ask(key, answers.retention[key], text, _parse_period(key), "")
        question, default = "Days until raw files are deleted", str(DEFAULT_ARCHIVE_DAYS)
        if is_host:
            question, default = f"{question} (empty: {shared}{default})", ""
        answers.archive_days = self._ask("archive_days", answers.archive_days, question, _parse_days, default)

    def _complete_requirements(self, answers: Answers) -> None:
        if answers.lms == "files" and answers.requirements == "lms":
            raise ConfigurationError(
                "--requirements: only the LMS's plugin can read its assignments. "
                "With files, enter one of esr, rules, later"
            )
        sources = ("esr", "rules") if answers.lms == "files" else ("lms", "esr", "rules")
        question = f"What says who needs which training ({', '.join(sources)}, or later to decide later)"
        answers.requirements = self._ask(
            "requirements", answers.requirements, question, _choose(*sources, "later"), "later"
        )

    def _complete_esr(self, answers: Answers) -> None:
        answers.esr_host = self._ask("esr_host", answers.esr_host, "The server's host name", require_text)
        answers.esr_port = self._ask("esr_port", answers.esr_port, "Its port (empty: the usual one)", parse_port, "")
        answers.esr_user = self._ask("esr_user", answers.esr_user, "The user name", require_text)
        if answers.esr == "sftp":
            question = "The server's public key (ssh-ed25519 AAAA...)"
            answers.esr_host_key = self._ask("esr_host_key", answers.esr_host_key, question, _parse_host_key)
        if answers.esr_password_file is None:
            answers.esr_password = self.ask_secret("The password")

    def _ask(self, key: str, given: str | int | None, question: str, parse: Parser, default: str | None = None) -> Any:  # noqa: ANN401 - what ``parse`` returns
        option, is_given = f"--{key.replace('_', '-')}", given not in ("", None)
        if self._can_ask and not is_given:
            return self.ask(question, parse, default)
        if not is_given and default is None:
            self._problems.append(f"{option} is missing")
            return ""
        try:
            return parse(str(given if is_given else default).strip())
        except ValueError as error:
            self._problems.append(f"{option}: {error}")
            return ""

    def ask(self, question: str, parse: Parser, default: str | None = None) -> Any:  # noqa: ANN401 - what ``parse`` returns
        """Ask until the answer is valid. Without a terminal, take the default."""
        while self._can_ask:
            try:
                return parse(typer.prompt(question, default=default, show_default=bool(default)).strip())
            except ValueError as error:
                typer.echo(f"  {error}")
        return parse(default or "")

    def ask_secret(self, name: str) -> str:
        """Ask without showing the answer, which may be empty."""
        if not self._can_ask:
            return ""
        secret: str = typer.prompt(f"{name} (hidden; empty: add it later)", "", hide_input=True, show_default=False)
        return secret.strip()


def get_guide(lms: str) -> str:
    """Return the manual's page on connecting an LMS that has a plugin."""
    return f"docs/connecting/{lms}.md"


def _find_unused_options(answers: Answers) -> list[str]:
    needs = {
        ("--lms totara", answers.lms in ("totara", "")): ("client_id",),
        ("--lms totara or moodle", answers.lms != "files"): ("lms_url", "lms_secret_file"),
        ("--esr sftp or ftps", answers.esr != "folder"): ("esr_host", "esr_port", "esr_user", "esr_password_file"),
        ("--esr sftp", answers.esr in ("sftp", "")): ("esr_host_key",),
    }
    return [
        f"--{key.replace('_', '-')} needs {choice}"
        for (choice, is_chosen), keys in needs.items()
        for key in keys
        if getattr(answers, key) and not is_chosen
    ]


def _parse_vpd(text: str) -> str:
    if not re.fullmatch(r"[0-9]{3}", text):
        raise ValueError("enter the three digits that are in the names of ESR's files, such as 999")
    return text


def _parse_file(text: str) -> Path | None:
    if text and not Path(text).is_file():
        raise ValueError(
            f"this command sees no such file. Check the path. In a container, copy the file to {Path.cwd()} and "
            "enter its name, or start again with --profile"
        )
    return Path(text) if text else None


def parse_port(text: str) -> int | None:
    """Return a port's number, or None for an empty answer."""
    if text and not (text.isdecimal() and 0 < int(text) <= 65535):
        raise ValueError("enter a number from 1 to 65535")
    return int(text) if text else None


def _choose(*choices: str) -> Parser:
    def parse(text: str) -> str:
        if text.lower() not in choices:
            raise ValueError(f"enter one of {', '.join(choices)}")
        return text.lower()

    return parse


def require_text(text: str) -> str:
    """Return an answer that is not empty."""
    if not text:
        raise ValueError("enter a value")
    return text


def _parse_url(text: str) -> str:
    if not re.match(r"https?://[^\s/@]+(/\S*)?$", text) or not SiteSettings(url=text).has_private_url:
        raise ValueError("enter an address that starts with https://, such as https://learn.trust.example")
    if re.search(r"\.php|[?#]", text):
        raise ValueError("enter the site's own address, not that of one of its pages")
    return text.rstrip("/")


def _parse_host_key(text: str) -> str:
    return "\n".join(check_host_keys(text))


def _parse_days(text: str) -> int | None:
    if not text:
        return None
    if not text.isdecimal() or int(text) < 1:
        raise ValueError("enter a number of days, at least 1")
    return int(text)


def _parse_period(key: str) -> Parser:
    def parse(text: str) -> int | None:
        try:
            days: int | None = getattr(RetentionSettings.model_validate({key: text or None}), key)
        except ValidationError:
            limits = RetentionSettings.model_json_schema()["properties"][key]["anyOf"][0]
            raise ValueError(f"enter a number of days from {limits['minimum']} to {limits['maximum']}") from None
        return days

    return parse
