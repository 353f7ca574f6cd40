"""An example of a feature, which counts a trust's people every night. See docs/contributing.md."""
