"""Editing a trust's training requirements: versions, checks, previews and pick lists."""
