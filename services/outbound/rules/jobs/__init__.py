"""Job assignments, managers, organisations and positions."""
