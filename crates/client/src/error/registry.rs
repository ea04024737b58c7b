//! Errors of the Schema Registry, and how they pass through serializers.
//!
//! A serializer is synchronous. If it needs the registry, it starts a lookup and returns an error that contains it. Producers
//! and consumers await the lookup and call the serializer again, so they do nothing for serializers that never fail.

use std::fmt;
use std::time::Duration;

#[cfg(feature = "registry")]
use klamm_client_core::registry::{Cause, Miss, RegistryFault};
use klamm_client_core::runtime::BoxFuture;

use super::{BoxError, Error, ErrorKind, OfRegistry, Result};

impl Error {
    /// The `error_code` of the Schema Registry's response, if there is one.
    pub fn registry_code(&self) -> Option<i32> {
        self.0.registry.as_ref()?.code
    }

    /// A serializer or deserializer has failed. An error of the registry keeps its kind, also inside a wrapper's error.
    pub(crate) fn of_serializer(kind: ErrorKind, doing: impl fmt::Display, cause: BoxError) -> Error {
        let inner = Error::of_registry_in(&cause).cloned();
        let mut error = Error::caused(kind, &doing, cause);
        if let Some(Error(inner)) = inner {
            error.0.kind = inner.kind;
            error.0.remedy = inner.remedy;
            error.0.registry = inner.registry.map(|it| OfRegistry { doing: doing.to_string(), ..it });
        }
        error
    }

    fn of_registry_in(cause: &BoxError) -> Option<&Error> {
        let first: &(dyn std::error::Error + 'static) = &**cause;
        let mut causes = std::iter::successors(Some(first), |cause| cause.source());
        causes.find_map(|cause| cause.downcast_ref::<Error>().filter(|it| it.0.registry.is_some()))
    }

    /// For `klamm-streams`: the lookup after which a serializer that has returned this error can be called again.
    #[doc(hidden)]
    pub fn lookup_in(cause: &BoxError) -> Option<BoxFuture<'static, Result<()>>> {
        Error::of_registry_in(cause)?.0.registry.as_ref()?.lookup.as_ref().map(|lookup| lookup())
    }

    /// For `klamm-streams`: the error in that of a serializer, if the registry, a schema or a setting has caused it, and not
    /// the data.
    #[doc(hidden)]
    pub fn apart_from_data(cause: &BoxError) -> Option<&Error> {
        Error::of_registry_in(cause)
            .filter(|error| error.0.registry.as_ref().is_some_and(|it| !it.is_of_record))
    }

    pub(crate) fn has_lookup(&self) -> bool {
        self.0.registry.as_ref().is_some_and(|it| it.lookup.is_some())
    }

    /// Waits for the lookup in this error, at most for `timeout`.
    ///
    /// # Errors
    /// This error if it has no lookup, or that of the lookup.
    pub(crate) async fn await_lookup(self, timeout: Duration) -> Result<()> {
        let Some(OfRegistry { lookup: Some(lookup), doing, .. }) = &self.0.registry else { return Err(self) };
        let Ok(Err(failed)) = tokio::time::timeout(timeout, lookup()).await else { return Ok(()) };
        let mut error = Error::of_serializer(failed.kind(), doing, failed.into());
        error.0.topic = self.0.topic;
        error.0.partition = self.0.partition;
        error.0.offset = self.0.offset;
        Err(error)
    }

    /// Repeats the call that has returned this error until it needs no further lookup, at most for `timeout`.
    pub(crate) async fn repeat<T>(mut self, timeout: Duration, call: impl Fn() -> Result<T>) -> Result<T> {
        let started = tokio::time::Instant::now();
        loop {
            self.await_lookup(timeout.saturating_sub(started.elapsed())).await?;
            self = match call() {
                Err(error) if error.has_lookup() => error,
                result => return result,
            };
            if started.elapsed() >= timeout {
                // A caller that keeps a lookup counts as waiting for it, and the next call would not get its fault.
                self.0.registry = Some(OfRegistry::default());
                self.0.source = None;
                self.0.message += &format!(" after {} ms (max.block.ms)", timeout.as_millis());
                return Err(self);
            }
        }
    }
}

#[cfg(feature = "registry")]
impl Error {
    /// `role` is the kind for faults of the data or the schema: `Serialization`, `Deserialization`, `Config` or `Registry`.
    pub(crate) fn of_registry(fault: RegistryFault, role: ErrorKind) -> Error {
        let kind = match (fault.cause, role) {
            (Cause::Settings, _) => ErrorKind::Config,
            (Cause::Unreachable, _) => ErrorKind::Connection,
            (Cause::TimedOut, _) => ErrorKind::Timeout,
            (Cause::Tls | Cause::Status(401), _) => ErrorKind::Authentication,
            (Cause::Status(403), _) => ErrorKind::Authorization,
            // Applications skip records after this kind.
            (_, ErrorKind::Deserialization) if fault.is_of_record() => role,
            (_, ErrorKind::Deserialization) => ErrorKind::Registry,
            (Cause::Status(404), ErrorKind::Registry) if fault.code.is_some() => ErrorKind::NotFound,
            (Cause::Data | Cause::Schema, _) => role,
            (Cause::Status(404 | 409 | 422), _) if fault.code.is_some() => role,
            _ => ErrorKind::Registry,
        };
        let mut error = Error::new(kind, &fault);
        error.0.remedy = if fault.is_retriable() { super::Remedy::Retry } else { super::Remedy::None };
        // A serializer's own schema is missing for all records.
        let is_of_record =
            fault.cause == Cause::Data || (role == ErrorKind::Deserialization && fault.is_of_record());
        error.0.registry = Some(OfRegistry { code: fault.code, is_of_record, ..OfRegistry::default() });
        error
    }

    /// What a serializer or deserializer returns.
    #[cfg_attr(not(any(feature = "avro", feature = "json-schema", feature = "protobuf")), expect(dead_code))]
    pub(crate) fn of_miss(miss: Miss, role: ErrorKind) -> BoxError {
        let mut error = Error::new(ErrorKind::Timeout, &miss);
        let lookup = match miss {
            Miss::Failed(fault) => return Error::of_registry(fault, role).into(),
            Miss::Pending(lookup) => lookup,
        };
        let lookup: super::Lookup = std::sync::Arc::new(move || {
            let ended = lookup.clone().wait();
            Box::pin(async move { ended.await.map_err(|fault| Error::of_registry(fault, role)) })
        });
        error.0.remedy = super::Remedy::Retry;
        error.0.registry = Some(OfRegistry { lookup: Some(lookup), ..OfRegistry::default() });
        error.into()
    }
}
