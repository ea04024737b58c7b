//! The object stores of a table.

use std::cell::RefCell;
use std::collections::HashMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use futures::{StreamExt, stream};
use iceberg::io::{FileIO, OutputFile};
use klamm_config::store::Backend;
use klamm_connect_api::{Bytes, Failure, Properties};
use klamm_store::{Environment, Store};
use klamm_store_requests::{StoreFault, StoreFaultKind, StoreRequest};

use crate::options::{Location, backend};

/// Number of small requests that run at once.
pub const REQUESTS_AT_ONCE: usize = 8;

/// A file that the library writes to memory. It is uploaded as a whole, so that the library never sees a failure of a store.
pub struct Scratch {
    memory: FileIO,
    pub path: String,
}

impl Scratch {
    pub fn new(path: String) -> Scratch {
        Scratch { memory: FileIO::new_with_memory(), path }
    }

    /// # Errors
    /// A fatal failure if the library refuses the path.
    pub fn output(&self) -> Result<OutputFile, Failure> {
        self.memory.new_output(&self.path).map_err(Failure::fatal)
    }

    /// Uploads the closed file.
    ///
    /// # Errors
    /// The store has failed.
    pub async fn upload(self, storage: &Storage) -> Result<String, Failure> {
        let content = self.output()?.to_input_file().read().await.map_err(Failure::fatal)?;
        storage.write(&self.path, content).await?;
        Ok(self.path)
    }
}

pub struct Storage {
    /// As [`Loaded::stores`](crate::catalog::Loaded::stores).
    properties: Vec<(String, Properties)>,
    /// The folders in which the worker allows files.
    folders: Vec<PathBuf>,
    /// The stores by the position of their properties and by their root.
    open: RefCell<HashMap<(usize, String), Rc<Store>>>,
}

impl Storage {
    pub fn new(properties: Vec<(String, Properties)>, folders: Vec<PathBuf>) -> Storage {
        Storage { properties, folders, open: RefCell::default() }
    }

    /// Takes the credentials from the catalog's latest response. Connections stay open unless they have changed.
    pub fn renew(&mut self, properties: Vec<(String, Properties)>) {
        if self.properties != properties {
            self.properties = properties;
            self.open.take();
        }
    }

    /// The store that has a location, and the key in it.
    ///
    /// # Errors
    /// A fatal failure if the store is not supported or not allowed, or there are no credentials for it.
    pub fn resolve(&self, path: &str) -> Result<(Rc<Store>, String), Failure> {
        let location = Location::parse(path);
        let position =
            self.properties.iter().position(|(prefix, _)| path.starts_with(prefix)).unwrap_or_default();
        let (chosen, key) = match location.scheme {
            "file" => self.directory(&location)?,
            _ => (
                backend(&location, &self.properties[position].1).map_err(Failure::fatal)?,
                location.key.to_owned(),
            ),
        };
        let name = (position, format!("{} {}", location.authority, chosen.root()));
        if let Some(store) = self.open.borrow().get(&name) {
            return Ok((store.clone(), key));
        }
        let store = Rc::new(Store::new(&chosen, Environment::of_process()).map_err(Failure::fatal)?);
        self.open.borrow_mut().insert(name, store.clone());
        Ok((store, key))
    }

    /// A catalog chooses the locations, so it must not reach other files of the worker. The store refuses `..` in a key.
    fn directory(&self, location: &Location<'_>) -> Result<(Backend, String), Failure> {
        let path = Path::new("/").join(location.key);
        for folder in self.folders.iter().filter(|_| location.authority.is_empty()) {
            let Ok(folder) = std::path::absolute(folder) else { continue };
            if let Some(key) = path.strip_prefix(&folder).ok().and_then(Path::to_str) {
                return Ok((Backend::Directory(folder), key.to_owned()));
            }
        }
        Err(Failure::fatal(format!(
            "the file {} is outside the folders that the worker allows; add its folder to the worker's setting \
             klamm.connect.file.folders",
            path.display()
        )))
    }

    async fn execute(
        &self,
        path: &str,
        request: impl FnOnce(String) -> StoreRequest,
    ) -> Result<Bytes, Failure> {
        let (store, key) = self.resolve(path)?;
        store.execute(request(key)).await.map_err(failure_of)
    }

    /// # Errors
    /// The store has failed.
    pub async fn write(&self, path: &str, content: Bytes) -> Result<(), Failure> {
        self.execute(path, |key| StoreRequest::Put { key, content: Box::new(content) }).await.map(drop)
    }

    /// Reads a file, or a range of it.
    ///
    /// # Errors
    /// The store has failed, or the file is missing or shorter.
    pub async fn read(&self, path: &str, range: Option<Range<u64>>) -> Result<Bytes, Failure> {
        let expected = range.as_ref().map(|range| range.end.saturating_sub(range.start));
        let bytes = self.execute(path, |key| StoreRequest::Get { key, range }).await?;
        match expected {
            Some(len) if len != bytes.len() as u64 => {
                Err(Failure::fatal(format!("{path} is shorter than its table says")))
            }
            _ => Ok(bytes),
        }
    }

    /// Tries to delete all these files.
    ///
    /// # Errors
    /// The first failure.
    pub async fn delete(&self, paths: impl IntoIterator<Item = String>) -> Result<(), Failure> {
        let delete = async |path: String| {
            self.execute(&path, |key| StoreRequest::Delete { key, aborts_uploads: false }).await.map(drop)
        };
        let results: Vec<_> =
            stream::iter(paths).map(delete).buffer_unordered(REQUESTS_AT_ONCE).collect().await;
        results.into_iter().collect()
    }

    /// Deletes files that no snapshot has ever had. If that fails, they only take up space.
    pub async fn discard(&self, paths: impl IntoIterator<Item = String>) {
        if let Err(failure) = self.delete(paths).await {
            tracing::warn!("files of an abandoned commit stay in the store: {failure}");
        }
    }
}

/// A refusal needs an operator. A missing file may have been replaced and expired since the table was loaded.
fn failure_of(fault: StoreFault) -> Failure {
    if fault.kind == StoreFaultKind::Refused { Failure::fatal(fault) } else { Failure::transient(fault) }
}
