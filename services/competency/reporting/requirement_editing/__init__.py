"""Editing a trust's training requirements: commands, checks, previews and pick lists."""
