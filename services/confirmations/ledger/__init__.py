"""The completion ledger: the status of each completion, and overall statistics."""
