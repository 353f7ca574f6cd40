"""How far each trust's work is complete, and the rule that reports work which has stopped (ADR 71)."""
