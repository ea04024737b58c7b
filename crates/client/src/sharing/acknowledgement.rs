//! The application's decision about a record of a share group.

use klamm_client_core::share::AcknowledgeType;

/// What happens to a record that a [`ShareConsumer`](crate::ShareConsumer) has returned.
///
/// ```
/// use klamm_client::Acknowledgement;
///
/// fn decide(status: u16) -> Acknowledgement {
///     match status {
///         200..300 => Acknowledgement::Accept,
///         400..500 => Acknowledgement::Reject,
///         _ => Acknowledgement::Release,
///     }
/// }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Acknowledgement {
    /// The record is processed.
    Accept,
    /// The record is delivered again, to any member. At the group's delivery limit it is treated as rejected.
    Release,
    /// The record is not delivered again. It goes to the group's dead-letter topic, if there is one.
    Reject,
    /// The application needs more time: the lock begins again, and the record still needs one of the other
    /// acknowledgements. It requires `share.acknowledgement.mode=explicit`, and Kafka 4.2 or newer.
    Renew,
}

impl Acknowledgement {
    pub(super) fn into_engine(self) -> AcknowledgeType {
        match self {
            Acknowledgement::Accept => AcknowledgeType::Accept,
            Acknowledgement::Release => AcknowledgeType::Release,
            Acknowledgement::Reject => AcknowledgeType::Reject,
            Acknowledgement::Renew => AcknowledgeType::Renew,
        }
    }
}
