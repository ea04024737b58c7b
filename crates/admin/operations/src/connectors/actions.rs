//! Snapshots and comparisons, which only Klamm's workers perform.

use std::time::{Duration, Instant};

use klamm_base::percent::encode_segment;
use klamm_http::Method;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::client::Connect;
use super::status::text;
use crate::{Fault, FaultKind, LocalBoxFuture, Result};

const FIRST_PAUSE: Duration = Duration::from_millis(25);
const PAUSE_MAX: Duration = Duration::from_secs(1);
/// Maximum time without a response. After it, the worker has cancelled the action.
const OUTAGE_MAX: Duration = Duration::from_secs(60);

/// The tables that a source will copy again.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Snapshot {
    pub tables: Vec<String>,
}

/// What a comparison covers.
#[derive(Clone, Debug)]
pub struct VerifyQuery {
    /// The source connector. Without it, the sink looks for the one that writes its topics.
    pub source: Option<String>,
    /// Empty for all tables.
    pub tables: Vec<String>,
    /// Maximum time for changes to reach the copy.
    pub wait: Duration,
}

/// The result of comparing the tables of a sink with those of its source.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Verification {
    pub source: String,
    pub tables: Vec<VerifiedTable>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct VerifiedTable {
    pub table: String,
    pub copy: Option<String>,
    pub rows: u64,
    pub different: u64,
    /// Number of rows that are known neither to be equal nor to differ.
    pub unverified: u64,
    pub problems: Vec<String>,
    /// Some of the rows that differ.
    pub examples: Vec<DifferentRow>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct DifferentRow {
    pub key: String,
    /// `missing`, `extra` or `different`
    pub kind: String,
    #[serde(default)]
    pub columns: Vec<String>,
}

impl VerifiedTable {
    pub fn is_equal(&self) -> bool {
        self.different == 0 && self.unverified == 0 && self.problems.is_empty()
    }
}

/// Asks a source to copy tables again. It does not wait for the copy.
///
/// # Errors
/// The connector refuses it, or the workers lack actions or cannot be reached.
pub fn snapshot<'a>(
    connect: &'a Connect,
    name: &'a str,
    tables: &'a [String],
) -> LocalBoxFuture<'a, Result<Snapshot>> {
    Box::pin(async move {
        let result = act(connect, name, "snapshot", json!({"tables": tables})).await?;
        serde_json::from_value(result).map_err(|_| connect.unexpected())
    })
}

/// Lets a sink compare its tables with those of its source. It has no time limit.
///
/// # Errors
/// The comparison cannot be made, or the workers lack actions or cannot be reached.
pub fn verify<'a>(
    connect: &'a Connect,
    name: &'a str,
    query: &'a VerifyQuery,
) -> LocalBoxFuture<'a, Result<Verification>> {
    Box::pin(async move {
        let wait_ms = u64::try_from(query.wait.as_millis()).unwrap_or(u64::MAX);
        let arguments = json!({"source": query.source, "tables": query.tables, "wait_ms": wait_ms});
        let result = act(connect, name, "verify", arguments).await?;
        serde_json::from_value(result).map_err(|_| connect.unexpected())
    })
}

async fn act(connect: &Connect, name: &str, action: &str, arguments: Value) -> Result<Value> {
    let (path, _) = connect.find(name).await?;
    let path = format!("{path}/actions/{action}");
    let started = match connect.change(Method::Post, &path, Some(&arguments)).await {
        Err(fault) if fault.kind == FaultKind::Unsupported => {
            let fault = Fault::new(FaultKind::Unsupported, format_args!("the workers do not have {action}"));
            return Err(
                fault.with_remedy("The worker at the URL and the leader of its group must be Klamm's.")
            );
        }
        started => started?,
    };
    let id = started["id"].as_str().ok_or_else(|| connect.unexpected())?;
    let run = wait_for_end(connect, &format!("{path}/{}", encode_segment(id))).await?;
    match text(&run["state"]) {
        "DONE" => Ok(run["result"].clone()),
        "FAILED" => {
            Err(Fault::invalid(text(&run["trace"])).context(format_args!("{action} of connector {name}")))
        }
        _ => Err(connect.unexpected()),
    }
}

async fn wait_for_end(connect: &Connect, path: &str) -> Result<Value> {
    let body = json!({});
    let mut pause = FIRST_PAUSE;
    let mut answered_at = Instant::now();
    loop {
        tokio::time::sleep(pause).await;
        pause = PAUSE_MAX.min(pause * 2);
        match connect.check(path, &body).await {
            Ok(run) if run["state"] == "RUNNING" => answered_at = Instant::now(),
            // A short outage must not waste hours of work.
            Err(fault) if fault.kind == FaultKind::Unavailable && answered_at.elapsed() < OUTAGE_MAX => {}
            ended => return ended,
        }
    }
}
