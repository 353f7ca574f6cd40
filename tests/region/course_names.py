"""The names that the region's administrators give their courses."""

from itertools import product

TITLES = {
    "FIRE-2Y": ("Fire Safety", "Fire Safety Awareness Certification", "Fire Training - All Staff"),
    "SGA-L1-3Y": ("Safeguarding Adults Level 1", "Safeguarding Adults L1 eLearning", "SGA Level 1 Certification"),
    "RESUS-L2-ADULT-1Y": ("Adult Basic Life Support", "Resuscitation Level 2 (Adult)", "Adult BLS Certification"),
    "IPC-L2-1Y": ("Infection Prevention and Control Level 2", "Infection Control Level 2", "IPC L2 Certification"),
    "IG-1Y": ("Information Governance", "Data Security Awareness", "IG and Data Security Certification"),
    "MH-L1-3Y": ("Moving and Handling Level 1", "Manual Handling Level 1", "M&H Level 1 Certification"),
}

SLOGANS = (
    "Safe Every Day", "Core Pathway", "Ready for Work", "Our Essentials", "First Things First", "Getting It Right",
    "Everybody's Business", "Back to Basics", "Fit for Practice", "Know Your Part",
)  # fmt: skip
"""Names that do not say what a course teaches."""

HALVES = ("Hospital", "Community")

MISLEADING = (
    "Fire Warden", "Fire Alarm Panel Maintenance", "Fire Extinguisher Servicing", "Safeguarding Supervision Skills",
    "Resuscitation Trolley Checks", "Infection Control Link Nurse Forum", "Data Protection Impact Assessments",
    "Handling Complaints", "Preventing Falls", "Conflict of Interest Declarations",
)  # fmt: skip

_TOPICS = (
    "Appraisal", "Blood Transfusion", "Cannulation", "Catheter Care", "Chaperoning", "Coaching", "Dementia",
    "Discharge Planning", "End of Life Care", "Food Hygiene", "Insulin", "Leadership", "Medicines", "Nutrition",
    "Pressure Ulcers", "Rostering", "Sepsis", "Spreadsheets", "Syringe Drivers", "Venepuncture", "Wound Care",
)  # fmt: skip
_FORMS = ("Awareness", "Certification", "for Managers", "Level 1", "Level 2", "Refresher", "Workshop")

LOCAL = tuple(f"{topic} {form}{year}" for year, form, topic in product(("", " 2025", " 2024"), _FORMS, _TOPICS))
