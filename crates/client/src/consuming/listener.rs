//! The application's code in a rebalance.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};

use klamm_client_core::TopicPartition;
use klamm_client_core::group::{self, GroupConsumer, RebalancingMember};

use super::member::Member;
use crate::error::{BoxError, Error, ErrorKind};

/// Called when the partitions of a member change. Set it with
/// [`set_rebalance_listener`](crate::KafkaConsumer::set_rebalance_listener).
///
/// The functions run inside `poll`, `recv`, `unsubscribe` and `close`, that is, after the application has dealt with all
/// earlier records. Heartbeats continue meanwhile, for at most `max.poll.interval.ms`. That call returns their errors. If its
/// future is dropped while one of them runs, the next poll calls the function again.
///
/// ```
/// # async fn example(consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
/// use klamm_client::{BoxError, Member, RebalanceListener, TopicPartition};
///
/// /// Commits what was processed before another member continues there.
/// struct CommitFirst;
///
/// impl RebalanceListener for CommitFirst {
///     async fn revoked(&mut self, member: &mut Member<'_>, _: &[TopicPartition]) -> Result<(), BoxError> {
///         Ok(member.commit().await?)
///     }
/// }
///
/// consumer.set_rebalance_listener(CommitFirst);
/// # Ok(()) }
/// ```
#[expect(unused_variables, reason = "the names are documentation")]
pub trait RebalanceListener: Send + 'static {
    /// The member has new partitions, of which it has returned no records yet. Called after each rebalance, also without new
    /// partitions. An application that stores offsets itself seeks here.
    ///
    /// After an error, the consumer returns no records, and the next poll calls this function again.
    fn assigned(
        &mut self,
        member: &mut Member<'_>,
        partitions: &[TopicPartition],
    ) -> impl Future<Output = Result<(), BoxError>> + Send {
        async { Ok(()) }
    }

    /// The member is about to give up these partitions. Others get them when this function has ended, also with an error, so it
    /// can still commit. With the classic protocol and an eager assignor, all partitions are revoked before each rebalance.
    fn revoked(
        &mut self,
        member: &mut Member<'_>,
        partitions: &[TopicPartition],
    ) -> impl Future<Output = Result<(), BoxError>> + Send {
        async { Ok(()) }
    }

    /// The group has removed the member, for example after `max.poll.interval.ms` without a poll. Others may read these
    /// partitions already, so commits fail, and [`revoked`](RebalanceListener::revoked) is not called. The member joins again.
    fn lost(
        &mut self,
        member: &mut Member<'_>,
        partitions: &[TopicPartition],
    ) -> impl Future<Output = Result<(), BoxError>> + Send {
        async { Ok(()) }
    }
}

/// The first error of a listener that no poll has returned.
#[derive(Clone, Default)]
pub struct Failure(Arc<Mutex<Option<Error>>>);

impl Failure {
    pub fn check(&self) -> Result<(), Error> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).take().map_or(Ok(()), Err)
    }

    fn note(&self, member: &mut RebalancingMember<'_>, function: &str, result: Result<(), BoxError>) {
        let Err(cause) = result else { return };
        let error = match cause.downcast::<Error>() {
            Ok(own) => *own,
            Err(cause) => Error::caused(
                ErrorKind::Listener,
                format_args!("the rebalance listener has failed in `{function}`"),
                cause,
            ),
        };
        self.0.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert(error);
        member.interrupt();
    }
}

/// Gives the same listener to the engine of each subscription.
pub type Install = Box<dyn Fn(&mut GroupConsumer) + Send + Sync>;

pub fn installer(listener: impl RebalanceListener, failure: Failure) -> Install {
    let listener = Arc::new(tokio::sync::Mutex::new(listener));
    Box::new(move |engine| {
        engine.set_rebalance_listener(Adapter { listener: listener.clone(), failure: failure.clone() })
    })
}

struct Adapter<L> {
    listener: Arc<tokio::sync::Mutex<L>>,
    failure: Failure,
}

/// Each function of the engine's listener calls the application's function of the same name.
macro_rules! forward {
    ($($function:ident),*) => {$(
        async fn $function(&mut self, member: &mut RebalancingMember<'_>, partitions: &BTreeSet<TopicPartition>) {
            let partitions: Vec<TopicPartition> = partitions.iter().cloned().collect();
            let result = self.listener.lock().await.$function(&mut Member(member.consumer()), &partitions).await;
            self.failure.note(member, stringify!($function), result);
        }
    )*};
}

impl<L: RebalanceListener> group::RebalanceListener for Adapter<L> {
    forward!(assigned, revoked, lost);
}
