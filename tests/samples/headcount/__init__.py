"""An example of a feature, which counts a trust's people every night. See docs/development/contributing.md."""
