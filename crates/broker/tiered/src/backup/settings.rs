//! The users, quotas and dynamic settings in a backup.
//!
//! The readable content has null in place of each secret. With a key, the member `sealed` has the whole
//! content again, with the secrets.

use std::collections::BTreeMap;
use std::fmt;

use bytes::Bytes;
use klamm_base::Uuid;
use klamm_metadata::MetadataImage;
use klamm_metadata::image::ConfigResourceType;
use klamm_settings::table;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::document::{self, BackupFault, Document, decode_envelope, text};
use super::member::{self, Member};
use super::sealing::Key;

pub const SETTINGS_OBJECT: &str = "settings.json";
const LINK_PREFIX: &str = "klamm.link.";

/// The content of `settings.json`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SavedSettings {
    pub credentials: Vec<SavedCredential>,
    pub quotas: Vec<SavedQuota>,
    /// Those of topics are saved with the topics.
    pub settings: Vec<SavedSetting>,
    /// The number of tokens and the levels of features are only reported by a restore.
    pub delegation_tokens: usize,
    pub features: BTreeMap<String, i16>,
    /// The object has a sealed part, but the reader has no key or another one.
    #[serde(skip)]
    pub is_locked: bool,
}

/// What a user has for one mechanism of SCRAM.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SavedCredential {
    pub user: String,
    pub mechanism: i8,
    /// `None` if the writer or the reader lacks the key.
    pub keys: Option<SavedKeys>,
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct SavedKeys {
    pub iterations: i32,
    #[serde(with = "member")]
    pub salt: Bytes,
    #[serde(with = "member")]
    pub stored_key: Bytes,
    #[serde(with = "member")]
    pub server_key: Bytes,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SavedQuota {
    /// Names by type, where `None` is the default of the type.
    pub entity: BTreeMap<String, Option<String>>,
    pub name: String,
    #[serde(with = "member")]
    pub value: f64,
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct SavedSetting {
    /// The code of the protocol.
    pub resource_type: i8,
    pub resource: String,
    pub name: String,
    /// `None` for a secret if the writer or the reader lacks the key.
    pub value: Option<String>,
}

impl SavedSettings {
    pub fn of(image: &MetadataImage) -> SavedSettings {
        let credentials = image.scram.iter().map(|record| SavedCredential {
            user: record.name.clone(),
            mechanism: record.mechanism,
            keys: Some(SavedKeys {
                iterations: record.iterations,
                salt: record.salt.clone(),
                stored_key: record.stored_key.clone(),
                server_key: record.server_key.clone(),
            }),
        });
        let quotas = image.client_quotas.iter().flat_map(|(entity, values)| {
            values.iter().map(move |(name, &value)| SavedQuota {
                entity: entity.clone(),
                name: name.clone(),
                value,
            })
        });
        let resources =
            image.configs.iter().filter(|(resource, _)| resource.resource_type != ConfigResourceType::Topic);
        let settings = resources.flat_map(|(resource, values)| {
            let is_broker = resource.resource_type == ConfigResourceType::Broker;
            let saved = values.iter().filter(move |(name, _)| !is_broker || !is_left_out(name));
            saved.map(move |(name, value)| SavedSetting {
                resource_type: resource.resource_type.id(),
                resource: resource.name.clone(),
                name: name.clone(),
                value: Some(value.clone()),
            })
        });
        let features = image.features.finalized().into_iter().map(|(name, level)| (name.to_owned(), level));
        SavedSettings {
            credentials: credentials.collect(),
            quotas: quotas.collect(),
            settings: settings.collect(),
            delegation_tokens: image.delegation_tokens.len(),
            features: features.collect(),
            is_locked: false,
        }
    }

    /// The checksum of the result covers the secrets, so it must not be stored.
    pub fn encode(&self, key: Option<&Key>, random: Uuid) -> Document {
        let mut content = document::to_json(&self.without_secrets());
        let Some(key) = key else { return Document::new(&content) };
        let whole = document::to_json(self);
        let sealed = key.seal(SETTINGS_OBJECT, whole.to_string().as_bytes(), random);
        content["key_id"] = key.id().to_string().into();
        content["sealed"] = sealed.to_json();
        let mut document = Document::new(&content);
        document.checksum = Document::new(&whole).checksum;
        document
    }

    /// The content and the time of an object. Without its key, the secrets are missing.
    ///
    /// # Errors
    /// [`BackupFault`]
    pub fn decode(object: &[u8], key: Option<&Key>) -> Result<(SavedSettings, i64), BackupFault> {
        let (mut content, time_ms) = decode_envelope(object)?;
        if let Some(key) = key
            && text(&content["key_id"]) == Some(key.id().to_string())
        {
            content = open(&content["sealed"], key).ok_or(BackupFault::Malformed)?;
        }
        let is_locked = !content["sealed"].is_null();
        Ok((SavedSettings { is_locked, ..document::from_json(content)? }, time_ms))
    }

    fn without_secrets(&self) -> SavedSettings {
        let mut public = self.clone();
        public.credentials.iter_mut().for_each(|credential| credential.keys = None);
        public
            .settings
            .iter_mut()
            .filter(|setting| setting.is_secret())
            .for_each(|setting| setting.value = None);
        public
    }
}

impl SavedSetting {
    /// An unknown setting counts as secret, because it may be the password of a plug-in.
    pub fn is_secret(&self) -> bool {
        let rows = match ConfigResourceType::from_id(self.resource_type) {
            ConfigResourceType::Broker => return klamm_settings::is_secret(&self.name),
            ConfigResourceType::Group => table::group(),
            ConfigResourceType::ClientMetrics => table::client_metrics(),
            _ => return true,
        };
        rows.get(self.name.as_str()).is_none_or(|row| row.sensitive())
    }
}

/// A restored cluster must not begin to copy, so the backup has neither links nor their secrets. Only the state remains,
/// by which a restore can name the link.
fn is_left_out(name: &str) -> bool {
    name.starts_with(LINK_PREFIX) && link_of(name).is_none()
}

/// The name of the link whose state is in this setting of the cluster.
pub fn link_of(setting: &str) -> Option<&str> {
    setting.strip_prefix(LINK_PREFIX)?.strip_suffix(".state").filter(|name| !name.contains('.'))
}

fn open(sealed: &Value, key: &Key) -> Option<Value> {
    let sealed = Bytes::from_json(sealed)?;
    let plain = key.open(SETTINGS_OBJECT, &sealed)?;
    serde_json::from_slice(&plain).ok()
}

impl fmt::Debug for SavedKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SavedKeys").finish_non_exhaustive()
    }
}

