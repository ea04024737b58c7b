//! The contents of the files of the tree: what Java's `toString` gives for the parts of an image.

use std::collections::BTreeMap;
use std::fmt;

use klamm_java::java_list;
use klamm_metadata::image::{
    BrokerRegistration, ControllerRegistration, Endpoint, LeaderRecoveryState, PartitionRegistration,
    Provenance,
};
use klamm_metadata::records::{AccessControlEntryRecord, DelegationTokenRecord, UserScramCredentialRecord};

/// The name of a number in Java's enumerations.
fn named(names: &[&'static str], number: impl TryInto<usize>) -> &'static str {
    number.try_into().ok().and_then(|number| names.get(number)).copied().unwrap_or("UNKNOWN")
}

/// Where in the log the image was taken.
pub fn provenance(provenance: &Provenance) -> String {
    let Provenance { last_contained_offset, last_contained_epoch, last_contained_log_time_ms } = provenance;
    let mut time = klamm_time::iso::text(*last_contained_log_time_ms);
    // Java leaves out zeros at the end of the fraction.
    if let Some((seconds, fraction)) = time.trim_end_matches('Z').split_once('.') {
        let fraction = fraction.trim_end_matches('0');
        let point = if fraction.is_empty() { "" } else { "." };
        time = format!("{seconds}{point}{fraction}Z");
    }
    format!("offset {last_contained_offset}, epoch {last_contained_epoch}, time {time}[UTC]")
}

pub fn broker(broker: &BrokerRegistration) -> String {
    let rack =
        broker.rack.as_ref().map_or_else(|| "Optional.empty".to_owned(), |rack| format!("Optional[{rack}]"));
    let cordoned = broker.cordoned_directories.as_ref().map_or_else(|| "null".to_owned(), java_list);
    format!(
        "BrokerRegistration(id={}, epoch={}, incarnationId={}, {}, rack={rack}, fenced={}, inControlledShutdown={}, \
         isMigratingZkBroker={}, directories={}, cordonedDirectories={cordoned})",
        broker.id,
        broker.epoch,
        broker.incarnation_id,
        abilities(&broker.listeners, &broker.supported_features),
        broker.fenced,
        broker.in_controlled_shutdown,
        broker.is_migrating_zk_broker,
        java_list(&broker.directories),
    )
}

pub fn controller(controller: &ControllerRegistration) -> String {
    format!(
        "ControllerRegistration(id={}, incarnationId={}, zkMigrationReady={}, {})",
        controller.id,
        controller.incarnation_id,
        controller.zk_migration_ready,
        abilities(&controller.listeners, &controller.supported_features),
    )
}

/// Listeners and features of a node.
fn abilities(listeners: &BTreeMap<String, Endpoint>, features: &BTreeMap<String, (i16, i16)>) -> String {
    const PROTOCOLS: [&str; 4] = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"];
    let listener = |(name, endpoint): (&String, &Endpoint)| {
        let Endpoint { host, port, security_protocol } = endpoint;
        let protocol = named(&PROTOCOLS, *security_protocol);
        format!("Endpoint(listenerName='{name}', securityProtocol={protocol}, host='{host}', port={port})")
    };
    let feature = |(name, (min, max)): (&String, &(i16, i16))| match (min, max) {
        (min, max) if min == max => format!("{name}: {min}"),
        (min, &i16::MAX) => format!("{name}: {min}+"),
        (min, max) => format!("{name}: {min}-{max}"),
    };
    let features: Vec<String> = features.iter().map(feature).collect();
    format!(
        "listeners={}, supportedFeatures={{{}}}",
        java_list(listeners.iter().map(listener)),
        features.join(", ")
    )
}

pub fn partition(partition: &PartitionRegistration) -> String {
    let recovery = match partition.leader_recovery_state {
        LeaderRecoveryState::Recovered => "RECOVERED",
        LeaderRecoveryState::Recovering => "RECOVERING",
    };
    format!(
        "PartitionRegistration(replicas={}, directories={}, isr={}, removingReplicas={}, addingReplicas={}, elr={}, \
         lastKnownElr={}, leader={}, leaderRecoveryState={recovery}, leaderEpoch={}, partitionEpoch={})",
        java_list(&partition.replicas),
        java_list(&partition.directories),
        java_list(&partition.isr),
        java_list(&partition.removing_replicas),
        java_list(&partition.adding_replicas),
        java_list(&partition.elr),
        java_list(&partition.last_known_elr),
        partition.leader,
        partition.leader_epoch,
        partition.partition_epoch,
    )
}

pub fn access_control_entry(entry: &AccessControlEntryRecord) -> String {
    const RESOURCES: [&str; 8] =
        ["UNKNOWN", "ANY", "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID", "DELEGATION_TOKEN", "USER"];
    const PATTERNS: [&str; 5] = ["UNKNOWN", "ANY", "MATCH", "LITERAL", "PREFIXED"];
    const OPERATIONS: [&str; 16] = [
        "UNKNOWN",
        "ANY",
        "ALL",
        "READ",
        "WRITE",
        "CREATE",
        "DELETE",
        "ALTER",
        "DESCRIBE",
        "CLUSTER_ACTION",
        "DESCRIBE_CONFIGS",
        "ALTER_CONFIGS",
        "IDEMPOTENT_WRITE",
        "CREATE_TOKENS",
        "DESCRIBE_TOKENS",
        "TWO_PHASE_COMMIT",
    ];
    const PERMISSIONS: [&str; 4] = ["UNKNOWN", "ANY", "DENY", "ALLOW"];
    format!(
        "StandardAcl[resourceType={}, resourceName={}, patternType={}, principal={}, host={}, operation={}, \
         permissionType={}]",
        named(&RESOURCES, entry.resource_type),
        entry.resource_name,
        named(&PATTERNS, entry.pattern_type),
        entry.principal,
        entry.host,
        named(&OPERATIONS, entry.operation),
        named(&PERMISSIONS, entry.permission_type),
    )
}

struct Hex<'a>(&'a [u8]);

impl fmt::Display for Hex<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

pub fn scram(data: &UserScramCredentialRecord) -> String {
    format!(
        "ScramCredentialData(salt={}, storedKey={}, serverKey={}, iterations={})",
        Hex(&data.salt),
        Hex(&data.stored_key),
        Hex(&data.server_key),
        data.iterations
    )
}

/// Formats a token, with the brackets as Kafka prints them.
pub fn delegation_token(token: &DelegationTokenRecord) -> String {
    format!(
        "DelegationTokenDatatokenId={}(owner={}(tokenRequester={}(renewers={}, issueTimestamp={}, maxTimestamp={}), \
         expiryTimestamp={}",
        token.token_id,
        token.owner,
        token.requester,
        token.renewers.join(" "),
        token.issue_timestamp,
        token.max_timestamp,
        token.expiration_timestamp
    )
}
