"""The validated contents of a profile's YAML: columns, records, file kinds, names and syntax."""
