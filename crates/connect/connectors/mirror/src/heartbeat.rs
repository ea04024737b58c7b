//! Writes a record to the target cluster in each interval (Kafka: `MirrorHeartbeatConnector`,
//! `MirrorHeartbeatTask`).

use klamm_client_core::runtime::now_ms;
use klamm_connect_api::{
    Batch, Connector, Context, Failure, Problem, Properties, Setting, Settings, Source, SourceOffset, Tasks,
};
use tokio::time::timeout;

use crate::clients::{self, ClientKind, Side};
use crate::planning::{Periodic, wait_for_any};
use crate::policy::{HEARTBEATS, Policy};
use crate::requests::create_internal_topic;
use crate::settings::HEARTBEAT_TABLE;
use crate::settings::heartbeat::{EMITS_HEARTBEATS, INTERVAL, REPLICATION_FACTOR};
use crate::{formats, offsets};

const CLIENTS: &[(Side, ClientKind)] = &[(Side::Target, ClientKind::Admin)];

/// The task of the heartbeat connector.
pub struct MirrorHeartbeat {
    policy: Policy,
    heartbeats: Periodic,
}

impl Connector for MirrorHeartbeat {
    const SETTINGS: &'static [Setting] = HEARTBEAT_TABLE;

    fn check(settings: &Settings) -> Vec<Problem> {
        clients::problems(settings, CLIENTS, |client| client.check())
    }

    async fn probe(settings: &Settings, _: &Context) -> Vec<Problem> {
        clients::problems(settings, CLIENTS, |client| client.probe())
    }

    async fn alter_offsets(_: &Settings, _: &Context, changes: &[SourceOffset]) -> Result<bool, Failure> {
        let example = offsets::partition_for_heartbeats("", "");
        offsets::check_changes(changes, &example, 0..=0)
    }

    async fn open(settings: &Settings, _: &Context) -> Result<MirrorHeartbeat, Failure> {
        let heartbeats = Periodic::new(settings, &EMITS_HEARTBEATS, &INTERVAL);
        Ok(MirrorHeartbeat { policy: Policy::new(settings), heartbeats })
    }
}

impl Source for MirrorHeartbeat {
    async fn plan(settings: &Settings, _: &Context, tasks: &Tasks) -> Result<(), Failure> {
        if !Periodic::new(settings, &EMITS_HEARTBEATS, &INTERVAL).is_enabled() {
            tasks.set(Vec::new());
            return Ok(());
        }
        let target = clients::admin(settings, Side::Target, "heartbeats-target-admin")?;
        create_internal_topic(&target, HEARTBEATS, settings, &REPLICATION_FACTOR).await?;
        tasks.set(vec![Properties::new()]);
        Ok(())
    }

    async fn poll(&mut self, batch: &mut Batch) -> Result<(), Failure> {
        let waited = timeout(Batch::WAIT, wait_for_any(&[&self.heartbeats])).await;
        // With disabled heartbeats, the wait ends at once. The worker would then poll without a pause.
        if waited == Ok(false) {
            tokio::time::sleep(Batch::WAIT).await;
        }
        if self.heartbeats.take_if_due() {
            let Policy { source, target, .. } = &self.policy;
            let now_ms = now_ms();
            batch.push(formats::heartbeat(source, target, now_ms)?.into_record(HEARTBEATS, now_ms));
            batch.set_offset(&offsets::partition_for_heartbeats(source, target), offsets::zero());
        }
        Ok(())
    }
}
