//! The web console: pages, and the JSON API that they use. See ADR 0010.
