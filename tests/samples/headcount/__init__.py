"""The smallest feature, which counts a trust's people every night. test_new_feature.py adds it to a service."""
