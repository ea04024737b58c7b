//! The client's serializers as a codec. One that needs the Schema Registry returns a lookup as its error; then the thread
//! waits for it, and calls again.

use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::{fmt, thread};

use bytes::Bytes;
use klamm_client::{BoxError, Deserializer, Error, Origin, Serializer};
use klamm_streams_task::{DataFault, Headers};

use super::codec::{Coding, Field};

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
        let (origin, bytes) =
            (Origin::new(field.topic, field.is_key, headers.as_slice()), field.required::<T>(bytes)?);
        loop {
            match self.1.deserialize_from(&origin, bytes) {
                Ok(data) => return Ok(data),
                Err(cause) => await_registry(field, cause)?,
            }
        }
    }
}

/// Returns `Ok` if the call can be repeated. A fault of the registry, a schema or a setting is never that of the record.
#[cold]
fn await_registry(field: Field<'_>, mut cause: BoxError) -> Result<(), DataFault> {
    if let Some(lookup) = Error::lookup_in(&cause) {
        let Err(failure) = block_on(lookup) else { return Ok(()) };
        cause = failure.into();
    }
    let kind = if Error::is_of_registry(&cause) { DataFault::Transient } else { DataFault::Bad };
    Err(kind(Box::new(InField { name: field.name(), cause })))
}

/// Lookups run on the client's own thread, and end by their timeouts, so this cannot block the runtime that they need.
fn block_on<T>(future: impl Future<Output = T>) -> T {
    struct Unpark(thread::Thread);

    impl Wake for Unpark {
        fn wake(self: Arc<Self>) {
            self.0.unpark();
        }
    }

    let waker = Waker::from(Arc::new(Unpark(thread::current())));
    // A task whose budget is used up is woken only after it has returned to its runtime.
    let mut future = pin!(tokio::task::unconstrained(future));
    loop {
        match future.as_mut().poll(&mut Context::from_waker(&waker)) {
            Poll::Ready(output) => return output,
            Poll::Pending => thread::park(),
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
