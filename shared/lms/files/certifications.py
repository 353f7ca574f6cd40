"""Parses the rows of a certification report into certification statuses."""

from collections.abc import Mapping

from shared.codes import LmsCode
from shared.lms.files.field_error import FieldError
from shared.lms.files.subjects import GONE, HISTORY, REMOVED, STATUSES
from shared.lms.files.values import RowParser


class StatusRowParser(RowParser):
    """Parses rows of the bridge's own status files, which already use its status names."""

    def parse(self, values: Mapping[str, str]) -> tuple[dict[str, str], list[FieldError]]:
        """Return a row's fields and validation errors."""
        fields, errors = self._normalise(values)
        if fields.get("status") not in (*STATUSES, HISTORY, GONE, REMOVED):
            errors.append(self._field_error(LmsCode.L107, "status"))
        needs_date = fields.get("status") == REMOVED
        mandatory = (*self._profile.subject.mandatory, *(("completed_at",) if needs_date else ()))
        return fields, errors + [self._field_error(LmsCode.L101, name) for name in mandatory if name not in fields]


class CertificationRowParser(RowParser):
    """Parses the rows of a certification report.

    Totara keeps dates only for people who are certified, before or during the renewal window. Its status column shows
    whether recertification has begun; another column shows whether it is due.
    """

    def parse(self, values: Mapping[str, str]) -> tuple[dict[str, str], list[FieldError]]:
        """Return a row's fields and validation errors. Blank values count as missing.

        ``status`` is missing if the report omits it and there is no completion to infer it from.
        """
        fields, errors = self._normalise(values)
        self._normalise_status(fields, errors)
        needs_date = fields.get("status") in ("certified", "window-open", HISTORY)
        mandatory = (*self._profile.subject.mandatory, *(("completed_at",) if needs_date else ()))
        errors += [self._field_error(LmsCode.L101, name) for name in mandatory if name not in fields]
        return fields, errors

    def _normalise_status(self, fields: dict[str, str], errors: list[FieldError]) -> None:
        """Map the status to the bridge's names. The renewal column takes precedence."""
        renewal = self._profile.statuses.get(fields.pop("renewal", "").casefold())
        raw_status = fields.get("status", "")
        if "status" in self._fixed:
            return
        status = self._profile.statuses.get(raw_status.casefold(), "")
        if raw_status and not status:
            errors.append(self._field_error(LmsCode.L107, "status"))
            return
        if renewal in ("window-open", "expired"):
            status = renewal
        elif "completed_at" in fields and status in ("", "assigned"):
            status = "window-open" if status else "certified"  # completed before and assigned again means recertifying
        if status:
            fields["status"] = status
