"""Certifications in the sandbox Totara: their records, hourly task and upload form."""
