//! What quotas limit, and their names in requests and records. Kafka: `QuotaConfig`, `ClientQuotaEntity`.

/// Entity type of the names of principals.
pub const USER: &str = "user";
/// Entity type of client ids.
pub const CLIENT_ID: &str = "client-id";
/// Entity type of client addresses.
pub const IP: &str = "ip";

/// The only quota of addresses: new connections per second.
pub const CONNECTION_CREATION_RATE: &str = "connection_creation_rate";

/// The quotas of users and client ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum QuotaKind {
    /// Bytes of Produce requests per second.
    Produce,
    /// Bytes of Fetch responses per second.
    Fetch,
    /// Time for requests, in percent of one thread.
    Request,
    /// Partitions created and deleted per second.
    ControllerMutation,
}

impl QuotaKind {
    pub const ALL: [QuotaKind; 4] =
        [QuotaKind::Produce, QuotaKind::Fetch, QuotaKind::Request, QuotaKind::ControllerMutation];

    pub fn key(self) -> &'static str {
        match self {
            QuotaKind::Produce => "producer_byte_rate",
            QuotaKind::Fetch => "consumer_byte_rate",
            QuotaKind::Request => "request_percentage",
            QuotaKind::ControllerMutation => "controller_mutation_rate",
        }
    }

    pub fn from_key(key: &str) -> Option<QuotaKind> {
        QuotaKind::ALL.into_iter().find(|kind| kind.key() == key)
    }
}
