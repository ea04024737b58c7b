//! Selects the store. Only the file counts: a client that may change dynamic settings must not redirect the records.

use klamm_config::Properties;
use klamm_config::definition::Refusal;
use klamm_config::store::Backend;

use super::aiven::{self, KEEP_KAFKA};
use super::metadata_topic::MetadataTopic;
use super::options::{METADATA_PREFIX, Options, STORE_PREFIX, setting};
use super::store::{LayoutSettings, StoreSettings};
use super::url::{ENDPOINT, Place, REGION, URL};
use crate::fault::{RemoteFault, SettingsFault};
use crate::settings::values::Values;
use crate::table;

pub(crate) const SWITCH: &str = "remote.log.storage.system.enable";
const CLASS: &str = "remote.log.storage.manager.class.name";
/// Kafka's class for a store in a directory.
pub const LOCAL_CLASS: &str = "org.apache.kafka.server.log.remote.storage.LocalTieredStorage";

/// What a node's file says about the store and the metadata topic.
pub(crate) struct Selection {
    /// `None` on a node that needs no store, and if there are faults.
    pub store: Option<StoreSettings>,
    pub upload_bytes_per_second: Option<i64>,
    pub metadata_topic: MetadataTopic,
    /// Full names of the options that the node has read.
    pub used: Vec<String>,
    pub faults: Vec<RemoteFault>,
}

impl Selection {
    /// Only a broker with tiered storage uses the options, so that only it refuses them.
    pub fn of(file: &Properties, values: &Values) -> Selection {
        let mut of_metadata = Options::new(file, METADATA_PREFIX);
        let metadata_topic = MetadataTopic::read(&mut of_metadata);
        let mut options = Options::new(file, STORE_PREFIX);
        let mut store = None;
        let mut upload_bytes_per_second = None;
        if !values.boolean(SWITCH) && setting(file, URL).is_some() {
            let name = format!("{SWITCH}=false");
            options.faults.push(RemoteFault::Contradiction { name, other: URL.to_owned() });
        }
        if values.boolean(SWITCH) && values.list("process.roles").iter().any(|role| role == "broker") {
            store = select(&mut options);
            if store.as_ref().is_some_and(|store| store.layout != LayoutSettings::LocalTieredStorage) {
                upload_bytes_per_second = aiven::upload_rate(&mut options);
            }
            options.used.append(&mut of_metadata.used);
            options.faults.append(&mut of_metadata.faults);
        }
        let Options { used, faults, .. } = options;
        Selection {
            store: store.filter(|_| faults.is_empty()),
            upload_bytes_per_second,
            metadata_topic,
            used,
            faults,
        }
    }
}

/// Makes a URL enable tiered storage, so that DescribeConfigs shows it as enabled too.
pub(crate) fn enable_by_url(file: &mut Properties) {
    if setting(file, URL).is_some() && !file.contains_key(SWITCH) {
        file.insert(SWITCH.to_owned(), "true".to_owned());
    }
}

/// Whether a property has an effect only if [`Selection::used`] contains it. `file` has the prefixes.
pub(crate) fn is_option(name: &str, file: &Properties) -> bool {
    let prefixes = [STORE_PREFIX, METADATA_PREFIX].into_iter().filter_map(|prefix| setting(file, prefix));
    let is_below_prefix =
        prefixes.chain(["rsm.config.", "rlmm.config."]).any(|prefix| name.starts_with(prefix));
    [ENDPOINT, REGION].contains(&name) || (is_below_prefix && !table::broker().contains_key(name))
}

/// The store at `s3://bucket[/prefix]`, `file:///path` or an absolute path, as `klamm.remote.storage.url` alone selects it.
///
/// # Errors
/// The text has none of these forms.
pub fn store_of_url(text: &str) -> Result<StoreSettings, SettingsFault> {
    Place::parse(text.trim())?;
    store_of_properties(&Properties::from([(URL.to_owned(), text.to_owned())]))
}

/// The store that the properties of a `server.properties` name. The roles, `remote.log.storage.system.enable` and all other
/// settings of the node are not examined. Values of config providers must have been resolved.
///
/// # Errors
/// The properties name no store, or one that a broker would refuse.
pub fn store_of_properties(properties: &Properties) -> Result<StoreSettings, SettingsFault> {
    let mut options = Options::new(properties, STORE_PREFIX);
    let store = select(&mut options);
    match options.faults.into_iter().next() {
        Some(fault) => Err(fault.into()),
        None => store.ok_or(RemoteFault::NoStore.into()),
    }
}

/// The properties of a `server.properties` that give another node the same store.
pub fn properties_of_store(file: &Properties) -> Properties {
    let prefix = setting(file, STORE_PREFIX).unwrap_or_default();
    let mut properties = file.clone();
    // A short prefix may also match settings of the broker.
    properties.retain(|name, _| {
        [CLASS, STORE_PREFIX].contains(&name.as_str())
            || name.starts_with("klamm.remote.storage.")
            || (name.starts_with(prefix) && !table::broker().contains_key(name.as_str()))
    });
    properties
}

/// Adds a fault if it returns `None`.
fn select(options: &mut Options<'_>) -> Option<StoreSettings> {
    let fault = match (setting(options.file, URL).map(Place::parse), setting(options.file, CLASS)) {
        (Some(Ok(place)), None | Some(aiven::CLASS)) => return aiven::read(options, Some(place)),
        (None, Some(aiven::CLASS)) => return aiven::read(options, None),
        (None, Some(LOCAL_CLASS)) => return local_tiered_storage(options),
        (Some(Err(fault)), _) => fault,
        (Some(Ok(_)), Some(_)) => {
            RemoteFault::Contradiction { name: CLASS.to_owned(), other: URL.to_owned() }
        }
        (None, Some(_)) => {
            let refusal = Refusal {
                reason: "Klamm has only the classes of Aiven's plug-in and Kafka's LocalTieredStorage",
                advice: "keep Kafka on these brokers; if no topic is tiered yet, set klamm.remote.storage.url instead",
            };
            RemoteFault::Refused { name: CLASS.to_owned(), refusal }
        }
        (None, None) => RemoteFault::NoStore,
    };
    options.faults.push(fault);
    None
}

/// Kafka's class reads only these options and `delete.on.close`, so others are known to have no effect.
fn local_tiered_storage(options: &mut Options<'_>) -> Option<StoreSettings> {
    if options.is_set("transferer.class") {
        options.refuse("transferer.class", "it is a Java class that Klamm does not have", KEEP_KAFKA);
    }
    if options.boolean("delete.enable") == Some(false) {
        let advice = "remove the line; to keep all records, set retention.ms=-1";
        options.refuse("delete.enable", "Klamm always deletes the objects of deleted segments", advice);
    }
    // Without it, Kafka uses a new temporary directory at each start.
    options.require("dir");
    let backend = Backend::Directory(options.text("dir")?.into());
    Some(StoreSettings { layout: LayoutSettings::LocalTieredStorage, backend })
}
