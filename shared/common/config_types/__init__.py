"""Setting types that several sections of ``bridge.yaml`` use."""
