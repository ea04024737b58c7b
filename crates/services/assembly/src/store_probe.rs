//! Tests the store of tiered storage with a broker's credentials, for `klamm serve --check`.

use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use klamm_base::rng::random_uuid;
use klamm_config::store::Backend;
use klamm_remote::{Layout, StoreFault, StoreFaultKind, StoreRequest, backup};
use klamm_server::OsRng;
use klamm_settings::Settings;
use klamm_store::Store;
use tokio::runtime::Builder;

use crate::store::{DIRECTORY_NOTE, configured};

const TIME_LIMIT: Duration = Duration::from_secs(10);
const CONTENT: &[u8] = b"Written by klamm serve --check. It can be deleted.\n";

/// A line for the report, or why the store refuses the broker. `None` without a store that can be set up.
///
/// An unreachable store causes only a warning, because that says nothing about the settings.
pub fn probe_store(settings: &Settings) -> Option<Result<String, String>> {
    let store = configured(settings).ok()??;
    let of_store = settings.remote.store.as_ref()?;
    if let Backend::Directory(root) = &of_store.backend
        && root.try_exists().is_ok_and(|exists| !exists)
    {
        return Some(Ok(missing_directory(settings, root)));
    }
    let layout = Layout::new(of_store);
    let location = store.location(&backup::prefix(&layout));
    // Several brokers may be checked at once.
    let key = format!("{}check-{}", backup::prefix(&layout), random_uuid(&mut OsRng));
    let runtime = match Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => return Some(Ok(format!("Warning: the store was not tested: {error}."))),
    };
    let requests = send_requests(&store, &key, settings.remote.is_read_only);
    let outcome = runtime.block_on(async { tokio::time::timeout(TIME_LIMIT, requests).await });
    // A thread may hang in a file system.
    runtime.shutdown_background();
    Some(match outcome {
        Ok(Ok(actions)) => Ok(format!("The broker can {actions} objects in {location}.")),
        Ok(Err((action, fault))) if fault.kind == StoreFaultKind::Unavailable => {
            Ok(format!("Warning: cannot {action} {fault}."))
        }
        Ok(Err((action, fault))) => Err(format!("cannot {action} {fault}")),
        Err(_) => Ok(format!("Warning: {location} was not reached within {} s.", TIME_LIMIT.as_secs())),
    })
}

fn missing_directory(settings: &Settings, root: &Path) -> String {
    let root = root.display();
    match settings.log.dirs.first().is_some_and(|dir| dir.join(DIRECTORY_NOTE).exists()) {
        true => format!(
            "Warning: the store's directory {root} is missing; unless it is new, mount its file system."
        ),
        false => format!("Note: the first start creates the store's directory {root}."),
    }
}

/// Returns the actions that work, or the first that has failed.
async fn send_requests(
    store: &Store,
    key: &str,
    is_read_only: bool,
) -> Result<&'static str, (&'static str, StoreFault)> {
    // With the key as the prefix, the list is short however large the store is.
    store.list(key).await.map_err(|fault| ("list", fault))?;
    if is_read_only {
        return Ok("list");
    }
    let put = StoreRequest::Put { key: key.to_owned(), content: Box::new(Bytes::from_static(CONTENT)) };
    store.execute(put).await.map_err(|fault| ("write", fault))?;
    // The object is deleted also if it cannot be read.
    let read = store.execute(StoreRequest::Get { key: key.to_owned(), range: None }).await;
    let deleted = store.execute(StoreRequest::Delete { key: key.to_owned(), aborts_uploads: false }).await;
    read.map_err(|fault| ("read", fault))?;
    deleted.map_err(|fault| ("delete", fault))?;
    Ok("list, write, read and delete")
}
