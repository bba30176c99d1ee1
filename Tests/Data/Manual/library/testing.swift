// with: docs/library/applications.md
