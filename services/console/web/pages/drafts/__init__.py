"""What the pages of the mappings and of the requirements share: editing, applying and undoing versions."""
