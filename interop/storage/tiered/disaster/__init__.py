"""The loss of a cluster with running applications; `scenario` has the steps."""
