//! Aggregates records in time windows (Kafka: `KStreamWindowAggregate`, `AbstractKStreamTimeWindowAggregateProcessor`).

use klamm_streams_task::plan::{MarkId, StoreId};
use klamm_streams_task::store::Changed;
use klamm_streams_task::task::Operator;
use klamm_streams_task::{Context, Fault, Headers};

use super::aggregation::Aggregation;
use super::shapes::Windows;
use crate::data::codec::typed_box;
use crate::data::{Record, Windowed};

#[derive(Clone)]
pub struct WindowOperator<K, V, A> {
    pub parts: Aggregation<K, V, Windowed<K>, A>,
    pub windows: Windows,
    /// The largest time of the node's records. Java forgets it at a restart.
    pub observed: MarkId,
}

impl<K: Clone + 'static, V: Clone + 'static, A: Clone + 'static> WindowOperator<K, V, A> {
    /// `part` returns what `add` needs of a value, which is copied for each hopping window.
    pub fn process<U: Clone>(
        &self,
        context: &mut Context,
        record: Record<K, V>,
        part: fn(V) -> U,
        add: &impl Fn(Option<Box<A>>, U) -> Box<A>,
    ) -> Result<(), Fault> {
        let Record { key, value, timestamp_ms, headers } = record;
        let record = Record { key: Windowed { key, start_ms: 0 }, value, timestamp_ms, headers };
        let Some(mut local) = self.parts.key_to_write(context, &record.key, timestamp_ms)? else {
            return Ok(());
        };
        let closing_time = self.windows.closing_time(context.raise_mark(self.observed, timestamp_ms));
        let closed_until = self.windows.closed_until(closing_time);
        let (mut start, last) = self.windows.starts_around(timestamp_ms);
        if start <= closed_until {
            self.parts.reject(context, || record.clone().with_key(record.key.key.clone()))?;
        }
        let (record, value) = record.split();
        let headers = record.headers.clone();
        let mut record = record.join(part(value));
        while start < last {
            if start > closed_until {
                record.key.start_ms = start;
                self.update(context, &mut local, record.clone(), add)?;
            }
            start += self.windows.advance_ms();
        }
        if last > closed_until {
            record.key.start_ms = last;
            self.update(context, &mut local, record, add)?;
        }
        self.close(context, closing_time, &headers)
    }

    fn update<U>(
        &self,
        context: &mut Context,
        local: &mut [u8],
        record: Record<Windowed<K>, U>,
        add: &impl Fn(Option<Box<A>>, U) -> Box<A>,
    ) -> Result<(), Fault> {
        local[..8].copy_from_slice(&record.key.start_ms.to_be_bytes());
        let stored = &self.parts.stored;
        let (record, value) = record.split();
        let place = context.store(stored.store.id).load(local)?;
        stored.update(context, place, record, |_, total| Some(add(total, value)))
    }

    /// Emits the final results of the windows that have closed since the last call.
    fn close(&self, context: &mut Context, closing_time: i64, headers: &Headers) -> Result<(), Fault> {
        let Some(closed) = self.parts.closed else { return Ok(()) };
        let Some((first, last)) =
            newly_closed(self.windows, self.parts.last_closing_time(context), closing_time)
        else {
            return Ok(());
        };
        context.raise_mark(closed, closing_time);
        self.parts.each_closed(
            context,
            (&first.to_be_bytes(), &(last + 1).to_be_bytes()),
            &mut |context, found| {
                self.parts.emit(context, &found.key, (*typed_box(found.value), found.timestamp_ms), headers)
            },
        )
    }
}

/// The range of starts that have closed between two closing times. `None` exactly where Java keeps its last closing time.
fn newly_closed(windows: Windows, before: Option<i64>, closing_time: i64) -> Option<(i64, i64)> {
    let last = Some(windows.closed_until(closing_time)).filter(|last| *last >= 0)?;
    // The last closing time is less than the size only if the size was changed.
    let Some(emitted) = before.map(|time| windows.closed_until(time)).filter(|start| *start >= 0) else {
        return Some((0, last));
    };
    (emitted < last && windows.starts_around(emitted) != windows.starts_around(last))
        .then_some((emitted + 1, last))
}

impl<K: Clone + 'static, V: Clone + 'static, A: Clone + 'static> Operator for WindowOperator<K, V, A> {
    /// After Java, the observed time is missing or old. A window whose result was emitted must stay closed.
    fn start(&self, context: &mut Context) -> Result<(), Fault> {
        if let Some(closing_time) = self.parts.last_closing_time(context) {
            context.raise_mark(self.observed, self.windows.observed_at(closing_time));
        }
        Ok(())
    }

    fn flush(&self, context: &mut Context, store: StoreId, changed: Changed) -> Result<(), Fault> {
        self.parts.stored.flush(context, store, changed)
    }

    fn advance(&self, context: &mut Context, time: i64) -> Result<(), Fault> {
        let observed = context.raise_mark(self.observed, time.saturating_sub(self.parts.input_delay_ms));
        self.close(context, self.windows.closing_time(observed), &Headers::default())
    }
}
