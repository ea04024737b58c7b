//! Membership in a streams group.
