"""Reverts what the bridge wrote to the LMS, when a link is undone or a stage of a plan is rolled back."""
