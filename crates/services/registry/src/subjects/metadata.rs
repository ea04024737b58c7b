//! Properties and tags that are stored with a schema.

use std::collections::{BTreeMap, BTreeSet};

use super::json::{Fields, Object, Read, ToJson};

/// The property that repeats the number of the version, so that an earlier schema can become the latest again.
pub const VERSION_PROPERTY: &str = "confluent:version";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Metadata {
    tags: BTreeMap<String, BTreeSet<String>>,
    pub properties: BTreeMap<String, String>,
    sensitive: BTreeSet<String>,
}

impl Metadata {
    pub fn read(fields: Fields<'_>) -> Read<Metadata> {
        let read_tags =
            |tags: Fields<'_>| tags.names().map(|path| Ok((path.to_owned(), tags.text_set(path)?))).collect();
        Ok(Metadata {
            tags: fields.object("tags", read_tags)?.unwrap_or_default(),
            properties: fields.text_map("properties")?,
            sensitive: fields.text_set("sensitive")?,
        })
    }

    /// Where both have an entry, that of `other` is kept.
    pub fn merge(mut self, other: Metadata) -> Metadata {
        self.tags.extend(other.tags);
        self.properties.extend(other.properties);
        self.sensitive.extend(other.sensitive);
        self
    }

    /// The texts from which the GUID is computed.
    pub fn texts(&self) -> impl Iterator<Item = &String> {
        let tags = self.tags.iter().flat_map(|(path, tags)| [path].into_iter().chain(tags));
        tags.chain(self.properties.iter().flat_map(|(name, value)| [name, value])).chain(&self.sensitive)
    }

    /// Whether `stored` is the same. Its version counts only if this one has a version too.
    pub fn finds(&self, stored: &Metadata) -> bool {
        let has_version = self.properties.contains_key(VERSION_PROPERTY);
        let properties =
            stored.properties.iter().filter(|(name, _)| has_version || *name != VERSION_PROPERTY);
        self.tags == stored.tags && self.sensitive == stored.sensitive && properties.eq(&self.properties)
    }
}

impl ToJson for Metadata {
    fn write(&self, out: &mut String) {
        Object::default()
            .with_if(!self.tags.is_empty(), "tags", &self.tags)
            .with_if(!self.properties.is_empty(), "properties", &self.properties)
            .with_if(!self.sensitive.is_empty(), "sensitive", &self.sensitive)
            .write(out);
    }
}
