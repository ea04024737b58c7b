//! The groups of steps. A step's group decides how often it runs.

/// The groups in the order in which they run.
///
/// The five parts should take about the same time, which `cargo xtask ci --list` prints. Suites that share a build or an
/// installation belong in the same part, because continuous integration starts from a fresh clone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Group {
    /// Part of every default run: the checks, the tests, and the suites for the safety of data.
    Fixed,
    /// Clusters, links, the protocol and schemas. These share the jars of older releases of Kafka.
    Brokers,
    /// Files, tiered storage, tools and monitoring. These share MinIO.
    Storage,
    /// Clients, security and the property tests. The suites share the builds of librdkafka and of the programs in Go and Rust.
    Clients,
    /// Connect, Streams and whole applications. These share the databases and OpenSearch.
    Connect,
    /// The sinks that write tables and files. The Iceberg sink needs a build of its own.
    Tables,
    /// Runs only when named: the benchmarks, and the steps that build much of the workspace again.
    Slow,
}

impl Group {
    pub const ALL: [Group; 7] = [
        Group::Fixed,
        Group::Brokers,
        Group::Storage,
        Group::Clients,
        Group::Connect,
        Group::Tables,
        Group::Slow,
    ];

    /// The name on the command line. No step has the same one.
    pub fn name(self) -> &'static str {
        match self {
            Group::Fixed => "fixed",
            Group::Brokers => "brokers-and-links",
            Group::Storage => "storage-and-tools",
            Group::Clients => "clients-and-security",
            Group::Connect => "connect-and-streams",
            Group::Tables => "tables-and-files",
            Group::Slow => "slow",
        }
    }

    /// Whether this is one of the parts that take turns in default runs.
    pub fn is_part(self) -> bool {
        !matches!(self, Group::Fixed | Group::Slow)
    }
}
