//! `cargo xtask fuzz jaas`
#![cfg_attr(klamm_fuzz, no_main)]

klamm_fuzz::engine!(klamm_fuzz::targets::sasl::JAAS_TARGET);
