"""The completion ledger: the status of each completion, and what needs attention."""
