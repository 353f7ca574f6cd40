"""Renewal: how ESR and Totara calculate expiry dates, what an upload does, and where they differ."""
