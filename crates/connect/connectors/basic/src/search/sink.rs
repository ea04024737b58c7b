//! The connector of a search sink, for each class of settings.

use std::marker::PhantomData;

use klamm_connect_api::{
    Connector, Context, Failure, FailureKind, LocalFuture, Problem, Setting, Settings, Sink, SinkOffsets,
    SinkRecord, TopicPartition,
};
use klamm_http::Method;

use super::cluster::Servers;
use super::options::{Dialect, IdSource, Options};
use super::outcome::ServerError;
use super::settings::{KEY_IGNORE, URLS, USERNAME};
use super::writer::Writer;

pub struct SearchSink<D> {
    pub(super) writer: Writer,
    dialect: PhantomData<D>,
}

impl<D: Dialect> Connector for SearchSink<D> {
    const SETTINGS: &'static [Setting] = D::SETTINGS;

    fn check(settings: &Settings) -> Vec<Problem> {
        match D::options(settings) {
            Ok(_) => Vec::new(),
            Err(problem) => vec![problem],
        }
    }

    fn warnings(settings: &Settings) -> Vec<Problem> {
        let Ok(options) = D::options(settings) else { return Vec::new() };
        let mut warnings = Vec::new();
        if options.ids_without_key == IdSource::Server && !options.ignores_key.is_empty() {
            let message = "the server chooses the ids, so retries and restarts duplicate documents; they do not \
                           with key.ignore=true and its default ids";
            warnings.push(Problem::new(&KEY_IGNORE, message));
        }
        if options.is_upsert {
            let message = "upserts have no versions, so a request that the server executes late can undo a later \
                           change; if each record has all fields of its document, use the write method insert";
            warnings.push(Problem::new(&D::WRITE_METHOD, message));
        }
        warnings
    }

    async fn probe(settings: &Settings, _: &Context) -> Vec<Problem> {
        let Ok(options) = D::options(settings) else { return Vec::new() };
        match log_in(&options).await {
            Ok(()) => Vec::new(),
            Err(problem) => vec![problem],
        }
    }

    async fn open(settings: &Settings, context: &Context) -> Result<SearchSink<D>, Failure> {
        Ok(SearchSink { writer: Writer::new(D::options(settings)?, context)?, dialect: PhantomData })
    }
}

impl<D: Dialect> Sink for SearchSink<D> {
    // `WRITES_IN_PUT` stays off: the worker would commit the offsets of unconfirmed records.
    const FLUSHES_CHEAPLY: bool = true;

    async fn assigned(&mut self, partitions: &[TopicPartition], _: &mut SinkOffsets) -> Result<(), Failure> {
        self.writer.assign(partitions);
        Ok(())
    }

    async fn put(&mut self, records: Vec<SinkRecord>) -> Result<(), Failure> {
        self.writer.put(records).await
    }

    async fn flush(&mut self, offsets: &mut SinkOffsets) -> Result<(), Failure> {
        self.writer.sender.unconfirmed.hold_back(offsets);
        Ok(())
    }

    async fn revoked(&mut self, partitions: &[TopicPartition]) -> Result<(), Failure> {
        self.writer.revoke(partitions);
        Ok(())
    }
}

/// Finds wrong credentials and certificates. A server that is down is no problem: the tasks wait for it.
fn log_in(options: &Options) -> LocalFuture<'_, Result<(), Problem>> {
    Box::pin(async move {
        let servers = Servers::new(&options.connection, 0).map_err(|failure| Problem::new(&URLS, failure))?;
        match servers.cluster(options).send(Method::Get, "/", None).await {
            Ok(response) if response.status == 401 => {
                Err(Problem::new(&USERNAME, ServerError::from_response(&response).failure()))
            }
            Err(failure) if failure.kind == FailureKind::Fatal => Err(Problem::new(&URLS, failure)),
            _ => Ok(()),
        }
    })
}
