"""Contracts for what people have done: training decisions, mappings and recalls."""
