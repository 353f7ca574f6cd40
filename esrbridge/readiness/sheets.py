"""The sheets of a readiness report. Each figure of its summary is the number of rows on one of them."""

from typing import Final

from shared.platform.plan_workbook import SheetLayout

PERSON: Final = ("Employee number", "Name", "Ward")
_ROW: Final = ("File", "Row", "Employee number or account", "Why")

PEOPLE: Final = SheetLayout("People", PERSON)
DUPLICATES: Final = SheetLayout("Duplicate records", (*PERSON, "Other employee number", "Other name", "The same"))
SEVERAL_ACCOUNTS: Final = SheetLayout("Several accounts", (*PERSON, "Accounts"))
QUESTIONS: Final = SheetLayout("Accounts to confirm", (*PERSON, "Accounts", "Why"))
LINKS: Final = SheetLayout("Matched accounts", (*PERSON, "Account", "Evidence"))
WITHOUT_ACCOUNT: Final = SheetLayout("People without an account", PERSON)
NOT_ON_LIST: Final = SheetLayout("Open accounts not on the list", ("ID number", "Name", "User name", "E-mail address"))
LEAVERS: Final = SheetLayout("Open accounts of leavers", PERSON)
SUSPENDED: Final = SheetLayout("Suspended accounts of staff", (*PERSON, "Account"))
MAPPINGS: Final = SheetLayout("Mappings", ("Competence", "Records", "Certification", "Its name", "Direction", "Why"))
UNMAPPED_COMPETENCES: Final = SheetLayout("Competences to map", ("Competence", "Records", "Possible matches", "Why"))
UNMAPPED_COURSES: Final = SheetLayout("Courses without a mapping", ("Certification", "Its name", "Completed by"))
ONLY_ESR: Final = SheetLayout("Training only in ESR", (*PERSON, "Certification", "Achieved"))
ONLY_LMS: Final = SheetLayout("Training only in the LMS", (*PERSON, "Competence", "Completed"))
EVIDENCE: Final = SheetLayout("Other training in ESR", (*PERSON, "Competence", "Achieved"))
HOURS: Final = SheetLayout("Hours saved", (*PERSON, "Requirement", "Minutes", "Duration"))
NOT_COMPARED: Final = SheetLayout("Training not compared", (*PERSON, "Why"))
UNDATED: Final = SheetLayout("Training without a date", (*PERSON, "Competence", "Expires", "Row"))
UNREADABLE: Final = SheetLayout("Rows that could not be read", _ROW)
LEFT_OUT: Final = SheetLayout("Rows left out", _ROW)
MATCH_NOBODY: Final = SheetLayout("Rows that match nobody", _ROW)
