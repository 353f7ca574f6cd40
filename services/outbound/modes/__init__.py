"""The night, the plan, reconciliation and reversal, each made of the same steps."""
