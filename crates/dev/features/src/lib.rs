//! This crate has no code. Its manifest switches on the features that dependencies of `klamm` have in
//! `cargo test --workspace`, where Connect and the tests ask for more of them. `cargo klamm` includes it, so the tests can
//! reuse that build. Other builds of the program do not have these features. `cargo xtask tidy` names any that is missing.
