//! The client's serializers as a codec. One that needs the Schema Registry returns a lookup as its error; then the thread
//! waits for it, and calls again.

use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::time::{Duration, Instant};
use std::{fmt, thread};

use bytes::Bytes;
use klamm_client::{BoxError, Deserializer, Error, ErrorKind, Origin, Serializer};
use klamm_streams_task::{DataFault, Headers};

use super::codec::{Coding, Field};

/// Maximum time for which a thread waits for a lookup, which goes on afterwards. Meanwhile the thread can neither close nor
/// release its tasks, and the client's timeouts and retries add up to minutes.
const WAIT_MAX: Duration = Duration::from_secs(10);
/// Values of the registry's `error_code`.
const SUBJECT_NOT_FOUND: i32 = 40401;
const SCHEMA_NOT_FOUND: i32 = 40403;

pub struct Serializers<S, D>(pub S, pub D);

impl<T, S: Serializer<T>, D: Deserializer<T>> Coding<T> for Serializers<S, D> {
    fn encode(&self, field: Field<'_>, data: &T, out: &mut Vec<u8>) -> Result<bool, DataFault> {
        let start = out.len();
        loop {
            let result = match field.is_key {
                true => self.0.serialize_key(field.topic, data).map(|bytes| out.extend_from_slice(&bytes)),
                false => self.0.serialize_into(field.topic, data, out),
            };
            let Err(cause) = result else { return Ok(true) };
            out.truncate(start);
            await_registry(field, cause)?;
        }
    }

    fn decode(&self, field: Field<'_>, bytes: Option<&Bytes>, headers: &Headers) -> Result<T, DataFault> {
        let origin = Origin::new(field.topic, field.is_key, headers.as_slice());
        let bytes = field.required::<T>(bytes)?;
        loop {
            match self.1.deserialize_from(&origin, bytes) {
                Ok(data) => return Ok(data),
                Err(cause) => await_registry(field, cause)?,
            }
        }
    }
}

/// Returns `Ok` if the call can be repeated.
#[cold]
fn await_registry(field: Field<'_>, cause: BoxError) -> Result<(), DataFault> {
    let Some(lookup) = Error::lookup_in(&cause) else { return Err(fault(field, cause)) };
    match block_on(lookup, WAIT_MAX) {
        Some(result) => result.map_err(|failure| fault(field, failure.into())),
        // The cause is dropped: while it exists, it counts as waiting, and the next call would not get the lookup's fault.
        None => {
            let text = format!("{}: {cause} after {} s", place(field), WAIT_MAX.as_secs());
            Err(DataFault::Transient(text.into()))
        }
    }
}

/// A fault of the registry, a schema or a setting is never that of the record.
fn fault(field: Field<'_>, cause: BoxError) -> DataFault {
    let Some(error) = Error::apart_from_data(&cause) else {
        return DataFault::Bad(Box::new(InField { name: field.name(), cause }));
    };
    let hint = match error.registry_code() {
        Some(SUBJECT_NOT_FOUND | SCHEMA_NOT_FOUND) if error.kind() == ErrorKind::Serialization => {
            "; register the schema, or set auto.register.schemas=true"
        }
        _ => "",
    };
    let kind = if error.is_retriable() { DataFault::Transient } else { DataFault::Refused };
    kind(format!("{}: {cause}{hint}", place(field)).into())
}

fn place(field: Field<'_>) -> String {
    format!("a {} of topic {}", field.name(), field.topic)
}

/// `None` after the limit. Lookups run on the client's own thread, so this cannot block the runtime that they need.
fn block_on<T>(future: impl Future<Output = T>, limit: Duration) -> Option<T> {
    struct Unpark(thread::Thread);

    impl Wake for Unpark {
        fn wake(self: Arc<Self>) {
            self.0.unpark();
        }
    }

    let waker = Waker::from(Arc::new(Unpark(thread::current())));
    let start = Instant::now();
    // A task whose budget is used up is woken only after it has returned to its runtime.
    let mut future = pin!(tokio::task::unconstrained(future));
    loop {
        match future.as_mut().poll(&mut Context::from_waker(&waker)) {
            Poll::Ready(output) => return Some(output),
            Poll::Pending => thread::park_timeout(limit.checked_sub(start.elapsed())?),
        }
    }
}

/// The serializer's error is its source.
#[derive(Debug)]
struct InField {
    name: &'static str,
    cause: BoxError,
}

impl fmt::Display for InField {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}: {}", self.name, self.cause)
    }
}

impl std::error::Error for InField {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        Some(&*self.cause)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lookup_without_an_answer_releases_the_thread() {
        assert_eq!(block_on(std::future::pending::<()>(), Duration::from_millis(1)), None);
    }
}
