//! The state machine of a member (Kafka: `StreamsGroupHeartbeatRequestManager`). Times count from its creation.
//!
//! | Stage | Event | Next stage | Effect |
//! |---|---|---|---|
//! | Joining, Member | heartbeat is due | same | a request; Joining sends epoch 0 and the topology |
//! | Joining, Member | response | Member | new epoch, target, endpoints and statuses |
//! | Joining, Member | no response, or a retriable error | same | another heartbeat after a pause; the target is in doubt |
//! | Member | FENCED_MEMBER_EPOCH, UNKNOWN_MEMBER_ID, GROUP_ID_NOT_FOUND | Lost | the thread drops its tasks without a commit |
//! | Joining | the first two of these; for a while UNRELEASED_INSTANCE_ID | Joining | another heartbeat after a pause |
//! | Joining, Member | no poll for `max.poll.interval.ms` | Lost | a request that leaves |
//! | Joining, Member | another error, or a fatal status | Failed | each poll returns the reason |
//! | Joining, Member, Lost | the thread has dropped its tasks | Joining | a response on its way is ignored |
//! | any | leave | Left | a request that leaves, if one was ever sent |
//!
//! The coordinator gives a task to another member as soon as a heartbeat omits it. So a heartbeat names all tasks that the
//! thread has or may still start: those that it owns, those of its last poll, and the target.

use std::sync::Arc;
use std::time::Duration;

use klamm_base::ErrorCode;
use klamm_client_core::ClientFault;
use klamm_client_core::group::GroupMetadata;
use klamm_wire::{StreamsGroupHeartbeatRequest as Request, StreamsGroupHeartbeatResponse as Response};

use super::statuses::Statuses;
use super::tasks::{self, Endpoints, TaskOffsets, Tasks};

/// Time between heartbeats while the group creates topics or delays its first assignment.
const STARTING_INTERVAL: Duration = Duration::from_millis(250);

/// What a thread has to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// Commit and close all other tasks, start these, and call `Member::own`.
    Assigned(Tasks),
    /// Other members may have the tasks. Abort the transaction, drop all tasks, and call `Member::rejoin`.
    Lost,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Stage {
    Joining,
    Member,
    Lost,
    Failed(String),
    Left,
}

pub struct Options {
    /// The first request, without tasks and offsets.
    pub join: Request,
    /// Number of tasks of each subtopology.
    pub task_counts: Vec<i32>,
    pub poll_interval_max: Duration,
    /// Maximum time for the broker to create internal topics, or to release the instance id.
    pub start_timeout: Duration,
    /// First and longest pause after a failure.
    pub backoff: (Duration, Duration),
}

#[derive(Default)]
struct Assignment {
    /// `None` until the coordinator has sent one.
    target: Option<Tasks>,
    /// The target that a poll has returned last.
    polled: Option<Tasks>,
    owned: Tasks,
    /// A response may have been lost, and with it a target.
    is_in_doubt: bool,
    /// The tasks of the last heartbeat.
    reported: Tasks,
}

#[derive(Default)]
struct Pace {
    polled: Duration,
    sent: Duration,
    next: Duration,
    failures: u32,
    /// Since when another member has the instance id.
    unreleased: Option<Duration>,
    /// The response to the last request still counts.
    is_awaited: bool,
    has_sent: bool,
    /// The time before which changed offsets are not sent.
    next_offsets: Duration,
    sent_offsets: Option<TaskOffsets>,
}

pub struct Machine {
    options: Options,
    stage: Stage,
    /// After a loss it stays that of the lost tasks, so that their commits are refused.
    epoch: i32,
    assignment: Assignment,
    offsets: TaskOffsets,
    endpoints: (i32, Arc<Endpoints>),
    statuses: Statuses,
    pace: Pace,
}

impl Assignment {
    fn claimed(&self) -> Tasks {
        [&self.target, &self.polled].into_iter().flatten().fold(self.owned.clone(), Tasks::with)
    }
}

impl Machine {
    pub fn new(options: Options) -> Machine {
        Machine {
            options,
            stage: Stage::Joining,
            epoch: 0,
            assignment: Assignment::default(),
            offsets: TaskOffsets::default(),
            endpoints: (-1, Arc::default()),
            statuses: Statuses::default(),
            pace: Pace::default(),
        }
    }

    /// Notes that the thread makes progress. Each target is returned once, and a loss until [`Machine::rejoin`].
    pub fn poll(&mut self, now: Duration) -> Result<Option<Change>, String> {
        self.pace.polled = now;
        let Assignment { target, polled, owned, .. } = &mut self.assignment;
        match &self.stage {
            Stage::Failed(reason) => Err(reason.clone()),
            Stage::Lost => Ok(Some(Change::Lost)),
            Stage::Member if target != polled => {
                if let Some(earlier) = std::mem::replace(polled, target.clone()) {
                    *owned = earlier.with(owned);
                }
                Ok(target.clone().map(Change::Assigned))
            }
            Stage::Joining | Stage::Member | Stage::Left => Ok(None),
        }
    }

