//! Dynamic configuration by resource. Kafka: `ConfigurationsImage`, `ConfigResource`.

use std::sync::Arc;

use klamm_config::Properties;

use super::SharedMap;
use crate::record::VersionedRecord;
use crate::records::ConfigRecord;

/// The kinds of things that have dynamic configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ConfigResourceType {
    Topic,
    Broker,
    BrokerLogger,
    ClientMetrics,
    Group,
    /// A number this build does not know; kept as it is.
    Other(i8),
}

impl ConfigResourceType {
    pub fn from_id(id: i8) -> ConfigResourceType {
        match id {
            2 => ConfigResourceType::Topic,
            4 => ConfigResourceType::Broker,
            8 => ConfigResourceType::BrokerLogger,
            16 => ConfigResourceType::ClientMetrics,
            32 => ConfigResourceType::Group,
            other => ConfigResourceType::Other(other),
        }
    }

    pub fn id(self) -> i8 {
        match self {
            ConfigResourceType::Topic => 2,
            ConfigResourceType::Broker => 4,
            ConfigResourceType::BrokerLogger => 8,
            ConfigResourceType::ClientMetrics => 16,
            ConfigResourceType::Group => 32,
            ConfigResourceType::Other(id) => id,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConfigResource {
    pub resource_type: ConfigResourceType,
    pub name: String,
}

impl ConfigResource {
    pub fn topic(name: impl Into<String>) -> ConfigResource {
        ConfigResource { resource_type: ConfigResourceType::Topic, name: name.into() }
    }

    pub fn broker(id: i32) -> ConfigResource {
        ConfigResource { resource_type: ConfigResourceType::Broker, name: id.to_string() }
    }

    /// The defaults of all brokers.
    pub fn cluster() -> ConfigResource {
        ConfigResource { resource_type: ConfigResourceType::Broker, name: String::new() }
    }

    /// The name under which it is stored: "01" and "+1" mean broker 1 too, as Java reads numbers.
    pub fn canonical(&self) -> ConfigResource {
        match (self.resource_type, self.name.parse()) {
            (ConfigResourceType::Broker, Ok(id)) => ConfigResource::broker(id),
            _ => self.clone(),
        }
    }

    /// Approximate size of a setting of this resource in bytes, in memory and in its record, which repeats
    /// the resource's name.
    pub(crate) fn cost(&self, (name, value): (&String, &String)) -> usize {
        const BESIDE_THE_TEXTS: usize = 100;
        BESIDE_THE_TEXTS + self.name.len() + name.len() + value.len()
    }

    /// True for the configuration of one broker, not for the defaults of all.
    pub fn is_single_broker(&self) -> bool {
        self.resource_type == ConfigResourceType::Broker && !self.name.is_empty()
    }
}

/// The dynamic configuration of one resource: values by property name.
pub type ConfigMap = Properties;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConfigsImage {
    resources: SharedMap<ConfigResource, Arc<ConfigMap>>,
    /// What all settings cost.
    bytes: usize,
}

static NONE: ConfigMap = ConfigMap::new();

impl ConfigsImage {
    /// What is set for `resource`; empty if nothing is.
    pub fn get(&self, resource: &ConfigResource) -> &ConfigMap {
        self.resources.get(resource).map_or(&NONE, |configs| configs)
    }

    /// The same map, shared between images: callers can compare the pointers to find out whether
    /// anything has changed.
    pub(crate) fn shared(&self, resource: &ConfigResource) -> Option<&Arc<ConfigMap>> {
        self.resources.get(resource)
    }

    pub fn topic(&self, name: &str) -> &ConfigMap {
        self.get(&ConfigResource::topic(name))
    }

    pub fn group(&self, id: &str) -> &ConfigMap {
        self.get(&ConfigResource { resource_type: ConfigResourceType::Group, name: id.to_owned() })
    }

    pub fn broker(&self, id: i32) -> &ConfigMap {
        self.get(&ConfigResource::broker(id))
    }

    pub fn cluster(&self) -> &ConfigMap {
        self.get(&ConfigResource::cluster())
    }

    /// Resources that have settings of their own.
    pub fn len(&self) -> usize {
        self.resources.size()
    }

    pub fn is_empty(&self) -> bool {
        self.resources.is_empty()
    }

    /// Approximate size of all settings in bytes.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// The resources with their settings, in order of type and name.
    pub fn iter(&self) -> impl Iterator<Item = (&ConfigResource, &Arc<ConfigMap>)> {
        self.resources.iter()
    }

    /// A map is only copied if an older image shares it, because a resource may have thousands of settings, each
    /// with its own record.
    pub(crate) fn replay(&mut self, record: &ConfigRecord) -> ConfigResource {
        let resource_type = ConfigResourceType::from_id(record.resource_type);
        let resource = ConfigResource { resource_type, name: record.resource_name.clone() };
        let mut new = Arc::default();
        let existing = self.resources.get_mut(&resource);
        let is_new = existing.is_none();
        let configs = Arc::make_mut(existing.unwrap_or(&mut new));
        let replaced = match &record.value {
            Some(value) => {
                self.bytes += resource.cost((&record.name, value));
                configs.insert(record.name.clone(), value.clone())
            }
            None => configs.remove(&record.name),
        };
        self.bytes -= replaced.map_or(0, |value| resource.cost((&record.name, &value)));
        if configs.is_empty() {
            self.resources.remove_mut(&resource);
        } else if is_new {
            self.resources.insert_mut(resource.clone(), new);
        }
        resource
    }

    /// A topic's settings are removed with the topic, without a record.
    pub(crate) fn remove_topic(&mut self, name: &str) {
        let resource = ConfigResource::topic(name);
        self.bytes -= self.get(&resource).iter().map(|setting| resource.cost(setting)).sum::<usize>();
        self.resources.remove_mut(&resource);
    }

    pub(crate) fn write(&self, out: &mut impl FnMut(VersionedRecord)) {
        for (resource, configs) in self.iter() {
            for (name, value) in configs.iter() {
                let record = ConfigRecord {
                    resource_type: resource.resource_type.id(),
                    resource_name: resource.name.clone(),
                    name: name.clone(),
                    value: Some(value.clone()),
                };
                out(VersionedRecord::new(record, 0));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use klamm_settings::Settings;

    use super::*;

    #[test]
    fn what_all_settings_cost_is_known() {
        let mut image = ConfigsImage::default();
        let mut set = |topic: &str, name: &str, value: Option<&str>| {
            let resource_type = ConfigResourceType::Topic.id();
            let (resource_name, name) = (topic.to_owned(), name.to_owned());
            image.replay(&ConfigRecord {
                resource_type,
                resource_name,
                name,
                value: value.map(str::to_owned),
            });
            image.bytes()
        };
        assert_eq!(set("a", "x", Some("123")), 105);
        assert_eq!(set("a", "x", Some("1")), 103);
        assert_eq!(set("bcd", "yy", Some("12")), 103 + 107);
        assert_eq!(set("bcd", "zz", None), 103 + 107);
        assert_eq!(set("a", "x", None), 107);
        image.remove_topic("bcd");
        assert_eq!(image, ConfigsImage::default());
    }

    #[test]
    fn a_map_is_copied_once_for_each_image_that_holds_it() {
        let mut image = ConfigsImage::default();
        let set = |image: &mut ConfigsImage, name: &str| {
            image.replay(&ConfigRecord {
                resource_type: ConfigResourceType::Topic.id(),
                resource_name: "t".to_owned(),
                name: name.to_owned(),
                value: Some("1".to_owned()),
            });
            std::ptr::from_ref(image.topic("t"))
        };
        let first = set(&mut image, "a");
        assert_eq!(set(&mut image, "b"), first, "changed in place, because no other image shares it");
        let old = image.clone();
        let kept = image.shared(&ConfigResource::topic("t")).cloned().expect("it has settings");
        let copy = set(&mut image, "c");
        assert_ne!(copy, first);
        assert_eq!(set(&mut image, "d"), copy);
        assert_eq!(kept.len(), 2, "who keeps a map keeps it as it was");
        assert_eq!((old.topic("t").len(), image.topic("t").len()), (2, 4));
    }

    #[test]
    fn there_is_room_for_two_settings_of_as_many_topics_as_there_may_be_partitions() {
        let settings = Settings::dev(Path::new("/nowhere"), 0, 0, &[]).expect("valid settings");
        let topic = ConfigResource::topic("a-topic.with-a-name.of-40-characters-001");
        let cost = topic.cost((&"min.insync.replicas".to_owned(), &"2".to_owned()));
        assert!(2 * cost * settings.limits.partitions <= settings.limits.config_bytes);
    }
}
