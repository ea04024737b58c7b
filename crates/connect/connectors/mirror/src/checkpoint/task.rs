//! A task of the checkpoint connector.

use klamm_client_core::runtime::now_ms;
use klamm_connect_api::{
    Batch, Connector, Context, Failure, LocalFuture, Problem, Receipt, Setting, Settings, Source,
    SourceOffset, Tasks, TopicPartition,
};
use tokio::time::{Instant, timeout};

use super::latencies::Latencies;
use super::plan::{is_enabled, plan};
use super::rounds::Rounds;
use crate::clients::{self, ClientKind, Side};
use crate::formats::Checkpoint;
use crate::offsets;
use crate::planning::poll_timeout;
use crate::policy::Policy;
use crate::settings::CHECKPOINT_TABLE;
use crate::settings::EMITS_SYNCS;

/// A call of [`Rounds::next`]. It may last for several polls, so it owns the task's state, and returns it
/// with its result.
type Round = LocalFuture<'static, (Box<Rounds>, Result<Vec<Checkpoint>, Failure>)>;

/// A task of the checkpoint connector.
pub struct MirrorCheckpoint {
    topic: String,
    round: Round,
    latencies: Latencies,
    /// The time of the last batch.
    sent: Instant,
}

impl Connector for MirrorCheckpoint {
    const SETTINGS: &'static [Setting] = CHECKPOINT_TABLE;

    fn check(settings: &Settings) -> Vec<Problem> {
        let mut problems = clients::problems(settings, &used_clients(settings), |client| client.check());
        if is_enabled(settings) && !settings.flag(&EMITS_SYNCS) {
            let message = "checkpoints need emit.offset-syncs.enabled=true; to do without them, set \
                           emit.checkpoints.enabled=false";
            problems.push(Problem::new(&EMITS_SYNCS, message));
        }
        problems
    }

    async fn probe(settings: &Settings, _: &Context) -> Vec<Problem> {
        clients::problems(settings, &used_clients(settings), |client| client.probe())
    }

    async fn alter_offsets(_: &Settings, _: &Context, changes: &[SourceOffset]) -> Result<bool, Failure> {
        let example = offsets::partition_for_checkpoints("", &TopicPartition::new("", 0));
        offsets::check_changes(changes, &example, 0..=0)
    }

    async fn open(settings: &Settings, context: &Context) -> Result<MirrorCheckpoint, Failure> {
        let round = next_round(Box::new(Rounds::new(settings, context.warnings.clone())?));
        let policy = Policy::new(settings);
        let topic = policy.checkpoints_topic();
        let sent = Instant::now();
        Ok(MirrorCheckpoint {
            topic,
            round,
            latencies: Latencies::new(context.metrics.clone(), policy),
            sent,
        })
    }
}

impl Source for MirrorCheckpoint {
    async fn plan(settings: &Settings, _: &Context, tasks: &Tasks) -> Result<(), Failure> {
        plan(settings, tasks).await
    }

    async fn poll(&mut self, batch: &mut Batch) -> Result<(), Failure> {
        self.latencies.expire();
        let unacknowledged = self.latencies.awaits_receipts().then_some(self.sent);
        let wait = poll_timeout(unacknowledged);
        // After a timeout, the next poll continues the same round.
        let Ok((rounds, checkpoints)) = timeout(wait, &mut self.round).await else { return Ok(()) };
        self.round = next_round(rounds);
        self.sent = Instant::now();
        let now_ms = now_ms();
        for checkpoint in checkpoints? {
            // A round has at most one checkpoint for each source partition, so the search of
            // `Batch::set_offset` is not needed.
            let partition = offsets::partition_for_checkpoints(&checkpoint.group, &checkpoint.partition);
            batch.offsets.push(SourceOffset { partition, offset: Some(offsets::zero()) });
            let record = checkpoint.encode()?.into_record(&self.topic, now_ms);
            let token = self.latencies.track(checkpoint, now_ms);
            batch.push_tracked(record, token);
        }
        Ok(())
    }

    async fn delivered(&mut self, receipts: &[Receipt]) -> Result<(), Failure> {
        self.latencies.delivered(receipts, now_ms());
        Ok(())
    }
}

fn next_round(mut rounds: Box<Rounds>) -> Round {
    Box::pin(async move {
        let checkpoints = rounds.next().await;
        (rounds, checkpoints)
    })
}

fn used_clients(settings: &Settings) -> Vec<(Side, ClientKind)> {
    if !is_enabled(settings) {
        return Vec::new();
    }
    vec![
        (Side::Source, ClientKind::Admin),
        (Side::Target, ClientKind::Admin),
        (Side::Target, ClientKind::Consumer),
        (Side::with_syncs_topic(settings), ClientKind::Consumer),
    ]
}