impl fmt::Debug for SavedSetting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SavedSetting").field("name", &self.name).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroU32;

    use super::*;

    fn example(secret: &'static str) -> SavedSettings {
        let setting = |name: &str, value: &str| SavedSetting {
            resource_type: 4,
            resource: "1".into(),
            name: name.into(),
            value: Some(value.into()),
        };
        let keys = SavedKeys {
            iterations: 4_096,
            salt: "salt".into(),
            stored_key: secret.into(),
            server_key: "key".into(),
        };
        SavedSettings {
            credentials: vec![SavedCredential { user: "alice".into(), mechanism: 1, keys: Some(keys) }],
            quotas: vec![SavedQuota {
                entity: BTreeMap::from([("user".into(), None)]),
                name: "request_percentage".into(),
                value: 0.1,
            }],
            settings: vec![
                setting("log.retention.ms", "5"),
                setting("listener.name.a.ssl.key.password", secret),
                setting("unknown", secret),
            ],
            ..SavedSettings::default()
        }
    }

    #[test]
    fn secrets_come_back_only_with_the_key() {
        let [key, other] = ["a", "b"].map(|secret| Key::derive(secret, Uuid::ONE, NonZeroU32::MIN));
        let saved = example("top-secret");
        let sealed = saved.encode(Some(&key), Uuid::ONE).into_object(7);
        let plain = saved.encode(None, Uuid::ONE).into_object(7);
        assert_eq!(SavedSettings::decode(&sealed, Some(&key)), Ok((saved, 7)));
        for (object, key) in [(&sealed, None), (&sealed, Some(&other)), (&plain, Some(&key))] {
            let shown = String::from_utf8_lossy(object);
            assert!(!shown.contains("top-secret") && !shown.contains("stored_key"));
            let (read, _) = SavedSettings::decode(object, key).expect("intact");
            let values = Vec::from_iter(read.settings.iter().map(|setting| setting.value.as_deref()));
            assert_eq!(values, [Some("5"), None, None]);
            assert_eq!(read.is_locked, *object == sealed);
        }
    }

    #[test]
    fn of_a_link_only_the_name_is_saved() {
        assert!(
            is_left_out("klamm.link.old.client.sasl.jaas.config")
                && is_left_out("klamm.link.old.client.state")
        );
        assert!(!is_left_out("klamm.link.old.state") && !is_left_out("klamm.links.fetch.memory.bytes"));
        assert_eq!(link_of("klamm.link.old.state"), Some("old"));
    }

    #[test]
    fn the_checksum_follows_the_plain_content() {
        let key = Key::derive("a", Uuid::ONE, NonZeroU32::MIN);
        let checksum = |secret, random| example(secret).encode(Some(&key), random).checksum;
        assert_eq!(checksum("x", Uuid::ONE), checksum("x", Uuid::ZERO));
        assert_ne!(checksum("x", Uuid::ONE), checksum("y", Uuid::ONE));
    }
}
