"""Simulates ESR Bridge's Totara plugin, as observed on a 17.3 site."""
