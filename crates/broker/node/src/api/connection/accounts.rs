//! The users and delegation tokens with which clients log in (Kafka: `CredentialProvider`).
//!
//! They come from the published image. Before the first one, voters could never authenticate each other and elect a leader,
//! so a node then uses its copy of the metadata log, or the users of `kafka-storage format --add-scram` if that is empty.
//! Kafka has no users at that time.

use std::sync::Arc;

use klamm_config::sasl::Secret;
use klamm_metadata::records::UserScramCredentialRecord;
use klamm_metadata::{MetadataImage, MetadataRecord};
use klamm_node_quorum::MetadataManager;
use klamm_security::sasl::scram::Hash;
use klamm_security::sasl::{Accounts, ScramCredential, TokenLogin};
use klamm_security::token::TokenKey;

pub struct ClusterAccounts<'a> {
    metadata: &'a MetadataManager,
    /// `None` while the metadata log has no records.
    image: Option<Arc<MetadataImage>>,
}

impl ClusterAccounts<'_> {
    pub fn new(metadata: &MetadataManager) -> ClusterAccounts<'_> {
        let has_records = |image: &Arc<MetadataImage>| image.features.metadata_version().is_some();
        let published = Some(metadata.common.image.get().into_inner()).filter(has_records);
        let latest = || metadata.loader.with_images(|images| Arc::new(images.settled().clone()));
        ClusterAccounts { metadata, image: published.or_else(|| Some(latest()).filter(has_records)) }
    }

    /// The last record of a user counts, so it comes first.
    fn formatted_users(&self, hash: Hash) -> impl Iterator<Item = &UserScramCredentialRecord> {
        let records = self.metadata.controller.bootstrap().records().iter().rev();
        records.filter_map(move |versioned| match &versioned.record {
            MetadataRecord::UserScramCredential(user) if user.mechanism == hash as i8 => Some(user),
            _ => None,
        })
    }
}

impl Accounts for ClusterAccounts<'_> {
    fn user(&self, hash: Hash, name: &str) -> Option<ScramCredential> {
        match &self.image {
            Some(image) => image.scram.get(hash as i8, name).map(|user| credential(user)),
            None => self.formatted_users(hash).find(|user| user.name == name).map(credential),
        }
    }

    fn any_user(&self, hash: Hash) -> Option<ScramCredential> {
        match &self.image {
            Some(image) => image.scram.first(hash as i8).map(|user| credential(user)),
            None => self.formatted_users(hash).min_by_key(|user| &user.name).map(credential),
        }
    }

    fn token(&self, token_id: &str) -> Option<TokenLogin> {
        let key = TokenKey::of(&self.metadata.common.static_settings.security.tokens)?;
        let password = Secret::new(key.password(token_id));
        let token = self.image.as_ref()?.delegation_tokens.get(token_id)?;
        Some(TokenLogin {
            owner_name: token.owner_name().to_owned(),
            password,
            expiry_ms: token.expires_at_ms(),
        })
    }

    fn salt_key(&self) -> &[u8] {
        self.metadata.common.cluster_id.as_bytes()
    }
}

fn credential(user: &UserScramCredentialRecord) -> ScramCredential {
    ScramCredential {
        salt: user.salt.clone(),
        iterations: user.iterations,
        stored_key: user.stored_key.clone(),
        server_key: user.server_key.clone(),
    }
}
