# `pre-commit install` once; the same tools and versions as `make lint` and `make types`, from the lock file.
repos:
  - repo: local
    hooks:
      - id: ruff-format
        name: ruff format
        entry: .venv/bin/ruff format --force-exclude
        language: system
        types_or: [python, pyi]
      - id: ruff-check
        name: ruff check
        entry: .venv/bin/ruff check --force-exclude
        language: system
        types_or: [python, pyi]
      - id: import-contracts
        name: import contracts
        entry: .venv/bin/lint-imports
        language: system
        pass_filenames: false
      - id: php
        name: php -l and phpcs
        entry: deploy/local/lint-php
        language: system
        files: (\.php|^phpcs\.xml)$
        pass_filenames: false
      - id: types
        name: mypy
        entry: .venv/bin/mypy
        language: system
        types_or: [python, pyi]
        pass_filenames: false
      - id: no-sample-drift
        name: sample files keep their bytes
        entry: .venv/bin/python -m pytest -q tests/unit/shared/esr/test_samples.py
        language: system
        files: ^tests/samples/
        pass_filenames: false
