//! Connectors without their types, so that the worker is compiled once for all of them. The functions are those of
//! [`Connector`], [`Source`] and [`Sink`].

use klamm_base::TopicPartition;

use super::action::Action;
use super::connector::{Connector, Tasks};
use super::context::{Context, LocalFuture};
use super::sink::Sink;
use super::source::{Batch, Paused, Receipt, Source};
use crate::failure::Failure;
use crate::offsets::{SinkOffsets, SourceOffset};
use crate::record::SinkRecord;
use crate::settings::{Problem, Settings};

/// The future of a function that can fail.
pub type Attempt<'a, T = ()> = LocalFuture<'a, Result<T, Failure>>;

/// [`Connector::act`] as a function.
pub type Act = for<'a> fn(&'a Action, &'a Settings, &'a Context) -> Attempt<'a, serde_json::Value>;

type Plan = for<'a> fn(&'a Settings, &'a Context, &'a Tasks) -> Attempt<'a>;
type Open<T> = for<'a> fn(&'a Settings, &'a Context) -> Attempt<'a, Box<T>>;

/// The functions of a connector that need no task.
#[derive(Clone, Copy)]
pub struct ConnectorFunctions {
    pub check: fn(&Settings) -> Vec<Problem>,
    pub probe: for<'a> fn(&'a Settings, &'a Context) -> LocalFuture<'a, Vec<Problem>>,
    pub alter_offsets: for<'a> fn(&'a Settings, &'a Context, &'a [SourceOffset]) -> Attempt<'a, bool>,
    pub plan: Plan,
    pub direction: Direction,
}

/// Further functions that need no task. Unlike [`ConnectorFunctions`], it can grow without breaking other crates.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct ConnectorExtensions {
    pub warnings: fn(&Settings) -> Vec<Problem>,
    pub act: Act,
    /// [`Sink::READS_COMMITTED`]; false for a source.
    pub reads_committed: bool,
}

impl ConnectorExtensions {
    pub(super) fn of<T: Connector>() -> ConnectorExtensions {
        ConnectorExtensions {
            warnings: T::warnings,
            act: |action, settings, context| Box::pin(T::act(action, settings, context)),
            reads_committed: false,
        }
    }

    pub(super) fn of_sink<T: Sink>() -> ConnectorExtensions {
        ConnectorExtensions { reads_committed: T::READS_COMMITTED, ..ConnectorExtensions::of::<T>() }
    }
}

/// What only sources or only sinks have.
#[derive(Clone, Copy)]
pub enum Direction {
    Source {
        open: Open<dyn SourceTask>,
        supports_exactly_once: fn(&Settings) -> bool,
        defines_transactions: bool,
    },
    Sink {
        open: Open<dyn SinkTask>,
        flushes_cheaply: bool,
    },
}

impl ConnectorFunctions {
    pub(super) fn of_source<T: Source>() -> ConnectorFunctions {
        let direction = Direction::Source {
            open: |settings, context| {
                Box::pin(async { Ok(Box::new(T::open(settings, context).await?) as _) })
            },
            supports_exactly_once: T::supports_exactly_once,
            defines_transactions: T::DEFINES_TRANSACTIONS,
        };
        ConnectorFunctions::of_connector::<T>(
            |settings, context, tasks| Box::pin(T::plan(settings, context, tasks)),
            direction,
        )
    }

    pub(super) fn of_sink<T: Sink>() -> ConnectorFunctions {
        let direction = Direction::Sink {
            open: |settings, context| {
                Box::pin(async { Ok(Box::new(T::open(settings, context).await?) as _) })
            },
            flushes_cheaply: T::FLUSHES_CHEAPLY,
        };
        ConnectorFunctions::of_connector::<T>(
            |settings, context, tasks| Box::pin(T::plan(settings, context, tasks)),
            direction,
        )
    }

    fn of_connector<T: Connector>(plan: Plan, direction: Direction) -> ConnectorFunctions {
        ConnectorFunctions {
            check: T::check,
            probe: |settings, context| Box::pin(T::probe(settings, context)),
            alter_offsets: |settings, context, changes| {
                Box::pin(T::alter_offsets(settings, context, changes))
            },
            plan,
            direction,
        }
    }
}

