//! `describe`: the quorum as a summary, or as a table of its replicas.

use klamm_base::Uuid;
use klamm_client_core::Cluster;
use klamm_client_core::admin::nodes::describe_cluster;
use klamm_client_core::admin::quorum::{ControllerEndpoint, QuorumDescription, describe_quorum};
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::environment::wall_clock_ms;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::tables;
use klamm_tool_base::exception::{Exception, KAFKA};
use klamm_wire::describe_quorum::response::ReplicaState;

use super::{known, url};

const HEADERS: [&str; 7] =
    ["NodeId", "DirectoryId", "LogEndOffset", "Lag", "LastFetchTimestamp", "LastCaughtUpTimestamp", "Status"];

async fn describe(cluster: &Cluster) -> Result<(QuorumDescription, ReplicaState), Exit> {
    let quorum = describe_quorum(cluster).await;
    let quorum = quorum.map_err(|fault| Exception::of_fault(fault, "describeMetadataQuorum").in_future())?;
    let leader = quorum.voters.iter().find(|voter| voter.replica_id == quorum.leader_id).cloned();
    let leader =
        leader.ok_or_else(|| Exception::new("java.util.NoSuchElementException", "No value present"))?;
    Ok((quorum, leader))
}

pub async fn replication(
    cluster: &Cluster,
    human_readable: bool,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    let (quorum, leader) = describe(cluster).await?;
    // The leader's own timestamps are later than the begin of the command.
    let now_ms = wall_clock_ms();
    let row = |replica: &ReplicaState, status: &str| {
        let time = |time_ms: i64, what: &str| match time_ms {
            -1 => Ok("-1".to_owned()),
            _ if human_readable => since(time_ms, now_ms, what).map(|ms| format!("{ms} ms ago")),
            _ => Ok(time_ms.to_string()),
        };
        Ok::<_, Exception>(vec![
            replica.replica_id.to_string(),
            replica.replica_directory_id.to_string(),
            replica.log_end_offset.to_string(),
            (leader.log_end_offset - replica.log_end_offset).to_string(),
            time(replica.last_fetch_timestamp, "last fetch")?,
            time(replica.last_caught_up_timestamp, "last caught up")?,
            status.to_owned(),
        ])
    };
    let mut rows = vec![row(&leader, "Leader")?];
    for voter in quorum.voters.iter().filter(|voter| voter.replica_id != quorum.leader_id) {
        rows.push(row(voter, "Follower")?);
    }
    for observer in &quorum.observers {
        rows.push(row(observer, "Observer")?);
    }
    Ok(tables::write(&HEADERS, &rows, env.out)?)
}

/// Milliseconds since a time, which must not be in the future.
fn since(time_ms: i64, now_ms: i64, what: &str) -> Result<i64, Exception> {
    if time_ms > 0 && time_ms <= now_ms {
        return Ok(now_ms - time_ms);
    }
    let why = format!(
        "Error while computing relative time, possible drift in system clock.\nCurrent timestamp is {now_ms}, {what} \
         timestamp is {time_ms}"
    );
    Err(Exception::new(KAFKA, why))
}

pub async fn status(cluster: &Cluster, env: &mut Environment<'_>) -> Result<(), Exit> {
    let described = describe_cluster(cluster, false).await;
    let described = described.map_err(|fault| Exception::of_fault(fault, "listNodes").in_future())?;
    let (quorum, leader) = describe(cluster).await?;
    let last = quorum.voters.iter().min_by_key(|voter| voter.log_end_offset).unwrap_or(&leader);
    let lag_ms = match (leader.last_caught_up_timestamp, last.last_caught_up_timestamp) {
        _ if last.replica_id == leader.replica_id => 0,
        (-1, _) | (_, -1) => -1,
        (leader, last) => leader - last,
    };
    let QuorumDescription { leader_id, leader_epoch, high_watermark, .. } = &quorum;
    for (name, value) in [
        ("ClusterId:", described.cluster_id.unwrap_or_else(|| "null".to_owned())),
        ("LeaderId:", leader_id.to_string()),
        ("LeaderEpoch:", leader_epoch.to_string()),
        ("HighWatermark:", high_watermark.to_string()),
        ("MaxFollowerLag:", (leader.log_end_offset - last.log_end_offset).to_string()),
        ("MaxFollowerLagTimeMs:", lag_ms.to_string()),
        ("CurrentVoters:", replicas(&quorum, &quorum.voters)),
        ("CurrentObservers:", replicas(&quorum, &quorum.observers)),
    ] {
        writeln!(env.out, "{name:<24}{value}")?;
    }
    Ok(())
}

fn replicas(quorum: &QuorumDescription, replicas: &[ReplicaState]) -> String {
    let replicas: Vec<String> = replicas.iter().map(|replica| json(quorum, replica)).collect();
    format!("[{}]", replicas.join(", "))
}

/// `{"id": 1, "directoryId": "...", "endpoints": ["CONTROLLER://localhost:9093"]}`
fn json(quorum: &QuorumDescription, replica: &ReplicaState) -> String {
    let node = quorum.nodes.iter().find(|node| node.node_id == replica.replica_id);
    let endpoints = node.into_iter().flat_map(|node| &node.listeners).map(|listener| {
        let host = listener.host.clone();
        let port = listener.port;
        let listener = listener.name.clone();
        format!("\"{}\"", url(&ControllerEndpoint { listener, host, port }))
    });
    let endpoints: Vec<String> = endpoints.collect();
    let directory: Option<Uuid> = known(replica.replica_directory_id);
    let directory = directory.map_or_else(String::new, |id| format!(", \"directoryId\": \"{id}\""));
    let endpoints = match &endpoints[..] {
        [] => String::new(),
        endpoints => format!(", \"endpoints\": [{}]", endpoints.join(", ")),
    };
    format!("{{\"id\": {}{directory}{endpoints}}}", replica.replica_id)
}
