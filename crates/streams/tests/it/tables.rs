//! Tables and their joins.