/// A task of any source.
pub trait SourceTask {
    fn poll<'a>(&'a mut self, batch: &'a mut Batch) -> Attempt<'a>;
    fn delivered<'a>(&'a mut self, receipts: &'a [Receipt]) -> Attempt<'a>;
    fn committed<'a>(&'a mut self, offsets: &'a [SourceOffset]) -> Attempt<'a>;
    fn paused(&mut self) -> Attempt<'_, Paused> {
        Box::pin(async { Ok(Paused::Stay) })
    }
    fn close(self: Box<Self>) -> LocalFuture<'static, ()>;
}

impl<T: Source> SourceTask for T {
    fn poll<'a>(&'a mut self, batch: &'a mut Batch) -> Attempt<'a> {
        Box::pin(Source::poll(self, batch))
    }

    fn delivered<'a>(&'a mut self, receipts: &'a [Receipt]) -> Attempt<'a> {
        Box::pin(Source::delivered(self, receipts))
    }

    fn committed<'a>(&'a mut self, offsets: &'a [SourceOffset]) -> Attempt<'a> {
        Box::pin(Source::committed(self, offsets))
    }

    fn paused(&mut self) -> Attempt<'_, Paused> {
        Box::pin(Source::paused(self))
    }

    fn close(self: Box<Self>) -> LocalFuture<'static, ()> {
        Box::pin(Connector::close(*self))
    }
}

/// A task of any sink.
pub trait SinkTask {
    fn writes_in_put(&self) -> bool {
        false
    }
    fn assigned<'a>(
        &'a mut self,
        partitions: &'a [TopicPartition],
        offsets: &'a mut SinkOffsets,
    ) -> Attempt<'a>;
    fn tracks_gaps(&self) -> bool {
        false
    }
    fn missed<'a>(&'a mut self, _partitions: &'a [TopicPartition]) -> Attempt<'a> {
        Box::pin(async { Ok(()) })
    }
    fn put(&mut self, records: Vec<SinkRecord>) -> Attempt<'_>;
    fn flush<'a>(&'a mut self, offsets: &'a mut SinkOffsets) -> Attempt<'a>;
    fn finish(&mut self) -> Attempt<'_> {
        Box::pin(async { Ok(()) })
    }
    fn drain(&mut self) -> Attempt<'_> {
        Box::pin(async { Ok(()) })
    }
    fn revoked<'a>(&'a mut self, partitions: &'a [TopicPartition]) -> Attempt<'a>;
    fn close(self: Box<Self>) -> LocalFuture<'static, ()>;
}

impl<T: Sink> SinkTask for T {
    fn writes_in_put(&self) -> bool {
        T::WRITES_IN_PUT
    }

    fn assigned<'a>(
        &'a mut self,
        partitions: &'a [TopicPartition],
        offsets: &'a mut SinkOffsets,
    ) -> Attempt<'a> {
        Box::pin(Sink::assigned(self, partitions, offsets))
    }

    fn tracks_gaps(&self) -> bool {
        Sink::tracks_gaps(self)
    }

    fn missed<'a>(&'a mut self, partitions: &'a [TopicPartition]) -> Attempt<'a> {
        Box::pin(Sink::missed(self, partitions))
    }

    fn put(&mut self, records: Vec<SinkRecord>) -> Attempt<'_> {
        Box::pin(Sink::put(self, records))
    }

    fn flush<'a>(&'a mut self, offsets: &'a mut SinkOffsets) -> Attempt<'a> {
        Box::pin(Sink::flush(self, offsets))
    }

    fn finish(&mut self) -> Attempt<'_> {
        Box::pin(Sink::finish(self))
    }

    fn drain(&mut self) -> Attempt<'_> {
        Box::pin(Sink::drain(self))
    }

    fn revoked<'a>(&'a mut self, partitions: &'a [TopicPartition]) -> Attempt<'a> {
        Box::pin(Sink::revoked(self, partitions))
    }

    fn close(self: Box<Self>) -> LocalFuture<'static, ()> {
        Box::pin(Connector::close(*self))
    }
}
