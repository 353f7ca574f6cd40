"""Compliance reporting: who needs each competence, who holds it and until when."""
