//! A fault of a poll, with the place that it is about.

use klamm_base::TopicPartition;

use crate::fault::ClientFault;

/// Why a poll has failed.
#[derive(Clone, Debug)]
pub struct ReadFault {
    pub fault: ClientFault,
    /// The partition that has failed. A negative index means its whole topic.
    pub partition: Option<TopicPartition>,
    pub offset: Option<i64>,
}

impl From<ClientFault> for ReadFault {
    fn from(fault: ClientFault) -> ReadFault {
        ReadFault { fault, partition: None, offset: None }
    }
}

impl From<ReadFault> for ClientFault {
    fn from(fault: ReadFault) -> ClientFault {
        fault.fault
    }
}
