"""Setting types that several parts of ``bridge.yaml`` use. They sit below ``shared.config`` and its sections."""