    /// Whether a poll would return a change or an error.
    pub fn has_change(&self) -> bool {
        match self.stage {
            Stage::Failed(_) | Stage::Lost => true,
            Stage::Member => self.assignment.target != self.assignment.polled,
            Stage::Joining | Stage::Left => false,
        }
    }

    pub fn is_lost(&self) -> bool {
        self.stage == Stage::Lost
    }

    /// Whether the target may be outdated. Kafka sends each assignment only once, even if that response is lost.
    pub fn is_in_doubt(&self) -> bool {
        self.assignment.is_in_doubt
    }

    pub fn own(&mut self, tasks: Tasks) {
        if self.stage == Stage::Member {
            self.assignment.owned = tasks;
        }
    }

    pub fn set_offsets(&mut self, offsets: TaskOffsets) {
        self.offsets = offsets;
    }

    pub fn rejoin(&mut self, now: Duration) {
        if matches!(self.stage, Stage::Joining | Stage::Member | Stage::Lost) {
            self.stage = Stage::Joining;
            self.assignment = Assignment::default();
            self.endpoints.0 = -1;
            self.pace = Pace { polled: now, has_sent: self.pace.has_sent, ..Pace::default() };
        }
    }

    pub fn metadata(&self) -> GroupMetadata {
        let Request { group_id, member_id, instance_id, .. } = &self.options.join;
        GroupMetadata {
            group_id: group_id.clone(),
            generation_id: self.epoch,
            member_id: member_id.clone(),
            group_instance_id: instance_id.clone(),
        }
    }

    pub fn is_starting(&self) -> bool {
        self.statuses.is_starting()
    }

    pub fn endpoints(&self) -> Arc<Endpoints> {
        self.endpoints.1.clone()
    }

    /// The time at which [`Machine::request`] should be called. `None`: not before the thread has acted.
    pub fn due(&self) -> Option<Duration> {
        let is_urgent = self.pace.failures == 0 && self.assignment.claimed() != self.assignment.reported;
        let next = if is_urgent { Duration::ZERO } else { self.pace.next };
        matches!(self.stage, Stage::Joining | Stage::Member).then(|| next.min(self.idle_until()))
    }

    fn idle_until(&self) -> Duration {
        self.pace.polled + self.options.poll_interval_max
    }

    /// The request that is due. Its result must be given to [`Machine::answered`] before the next call.
    pub fn request(&mut self, now: Duration) -> Option<Request> {
        self.due().filter(|due| *due <= now)?;
        if now >= self.idle_until() {
            tracing::warn!("A thread has made no progress within max.poll.interval.ms, and leaves the group");
            self.stage = Stage::Lost;
            self.pace.is_awaited = false;
            return self.last_request();
        }
        let mut request = match self.stage {
            Stage::Joining => self.options.join.clone(),
            _ => self.plain_request(self.epoch),
        };
        // Without them, the coordinator would fence the member after a lost response.
        let claimed = self.assignment.claimed();
        request.active_tasks = Some(tasks::ids_to_wire(&claimed.active));
        request.standby_tasks = Some(tasks::ids_to_wire(&claimed.standby));
        request.warmup_tasks = Some(Vec::new());
        request.endpoint_information_epoch = self.endpoints.0;
        let is_time = now >= self.pace.next_offsets || claimed != self.assignment.reported;
        if self.pace.sent_offsets.as_ref().is_none_or(|sent| is_time && *sent != self.offsets) {
            request.task_offsets = Some(tasks::offsets_to_wire(&self.offsets.positions));
            request.task_end_offsets = Some(tasks::offsets_to_wire(&self.offsets.ends));
            self.pace.sent_offsets = Some(self.offsets.clone());
            self.pace.next_offsets = Duration::MAX;
        }
        self.assignment.reported = claimed;
        self.pace.sent = now;
        self.pace.is_awaited = true;
        self.pace.has_sent = true;
        Some(request)
    }

    fn plain_request(&self, member_epoch: i32) -> Request {
        let GroupMetadata { group_id, member_id, group_instance_id: instance_id, .. } = self.metadata();
        Request { group_id, member_id, member_epoch, instance_id, ..Request::default() }
    }

    /// A static member keeps its tasks until its session expires.
    fn last_request(&self) -> Option<Request> {
        self.pace
            .has_sent
            .then(|| self.plain_request(if self.options.join.instance_id.is_some() { -2 } else { -1 }))
    }

    pub fn leave(&mut self) -> Option<Request> {
        self.pace.is_awaited = false;
        let earlier = std::mem::replace(&mut self.stage, Stage::Left);
        self.last_request().filter(|_| earlier != Stage::Left)
    }

