"""The speed of a first night on a real Totara site."""
