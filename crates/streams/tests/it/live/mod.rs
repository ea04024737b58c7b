//! Applications that run in this process against `klamm dev`. Each test has a broker of its own.

#[allow(dead_code, unused_imports, reason = "the first test needs only a part")]
mod harness;
mod recovery;
mod restores;
