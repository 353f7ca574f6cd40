"""File-based integration for any LMS: operations are written to a folder."""
