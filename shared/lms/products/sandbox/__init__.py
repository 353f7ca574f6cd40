"""The sandbox LMS, a simulator for demonstrations and tests."""
