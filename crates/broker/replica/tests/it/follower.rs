//! Commands to a partition that broker 1 follows, with the logs of both sides.

use klamm_base::Mono;
use klamm_replica::{
    FollowerAction, FollowerTerm, LeaderResponse, LogOffsetMetadata, PartitionState, Role, Step,
};

use crate::log::{MemoryLog, Record};
use crate::scripts::{argument, error, number};

const BACKOFF_MS: i64 = 1_000;
/// Maximum number of steps of one command.
const STEPS_MAX: usize = 20;

pub struct FollowerScript {
    state: PartitionState<()>,
    own: MemoryLog,
    leader: MemoryLog,
    leader_high_watermark: i64,
    now: Mono,
    /// Steps with their responses since the last command that asked.
    answers: Vec<(Step, LeaderResponse, Vec<Record>)>,
}

impl Default for FollowerScript {
    fn default() -> FollowerScript {
        FollowerScript {
            state: PartitionState::new(0, 0, LogOffsetMetadata::offset_only(0), 1),
            own: MemoryLog::default(),
            leader: MemoryLog::default(),
            leader_high_watermark: 0,
            now: Mono::ZERO,
            answers: Vec::new(),
        }
    }
}

impl FollowerScript {
    pub fn execute(&mut self, command: &str) -> Vec<String> {
        match command.split(' ').next().expect("a word") {
            "own" => {
                self.own = log(command);
                let (start, end) = (self.own.start(), LogOffsetMetadata::offset_only(self.own.end()));
                let high_watermark = argument(command, "committed").unwrap_or(0);
                self.state = PartitionState::new(high_watermark, start, end, 1);
                Vec::new()
            }
            "leader" => {
                self.leader = log(command);
                self.leader_high_watermark = argument(command, "committed").unwrap_or(self.leader.end());
                Vec::new()
            }
            "follow" => self.follow(command),
            "time" => {
                self.now = Mono::ZERO.plus_ms(number(command) * 1_000);
                Vec::new()
            }
            "ask" => self.ask(),
            "fail" => self.fail(command),
            "repeat" => {
                let answers = std::mem::take(&mut self.answers);
                answers
                    .iter()
                    .map(|(step, response, records)| self.answered(*step, *response, records))
                    .collect()
            }
            "show" => vec![self.show()],
            other => panic!("{other} is no command"),
        }
    }

    fn follow(&mut self, command: &str) -> Vec<String> {
        let term = FollowerTerm {
            leader: argument(command, "leader"),
            leader_epoch: argument(command, "epoch").expect("an epoch"),
            partition_epoch: argument(command, "version").expect("a version"),
        };
        let is_new = self.state.follow(term, |_| {});
        is_new.then(|| "new epoch".to_owned()).into_iter().collect()
    }

    /// Asks the leader and takes its responses until nothing is new.
    fn ask(&mut self) -> Vec<String> {
        self.answers.clear();
        let mut result = Vec::new();
        for _ in 0..STEPS_MAX {
            let Some(step) = self.state.next_step(self.now, &self.own) else { break };
            let (response, records) = self.leader.answer(step, self.leader_high_watermark);
            let is_last = matches!(response, LeaderResponse::Fetched { records: None, .. });
            result.push(format!("{step:?}"));
            result.push(self.answered(step, response, &records));
            if is_last {
                break;
            }
        }
        result
    }

    fn fail(&mut self, command: &str) -> Vec<String> {
        let Some(step) = self.state.next_step(self.now, &self.own) else { return vec!["no step".to_owned()] };
        vec![self.answered(step, LeaderResponse::Failed(error(command)), &[])]
    }

    fn answered(&mut self, step: Step, response: LeaderResponse, records: &[Record]) -> String {
        self.answers.push((step, response, records.to_vec()));
        let action = self.state.leader_answered(step, response, &self.own, self.now, BACKOFF_MS);
        apply(action, &mut self.state, &mut self.own, records);
        format!("  {response:?} -> {action:?}")
    }

    fn show(&self) -> String {
        let (start, end) = (self.own.start(), self.own.end());
        let high_watermark = self.state.high_watermark().offset;
        let retry_at = match self.state.role() {
            Role::Follower(follower) => follower.retry_at().map(|at| at.ms_since(Mono::ZERO)),
            _ => None,
        };
        let retry = retry_at.map(|at| format!(", retry at {at} ms")).unwrap_or_default();
        let epochs: Vec<i32> = self.own.readable(start).iter().map(|record| record.epoch).collect();
        format!("log {start} to {end}, high watermark {high_watermark}, epochs {epochs:?}{retry}")
    }
}

/// Does with a log what the follower has decided.
pub fn apply<T>(
    action: FollowerAction,
    state: &mut PartitionState<T>,
    log: &mut MemoryLog,
    records: &[Record],
) {
    match action {
        FollowerAction::Nothing => {}
        FollowerAction::Append { leader_epoch, restart_at } => {
            if let Some(offset) = restart_at {
                log.restart_at(offset);
                state.truncated(offset, LogOffsetMetadata::offset_only(offset), |_| {});
            }
            log.replicate(records, leader_epoch);
            state.local_end_moved(LogOffsetMetadata::offset_only(log.end()));
        }
        FollowerAction::TruncateTo(offset) => log.truncate_to(offset),
        FollowerAction::TruncateFullyAndStartAt(offset) => log.restart_at(offset),
    }
    if matches!(action, FollowerAction::TruncateTo(_) | FollowerAction::TruncateFullyAndStartAt(_)) {
        state.truncated(log.start(), LogOffsetMetadata::offset_only(log.end()), |_| {});
    }
    if let Some(offset) = state.log_start_to_follow() {
        log.delete_before(offset);
        state.log_start_moved(offset, |_| {});
    }
}

/// A log as `1x3 2x5`: epoch 1 with three records, epoch 2 with five. `batch=4` sets the records per batch, `start=2`
/// the log start.
fn log(command: &str) -> MemoryLog {
    let mut log = MemoryLog::default();
    let batch = argument(command, "batch").unwrap_or(1);
    for (epoch, count) in command.split(' ').filter_map(|word| word.split_once('x')) {
        let (epoch, count): (i32, u64) = (epoch.parse().expect("an epoch"), count.parse().expect("a count"));
        log.begin_epoch(epoch);
        for first in (0..count).step_by(batch as usize) {
            log.append(epoch, first..count.min(first + batch));
        }
    }
    log.delete_before(argument(command, "start").unwrap_or(0));
    log
}
