"""The values of ``outbound``: states, changes and links. It imports nothing else of the service."""
