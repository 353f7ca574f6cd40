"""Validates settings before they are used."""

from dataclasses import replace
from pathlib import Path

from services.console.notifications.checks import check_channels, check_mail_server
from services.console.web.access.guard import find_access_faults
from shared.config.loading import LoadedSettings, read_settings
from shared.config.trust_section import TrustSection
from shared.config.validation_errors import SettingsError
from shared.settings.parts import split_config
from shared.settings.secrets import check_secrets

_SEE_MANUAL = "See docs/reference/notices.md."


def validate_settings(path: Path, *, secrets: bool) -> tuple[list[str], list[SettingsError]]:
    """Return the configured trusts and all validation errors, ordered by file and line."""
    reading = read_settings(path)
    errors = list(_check_console_secrets(reading)) if secrets else []
    if secrets:
        reading = replace(reading, sections=check_secrets(reading.sections, path.parent))
    errors += _check_console_notifications(reading, secrets=secrets)
    errors += [fault for section in reading.sections for fault in _check_notify(section, reading, secrets=secrets)]
    parts = split_config(reading)
    errors += [*parts.faults, *(fault for part in parts.parts for fault in part.faults)]
    vpds = sorted({section.vpd for section in reading.sections if section.vpd})
    return vpds, sorted(dict.fromkeys(errors), key=lambda fault: (fault.file, fault.line, fault.place))


def _check_console_secrets(reading: LoadedSettings) -> list[SettingsError]:
    if reading.console is None:
        return []
    faults = find_access_faults(reading.console.resolve_paths(reading.path.parent))
    remedy = "Save the secret in that file, or remove the setting."
    return [SettingsError(str(reading.path), 0, "console", fault.text, remedy) for fault in faults]


def _check_notify(section: TrustSection, reading: LoadedSettings, *, secrets: bool) -> list[SettingsError]:
    channels = section.trust.beside(reading.path.parent).notify if section.trust else ()
    checked = section
    for key, message in check_channels(channels, reading.console, secrets=secrets):
        # skip secrets already reported as unreadable
        if not any(fault.place.endswith(key) for fault in section.faults):
            checked = checked.with_error(message, _SEE_MANUAL, key)
    return list(checked.faults[len(section.faults) :])


def _check_console_notifications(reading: LoadedSettings, *, secrets: bool) -> list[SettingsError]:
    if reading.console is None:
        return []
    console = reading.console.resolve_paths(reading.path.parent)
    errors = list(check_channels(console.notify, console, secrets=secrets))
    if console.mail:
        errors += check_mail_server(console.mail, secrets=secrets)
    return [SettingsError(str(reading.path), 0, f"console.{key}", message, _SEE_MANUAL) for key, message in errors]
