//! `cargo xtask fuzz jwt`
#![cfg_attr(klamm_fuzz, no_main)]

klamm_fuzz::engine!(klamm_fuzz::targets::sasl::JWT_TARGET);
