"""The national-scale benchmark: measures the bridge against peers and infrastructure limits in one run."""
