"""Writes a new folder for one trust: its settings, its subfolders and its secrets."""

import os
import shlex
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from esrbridge.folder import CONFIG
from esrbridge.settings.schema import render_schema
from esrbridge.setup.answers import Answers, get_guide
from esrbridge.setup.templates import render_template
from esrbridge.setup.trust_copy import TrustDraft, check_copy, copy_trust
from shared.common.inboxes import INBOX_FOLDERS
from shared.common.own_folders import make_own_folder
from shared.config.bridge import FORMAT
from shared.config.loading import CANNOT_GO_LIVE, READINESS_SETTINGS
from shared.config.named_files import FileKind
from shared.errors import ConfigurationError
from shared.formats.parsing.yaml_reader import read_yaml

SCHEMA: Final = "bridge.schema.json"
SECRETS: Final = "secrets"
OUTBOXES: Final = ("to-esr", "to-lms")

_LMS_SECRET: Final = f"{SECRETS}/lms"
_ESR_PASSWORD: Final = f"{SECRETS}/esr"


def require_new(folder: Path) -> None:
    """Raise ConfigurationError if the folder already has settings."""
    if os.path.lexists(folder / CONFIG):
        raise ConfigurationError(
            f"{folder / CONFIG} already exists. Edit it, or choose another folder. To add a trust to a host, use --host"
        )
    if (folder / READINESS_SETTINGS).exists():
        raise ConfigurationError(f"{folder}: {CANNOT_GO_LIVE}")


def write_folder(folder: Path, answers: Answers, mappings: Sequence[Mapping[str, str]] = ()) -> None:
    """Create the folder. Raises ConfigurationError before writing anything, or OSError."""
    draft = draft_trust(answers, answers.vpd, mappings)
    trust = copy_trust(draft, folder, (FileKind.PROFILE, FileKind.FRAMEWORK))
    check_copy(trust, folder)
    settings = render_template("bridge.yaml", schema=SCHEMA, trust=trust.text)
    folder.mkdir(parents=True, exist_ok=True)
    # Other accounts may pass through the folder itself, because PostgreSQL runs as one of them under root.
    (folder / answers.vpd).mkdir(0o770, exist_ok=True)
    for name in INBOX_FOLDERS.values():
        make_own_folder(folder / answers.vpd / name)
    for name in OUTBOXES:
        (folder / answers.vpd / name).mkdir(exist_ok=True)
    (folder / SECRETS).mkdir(0o700, exist_ok=True)
    for name, secret in draft.typed.items():
        if secret:
            (folder / name).touch(0o600)
            (folder / name).write_text(f"{secret}\n", "utf-8")
    for name, content in trust.files.items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_bytes(content)
    (folder / SCHEMA).write_text(render_schema(), "utf-8")
    (folder / CONFIG).write_text(settings, "utf-8")  # last, so that a failed attempt can be repeated


def list_next_steps(folder: Path, answers: Answers) -> list[str]:
    """Return what the user does next."""
    steps, address = [], shlex.quote(str(folder))
    # The guides install the plugin before the secret exists. If it was left out, doctor says so.
    if answers.lms != "files" and not (answers.lms_secret or answers.lms_secret_file):
        steps += [
            f"Install the plugin in {answers.lms.title()}: see {get_guide(answers.lms)} in the manual",
            f"Save the {'client secret' if answers.client_id else 'token'} in {folder / _LMS_SECRET}",
        ]
    if answers.esr == "folder":
        inbox = folder / answers.vpd / "from-esr"
        steps += [
            f"Put a full file from ESR into {inbox}",
            f"esrbridge files validate {shlex.quote(str(inbox))} --summary",
        ]
    elif not (answers.esr_password or answers.esr_password_file):
        steps.append(f"Save the server's password in {folder / _ESR_PASSWORD}")
    return [*steps, f"esrbridge doctor {address}", f"esrbridge go-live plan {address}"]


def draft_trust(answers: Answers, trust_folder: str, mappings: Sequence[Mapping[str, str]] = ()) -> TrustDraft:
    """Return the settings for the answers. Their comments say that the trust's files are in ``trust_folder``."""
    text = render_template(
        "trust.yaml",
        answers=answers,
        mappings=mappings,
        trust_folder=trust_folder,
        format=FORMAT,
        lms_secret_file=answers.lms_secret_file.absolute() if answers.lms_secret_file else _LMS_SECRET,
        esr_password_file=answers.esr_password_file.absolute() if answers.esr_password_file else _ESR_PASSWORD,
    )
    typed = {_LMS_SECRET: answers.lms_secret, _ESR_PASSWORD: answers.esr_password}
    return TrustDraft(read_yaml(text).data, text, typed=typed)
