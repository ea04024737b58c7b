"""Restores to earlier times of a generated history; `scenario` has the steps."""
