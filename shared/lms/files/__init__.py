"""The completion file format: profiles of LMS exports, reading and validation.

Start with ``load_lms_profile``. ``check_lms_file`` checks that a file is readable, and ``read_completions`` reads it.
"""

from shared.formats.parsing.rows import UnreadableFileError
from shared.lms.files.field_error import FieldError
from shared.lms.files.non_staff import NonStaffRowParser
from shared.lms.files.profile import (
    NATIVE_PROFILE_NAME,
    NON_STAFF,
    LmsProfile,
    is_lms_profile,
    list_lms_profiles,
    load_lms_profile,
    native_profile,
    non_staff_profile,
    status_profile,
)
from shared.lms.files.reading import Completion, RowParser, read_completions
from shared.lms.files.subjects import FIELDS, GONE, HISTORY, MANDATORY, REMOVED, STATUSES, SUBJECTS, WITHDRAWN
from shared.lms.files.validate import LmsStructure, LmsValidation, check_lms_file, validate_lms_file

__all__ = [
    "FIELDS",
    "GONE",
    "HISTORY",
    "MANDATORY",
    "NATIVE_PROFILE_NAME",
    "NON_STAFF",
    "REMOVED",
    "STATUSES",
    "SUBJECTS",
    "WITHDRAWN",
    "Completion",
    "FieldError",
    "LmsProfile",
    "LmsStructure",
    "LmsValidation",
    "NonStaffRowParser",
    "RowParser",
    "UnreadableFileError",
    "check_lms_file",
    "is_lms_profile",
    "list_lms_profiles",
    "load_lms_profile",
    "native_profile",
    "non_staff_profile",
    "read_completions",
    "status_profile",
    "validate_lms_file",
]
