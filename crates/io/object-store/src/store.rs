//! The interface of both kinds of stores.

use std::pin::Pin;

use bytes::Bytes;
use klamm_config::store::Backend;
use klamm_store_requests::{StoreFault, StoreRequest, StoreResponse, listing};

use crate::bucket::Bucket;
use crate::directory::Directory;
use crate::environment::Environment;
use crate::fault::SetupFault;
use crate::object::Listed;
use crate::providers::{azure, google, s3};

/// The result of a call. Dropping it gives up the call.
pub type StoreFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// A bucket or a directory. All calls must run on the same tokio runtime. End that runtime with `shutdown_background`:
/// dropping it would wait for threads that hang in a file system.
pub struct Store(Kind);

enum Kind {
    Directory(Directory),
    Bucket(Box<Bucket>),
}

impl Store {
    /// Reads the files with credentials and certificates, which blocks. Uses neither the network nor the store's directory.
    ///
    /// # Errors
    /// A setting or variable is invalid, or no source of credentials is usable.
    pub fn new(backend: &Backend, environment: Environment) -> Result<Store, SetupFault> {
        let connector = Bucket::connector();
        let provider = match backend {
            Backend::Directory(root) => {
                return Ok(Store(Kind::Directory(Directory::new(root.clone(), &environment))));
            }
            Backend::S3(settings) => s3::provider(settings, &environment, connector)?,
            Backend::Google(settings) => google::provider(settings, &environment, connector)?,
            Backend::Azure(settings) => azure::provider(settings, &environment, connector)?,
        };
        Ok(Store(Kind::Bucket(Box::new(Bucket::new(backend.root(), provider, environment.patience)))))
    }

    /// Creates the store's directory, which no other call does, unless [`Environment::directory_note`] says that it has
    /// existed. A bucket needs no preparation.
    ///
    /// # Errors
    /// The directory cannot be created, or is not mounted. Calls work as soon as it exists.
    pub fn prepare(&self) -> StoreFuture<'_, Result<(), StoreFault>> {
        Box::pin(async move {
            let Kind::Directory(directory) = &self.0 else { return Ok(()) };
            directory.prepare().await.map_err(|failure| failure.at(self.location("")))
        })
    }

    /// Carries out a request, with retries.
    pub fn execute(&self, request: StoreRequest) -> StoreFuture<'_, StoreResponse> {
        Box::pin(async move {
            let location = self.location(request.key());
            let response = match (&self.0, request) {
                (_, StoreRequest::Get { range: Some(range), .. }) if range.is_empty() => Ok(Bytes::new()),
                (_, StoreRequest::List { prefix }) => {
                    return Ok(listing(self.list(&prefix).await?.iter().map(|object| object.key.as_str())));
                }
                (Kind::Directory(directory), request) => directory.execute(request).await,
                (Kind::Bucket(bucket), request) => bucket.execute(request).await,
            };
            response.map_err(|failure| failure.at(location))
        })
    }

    /// All objects whose keys begin with `prefix`, in the order of their keys. Unfinished uploads are left out.
    ///
    /// # Errors
    /// As for other requests; never `NotFound`.
    pub fn list<'a>(&'a self, prefix: &'a str) -> StoreFuture<'a, Result<Vec<Listed>, StoreFault>> {
        Box::pin(async move {
            let listed = match &self.0 {
                Kind::Directory(directory) => directory.list(prefix).await,
                Kind::Bucket(bucket) => bucket.list(prefix).await,
            };
            let mut listed = listed.map_err(|failure| failure.at(self.location(prefix)))?;
            if !listed.is_sorted_by(|a, b| a.key <= b.key) {
                listed.sort_by(|a, b| a.key.cmp(&b.key));
            }
            Ok(listed)
        })
    }

    /// The name of an object in messages: `s3://bucket/key`, `gs://bucket/key`, `az://container/key`, or a path.
    pub fn location(&self, key: &str) -> String {
        match &self.0 {
            Kind::Directory(directory) => directory.location(key),
            Kind::Bucket(bucket) => bucket.location(key),
        }
    }

    /// One line for the log: the directory, or the bucket with its address, region and source of credentials.
    pub fn description(&self) -> String {
        match &self.0 {
            Kind::Directory(directory) => format!("the directory {}", directory.location("")),
            Kind::Bucket(bucket) => bucket.description(),
        }
    }
}
