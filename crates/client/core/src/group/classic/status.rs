//! State of a classic consumer that its background tasks change.

use std::sync::{Mutex, MutexGuard};

use klamm_base::ErrorCode;
use tokio::sync::Notify;
use tokio::time::Instant;

use super::member::Refusal;
use crate::fault::ClientFault;

/// The member id; empty before the coordinator has assigned one.
#[derive(Default)]
pub struct Identity {
    member_id: Mutex<String>,
}

impl Identity {
    fn lock(&self) -> MutexGuard<'_, String> {
        self.member_id.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    pub fn get(&self) -> String {
        self.lock().clone()
    }

    pub fn set(&self, member_id: String) {
        *self.lock() = member_id;
    }
}

/// What heartbeats and commits have learned about the membership in one generation. Heartbeats run in the background.
pub struct MembershipStatus {
    rejoin_reason: Mutex<Option<RejoinReason>>,
    /// A fault that only the next poll returns.
    transient_fault: Mutex<Option<ClientFault>>,
    pub changed: Notify,
    /// Time of the application's last poll.
    polled: Mutex<Instant>,
}

/// Why a member joins again.
#[derive(Clone, Debug)]
pub enum RejoinReason {
    /// Other members join or leave; this one keeps its member id.
    Rejoin,
    /// The coordinator does not know the member; `keep_id` when only its generation has ended.
    Lost {
        keep_id: bool,
    },
    Fatal(ClientFault),
}

/// What the error of a heartbeat, a commit or a round means for the membership; `None` if it continues.
pub fn rejoin_reason(error: ErrorCode) -> Option<RejoinReason> {
    match Refusal::of(error) {
        Refusal::Rejoin => Some(RejoinReason::Rejoin),
        Refusal::Lost { keep_id } => Some(RejoinReason::Lost { keep_id }),
        Refusal::Fault => {
            (error == ErrorCode::FencedInstanceId).then(|| RejoinReason::Fatal(ClientFault::refused(error)))
        }
    }
}

impl MembershipStatus {
    pub fn new() -> MembershipStatus {
        let polled = Mutex::new(Instant::now());
        MembershipStatus {
            rejoin_reason: Mutex::default(),
            transient_fault: Mutex::default(),
            changed: Notify::new(),
            polled,
        }
    }

    fn lock(&self) -> MutexGuard<'_, Option<RejoinReason>> {
        self.rejoin_reason.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    pub fn polled(&self) -> MutexGuard<'_, Instant> {
        self.polled.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    pub fn transient_fault(&self) -> MutexGuard<'_, Option<ClientFault>> {
        self.transient_fault.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    pub fn set(&self, reason: RejoinReason) {
        let mut current = self.lock();
        // A request to rejoin does not replace the loss of the membership.
        if !matches!(*current, Some(RejoinReason::Lost { .. } | RejoinReason::Fatal(_))) {
            *current = Some(reason);
        }
        self.changed.notify_one();
    }

    /// Notes the fault of a heartbeat; false when the membership has ended.
    pub fn continues_after(&self, fault: ClientFault) -> bool {
        tracing::debug!(%fault, "heartbeat failed");
        if fault.error_code() == Some(ErrorCode::GroupAuthorizationFailed) {
            *self.transient_fault() = Some(fault);
            self.changed.notify_one();
            return true;
        }
        let Some(reason) = fault.error_code().and_then(rejoin_reason) else { return true };
        let continues = matches!(reason, RejoinReason::Rejoin);
        self.set(reason);
        continues
    }

    pub fn rejoin_reason(&self) -> Option<RejoinReason> {
        self.lock().clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rejoin_does_not_replace_a_lost_membership() {
        let status = MembershipStatus::new();
        status.set(RejoinReason::Rejoin);
        assert!(matches!(status.rejoin_reason(), Some(RejoinReason::Rejoin)));
        status.set(RejoinReason::Lost { keep_id: true });
        status.set(RejoinReason::Rejoin);
        assert!(matches!(status.rejoin_reason(), Some(RejoinReason::Lost { keep_id: true })));
    }

    #[test]
    fn error_codes_decide_whether_a_member_joins_again() {
        assert!(matches!(rejoin_reason(ErrorCode::RebalanceInProgress), Some(RejoinReason::Rejoin)));
        assert!(matches!(
            rejoin_reason(ErrorCode::UnknownMemberId),
            Some(RejoinReason::Lost { keep_id: false })
        ));
        assert!(matches!(
            rejoin_reason(ErrorCode::IllegalGeneration),
            Some(RejoinReason::Lost { keep_id: true })
        ));
        assert!(matches!(rejoin_reason(ErrorCode::FencedInstanceId), Some(RejoinReason::Fatal(_))));
        for nothing in [ErrorCode::None, ErrorCode::NotCoordinator, ErrorCode::RequestTimedOut] {
            assert!(rejoin_reason(nothing).is_none());
        }
    }
}
