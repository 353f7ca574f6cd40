"""Finds, creates, updates and suspends Moodle accounts."""
