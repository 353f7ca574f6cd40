# Zensical's settings for the manual as a site, which `make site` builds with deploy/build_site.py.
site_name: ESR Bridge

theme:
  font: false  # the site loads nothing from other hosts
  features: [content.code.copy, navigation.footer, navigation.indexes, navigation.prune, search.highlight]

markdown_extensions:
  - pymdownx.superfences
  - sane_lists
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}  # the anchors of a Git host

validation:
  invalid_links: true
  invalid_link_anchors: true

# Other pages list these.
not_in_nav: |
  /adr/0*
  /reference/events/*
  /repository/*

nav:
  - Home: README.md
  - quick-start.md
  - Learning team:
      - learning/README.md
      - learning/morning-check.md
      - learning/missing-training.md
      - learning/accounts.md
      - learning/held-changes.md
      - learning/map-a-competence.md
      - learning/set-requirements.md
      - learning/starters.md
      - learning/report-compliance.md
      - learning/rejected-completions.md
      - learning/false-training.md
  - Connecting a trust:
      - connecting/README.md
      - connecting/connections.md
      - connecting/readiness.md
      - connecting/totara.md
      - connecting/moodle.md
      - connecting/settings.md
      - connecting/your-esr.md
      - connecting/staff-list.md
      - connecting/existing-accounts.md
      - connecting/go-live.md
      - connecting/nights.md
      - connecting/warehouse.md
  - Hosting:
      - hosting/README.md
      - hosting/containers.md
      - hosting/kubernetes.md
      - hosting/systemd.md
      - hosting/commands.md
      - hosting/sign-in.md
      - hosting/changes.md
      - hosting/monitoring.md
      - hosting/recovery.md
      - hosting/moving.md
      - hosting/upgrading.md
      - hosting/upgrade-notes.md
  - runbook.md
  - glossary.md
  - Reference:
      - reference/README.md
      - Commands and settings:
          - reference/cli.md
          - reference/configuration.md
          - reference/all-trusts.md
          - reference/settings.md
          - reference/codes.md
          - reference/lms-codes.md
      - Daily work:
          - reference/console.md
          - reference/outcomes.md
          - reference/tasks.md
          - reference/calendar.md
          - reference/approvals.md
          - reference/dead-letters.md
          - reference/notices.md
          - reference/reconciliation.md
      - ESR's files:
          - reference/connections.md
          - reference/profiles.md
          - reference/file-formats.md
          - reference/staff-lists.md
          - reference/report-columns.md
          - reference/spreadsheets.md
      - The LMS:
          - reference/lms-totara.md
          - reference/lms-moodle.md
          - reference/moodle-renewals.md
          - reference/lms-files.md
          - reference/own-import.md
      - Going live:
          - reference/readiness-report.md
          - reference/matching.md
          - reference/plans.md
      - People:
          - reference/people.md
          - reference/accounts.md
          - reference/agreements.md
          - reference/data-protection.md
      - Training:
          - reference/mapping.md
          - reference/drafts.md
          - reference/catalogue.md
          - reference/framework.md
          - reference/renewal.md
          - reference/completions.md
          - reference/prior-learning.md
          - reference/corrections.md
          - reference/recall.md
      - Reports:
          - reference/requirements.md
          - reference/lms-requirements.md
          - reference/compliance.md
          - reference/board-pack.md
          - reference/tables.md
          - reference/feed.md
          - reference/month-ends.md
      - Hosting:
          - reference/deployment.md
          - reference/operating.md
          - reference/postgresql.md
          - reference/access.md
          - reference/health.md
          - reference/metrics.md
          - reference/failures.md
          - reference/trust-exports.md
          - reference/limits.md
          - reference/performance.md
      - For other programs:
          - reference/compatibility.md
          - reference/http.md
          - reference/messaging.md
          - reference/queues.md
  - repository/CHANGELOG.md
  - Development:
      - development/architecture.md
      - development/contributing.md
      - development/tests.md
      - development/adding-an-lms.md
      - Design decisions: [adr/README.md]
