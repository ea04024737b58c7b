//! `cargo xtask fuzz converters`
#![cfg_attr(klamm_fuzz, no_main)]

klamm_fuzz::engine!(klamm_fuzz::targets::connect::CONVERTERS_TARGET);
