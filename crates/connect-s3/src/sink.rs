//! The task: it passes records to the writer, and carries out its uploads.

use std::time::{SystemTime, UNIX_EPOCH};

use klamm_config::settings::remote::{Backend, CredentialSource, S3Settings};
use klamm_connect_api::{
    Bytes, Connector, Context, Failure, FailureKind, Problem, Setting, Settings, Sink, SinkOffsets,
    SinkRecord, TopicPartition,
};
use klamm_remote::store::{StoreFaultKind, StoreRequest};
use klamm_store::{Environment, Store};

use crate::object::Object;
use crate::settings::{BUCKET, IS_PATH_STYLE, KEY_ID, PART_SIZE, REGION, SECRET, SETTINGS, URL};
use crate::writer::Writer;

pub struct S3Sink {
    writer: Writer,
    store: Store,
    context: Context,
    /// A call has failed or was dropped, so that the writer does not know what is stored.
    is_interrupted: bool,
}

/// # Errors
/// Only one half of the access key is given.
pub fn backend(settings: &Settings) -> Result<Backend, Problem> {
    let given = |setting: &Setting| Some(settings.text(setting).to_owned()).filter(|text| !text.is_empty());
    let credentials = match (given(&KEY_ID), given(&SECRET)) {
        (Some(access_key_id), Some(secret_access_key)) => {
            CredentialSource::Static { access_key_id, secret_access_key, session_token: None }
        }
        (None, None) => CredentialSource::Chain,
        _ => {
            return Err(Problem::new(
                &KEY_ID,
                "aws.access.key.id and aws.secret.access.key must be set together",
            ));
        }
    };
    Ok(Backend::S3(Box::new(S3Settings {
        bucket: settings.text(&BUCKET).to_owned(),
        region: given(&REGION),
        endpoint: given(&URL),
        is_path_style: Some(settings.flag(&IS_PATH_STYLE)),
        part_bytes: Some(settings.number(&PART_SIZE) as usize),
        credentials,
        ..S3Settings::default()
    })))
}

impl S3Sink {
    /// # Errors
    /// A fatal failure if the settings cannot be used, or there are no credentials.
    pub fn new(
        settings: &Settings,
        context: &Context,
        backend: &Backend,
        environment: Environment,
    ) -> Result<S3Sink, Failure> {
        let store = Store::new(backend, environment).map_err(Failure::fatal)?;
        tracing::info!("connector {} writes to {}", context.connector, store.description());
        Ok(S3Sink { writer: Writer::new(settings)?, store, context: context.clone(), is_interrupted: false })
    }

    /// The first commit also fails if another task has the partition by now.
    async fn upload_all(&mut self) -> Result<(), Failure> {
        while let Some(upload) = self.writer.next_upload() {
            let mut offsets = SinkOffsets::new();
            offsets.insert(upload.partition.clone(), upload.before);
            self.context.commit(&offsets).await?;
            for object in upload.objects {
                self.upload(object).await?;
            }
            offsets.insert(upload.partition, upload.after);
            self.context.commit(&offsets).await?;
        }
        Ok(())
    }

    async fn upload(&self, object: Object) -> Result<(), Failure> {
        let (key, packing) = (object.key.clone(), self.writer.packing);
        // Compression can take seconds, during which the task's consumer must send heartbeats.
        let packed = tokio::task::spawn_blocking(move || object.into_content(packing))
            .await
            .map_err(Failure::fatal)?;
        let content = Box::new(Bytes::from(
            packed.map_err(|error| Failure::fatal(error).context("cannot compress an object"))?,
        ));
        match self.store.execute(StoreRequest::Put { key, content }).await {
            Ok(_) => Ok(()),
            Err(fault) if fault.kind == StoreFaultKind::Refused => Err(Failure::fatal(fault)),
            Err(fault) => Err(Failure::transient(fault)),
        }
    }
}

impl Connector for S3Sink {
    const SETTINGS: &'static [Setting] = SETTINGS;

    fn check(settings: &Settings) -> Vec<Problem> {
        [Writer::new(settings).err(), backend(settings).err()].into_iter().flatten().collect()
    }

    async fn open(settings: &Settings, context: &Context) -> Result<S3Sink, Failure> {
        S3Sink::new(settings, context, &backend(settings)?, Environment::of_process())
    }
}

impl Sink for S3Sink {
    const FLUSHES_CHEAPLY: bool = true;

    async fn assigned(
        &mut self,
        partitions: &[TopicPartition],
        offsets: &mut SinkOffsets,
    ) -> Result<(), Failure> {
        partitions.iter().for_each(|partition| self.writer.assign(partition, offsets.get(partition)));
        Ok(())
    }

    async fn put(&mut self, records: Vec<SinkRecord>) -> Result<(), Failure> {
        let now_ms = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as i64;
        let was_interrupted = std::mem::replace(&mut self.is_interrupted, true);
        if was_interrupted {
            return Err(Failure::transient(
                "an upload was interrupted, and must be repeated from the committed offsets",
            ));
        }
        self.writer.tick(now_ms);
        self.upload_all().await?;
        for record in records {
            let added = match self.writer.add(&record, now_ms) {
                Err(failure) if failure.kind == FailureKind::BadRecord => {
                    self.context.reject(&record.origin, failure).await
                }
                added => added,
            };
            // The records before one that stops the task are stored, so that an operator can skip only that one.
            if added.is_err() {
                self.writer.close_all();
            }
            self.upload_all().await?;
            added?;
        }
        self.is_interrupted = false;
        Ok(())
    }

    async fn flush(&mut self, offsets: &mut SinkOffsets) -> Result<(), Failure> {
        if std::mem::replace(&mut self.is_interrupted, true) {
            offsets.clear();
            return Ok(());
        }
        for (partition, position) in &*offsets {
            self.writer.reach(partition, position.offset);
        }
        self.upload_all().await?;
        self.writer.durable(offsets);
        self.is_interrupted = false;
        Ok(())
    }

    async fn revoked(&mut self, partitions: &[TopicPartition]) -> Result<(), Failure> {
        partitions.iter().for_each(|partition| self.writer.revoke(partition));
        Ok(())
    }
}