    pub fn answered(&mut self, now: Duration, result: Result<Response, ClientFault>) {
        if !std::mem::take(&mut self.pace.is_awaited) {
            return;
        }
        let checked = result.and_then(|response| {
            ClientFault::check(response.error_code, response.error_message.clone()).map(|()| response)
        });
        let outcome = match checked {
            Ok(response) => self.accept(now, response),
            Err(fault) => self.refused(now, &fault),
        };
        if let Err(reason) = outcome {
            self.stage = Stage::Failed(reason);
        }
    }

    fn accept(&mut self, now: Duration, response: Response) -> Result<(), String> {
        let millis = |ms: i32| Duration::from_millis(u64::try_from(ms).unwrap_or(0));
        let interval = millis(response.heartbeat_interval_ms.max(1));
        if let Some(statuses) = response.status {
            self.statuses.update(statuses, now);
        }
        if let Some(reason) = self.statuses.fatal(now, interval, self.options.start_timeout) {
            return Err(reason);
        }
        if let (Some(active), Some(standby)) = (&response.active_tasks, &response.standby_tasks) {
            let read = |ids| tasks::ids_from_wire(ids, &self.options.task_counts);
            self.assignment.target = Some(Tasks { active: read(active)?, standby: read(standby)? });
            self.assignment.is_in_doubt = false;
        }
        if response.warmup_tasks.is_some_and(|tasks| !tasks.is_empty()) {
            tracing::warn!("The group has assigned warm-up tasks, which this library does not run");
        }
        self.endpoints.0 = response.endpoint_information_epoch;
        if let Some(endpoints) = response.partitions_by_user_endpoint {
            self.endpoints.1 = Arc::new(Endpoints::of(endpoints));
        }
        let pause = if self.statuses.is_starting() { interval.min(STARTING_INTERVAL) } else { interval };
        let pace = &mut self.pace;
        pace.next = pace.sent + pause;
        pace.failures = 0;
        pace.next_offsets = pace.next_offsets.min(pace.sent + millis(response.task_offset_interval_ms));
        self.stage = Stage::Member;
        self.epoch = response.member_epoch;
        Ok(())
    }

    fn refused(&mut self, now: Duration, fault: &ClientFault) -> Result<(), String> {
        let is_fenced =
            matches!(fault.error_code(), Some(ErrorCode::FencedMemberEpoch | ErrorCode::UnknownMemberId));
        // The group can be deleted once the session of its last member has expired.
        let is_deleted = fault.error_code() == Some(ErrorCode::GroupIdNotFound);
        if (is_fenced || is_deleted) && self.stage == Stage::Member {
            tracing::warn!("The group has removed a thread, which joins again: {fault}");
            self.stage = Stage::Lost;
        } else if is_fenced || fault.is_retriable() || self.awaits_release(now, fault) {
            self.assignment.is_in_doubt |= !fault.is_unsent();
            let (first, longest) = self.options.backoff;
            self.pace.next = now + first.saturating_mul(1 << self.pace.failures.min(16)).min(longest);
            self.pace.failures = self.pace.failures.saturating_add(1);
            self.pace.sent_offsets = None;
        } else {
            return Err(explain(&self.options.join.group_id, fault));
        }
        Ok(())
    }

    /// A static member that has crashed keeps its instance id until its session expires.
    fn awaits_release(&mut self, now: Duration, fault: &ClientFault) -> bool {
        if fault.error_code() != Some(ErrorCode::UnreleasedInstanceId) || self.stage != Stage::Joining {
            return false;
        }
        let since = *self.pace.unreleased.get_or_insert_with(|| {
            tracing::warn!(
                "A thread waits until the session of another with its group.instance.id expires: {fault}"
            );
            now
        });
        now - since < self.options.start_timeout
    }
}

fn explain(group_id: &str, fault: &ClientFault) -> String {
    const UNSUPPORTED: &str = "the cluster has no streams groups, which need Klamm or Kafka 4.2; with group.protocol=none, \
                               one process runs all tasks";
    let advice = match fault.error_code() {
        _ if matches!(fault, ClientFault::UnsupportedVersion { .. }) => UNSUPPORTED,
        Some(ErrorCode::UnsupportedVersion) => UNSUPPORTED,
        Some(ErrorCode::InvalidRequest) if fault.to_string().contains("Topology updates") => {
            "the group has another topology; stop all instances and call Streams::upgrade"
        }
        Some(ErrorCode::InvalidRequest) if fault.to_string().contains("another topology") => {
            "members that have crashed or have a group.instance.id stay until their sessions expire"
        }
        Some(ErrorCode::GroupIdNotFound) => {
            "stop the members of another kind of group that has this application.id"
        }
        Some(ErrorCode::FencedInstanceId | ErrorCode::UnreleasedInstanceId) => {
            "another process has the same group.instance.id, or its session has not expired within task.timeout.ms"
        }
        _ => return format!("group {group_id} has refused a heartbeat: {fault}"),
    };
    format!("group {group_id} has refused a heartbeat: {advice} ({fault})")
}
