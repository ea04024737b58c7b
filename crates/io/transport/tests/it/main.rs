//! TLS between two ends in this process, with certificates that the tests generate. `interop/security/tls` has the stores and
//! clients of other programs.

mod certificates;
mod records;
mod sides;
mod stores;
