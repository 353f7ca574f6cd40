"""Selects and compares facts."""

from tests.service.outbound.nights.world import Fact


def is_renamed(person, facts):
    """Nothing can be written to an account until it has its ID number back."""
    return "edited" in facts.get(Fact(person, "idnumber"), "")


def select(topic, facts):
    return {fact: value for fact, value in facts.items() if fact.topic == topic}


def list_differences(one, other):
    return sorted(fact for fact in one | other if one.get(fact) != other.get(fact))
