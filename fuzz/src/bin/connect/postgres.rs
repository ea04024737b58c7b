//! `cargo xtask fuzz postgres`
#![cfg_attr(klamm_fuzz, no_main)]

klamm_fuzz::engine!(klamm_fuzz::targets::connect::POSTGRES_TARGET);
