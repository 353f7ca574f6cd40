"""The declarations of the kinds of issue, in a module for each heading of the runbook."""
