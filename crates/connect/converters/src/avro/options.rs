//! The settings that affect how Connect's schemas correspond to Avro's (Confluent: `AvroDataConfig`).

/// The default is that of Confluent's `AvroData`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Options {
    /// `connect.meta.data`: the Avro schema has names, versions, defaults and parameters of Connect as attributes.
    pub has_connect_metadata: bool,
    /// `enhanced.avro.schema.support`: enums, packages of union members and documentation are kept.
    pub is_enhanced: bool,
    /// `scrub.invalid.names`: characters that Avro does not allow in names are replaced.
    pub scrubs_names: bool,
    /// `ignore.default.for.nullables`: null stays null in an optional field with a default.
    pub keeps_null: bool,
    /// `flatten.singleton.unions`: a union with one branch is read as that branch.
    pub flattens_single_branch: bool,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            has_connect_metadata: true,
            is_enhanced: false,
            scrubs_names: false,
            keeps_null: false,
            flattens_single_branch: true,
        }
    }
}
