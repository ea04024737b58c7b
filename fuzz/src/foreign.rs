//! Files of other crates: parsers that are private, or whose crates are too large to be built for them.
#![allow(dead_code, reason = "of these files only the readers are of interest here")]

#[path = "../../crates/admin/kafka-tools/src/commands/consumer_groups/csv.rs"]
pub mod csv;
#[path = "../../crates/admin/kafka-tools/src/commands/consumer_groups/datetime.rs"]
pub mod datetime;

#[path = "../../crates/io/transport/src/stores"]
pub mod stores {
    pub mod contents;
    mod encryption;
    pub mod fault;
    mod identity;
    pub mod jks;
    pub mod pem;
    pub mod pkcs12;

    pub fn parse_pem(bytes: &[u8]) -> Result<contents::Contents, fault::StoreFault> {
        pem::parse(bytes)
    }

    /// Why a key cannot be used with its certificate.
    pub fn fault_of_key(entry: contents::KeyEntry, password: &str) -> Option<fault::StoreFault> {
        identity::unlock(entry, Some(password)).err()
    }
}

#[path = "../../crates/io/transport/src/x509"]
pub mod x509 {
    mod address;
    pub mod certificate;
    pub mod der;
    pub mod fault;
    pub mod host;
    pub mod name;
    mod name_constraints;
    mod path;
    mod policies;
    pub mod revocation_list;
    mod signature;
    pub mod time;
    pub mod trust;
    mod uri;
}
