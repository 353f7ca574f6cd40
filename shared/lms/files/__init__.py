"""The completion file format: profiles of LMS exports, reading and validation.

Start with ``load_lms_profile``. ``check_lms_file`` checks that a file is readable, and ``read_completions`` reads it.
"""

from shared.lms.files.non_staff import NonStaffReading
from shared.lms.files.profile import (
    NON_STAFF,
    OWN,
    LmsProfile,
    is_lms_profile,
    lms_profiles,
    load_lms_profile,
    non_staff_profile,
    own_profile,
    standings_profile,
)
from shared.lms.files.reading import Completion, Reading, read_completions
from shared.lms.files.subjects import FIELDS, GONE, HISTORY, MANDATORY, STATUSES, SUBJECTS, WITHDRAWN
from shared.lms.files.validate import LmsStructure, LmsValidation, check_lms_file, validate_lms_file
from shared.lms.files.wrong import Wrong
from shared.saved.rows import UnreadableFileError

__all__ = [
    "FIELDS",
    "GONE",
    "HISTORY",
    "MANDATORY",
    "NON_STAFF",
    "OWN",
    "STATUSES",
    "SUBJECTS",
    "WITHDRAWN",
    "Completion",
    "LmsProfile",
    "LmsStructure",
    "LmsValidation",
    "NonStaffReading",
    "Reading",
    "UnreadableFileError",
    "Wrong",
    "check_lms_file",
    "is_lms_profile",
    "lms_profiles",
    "load_lms_profile",
    "non_staff_profile",
    "own_profile",
    "read_completions",
    "standings_profile",
    "validate_lms_file",
]
