//! The REST API of a Schema Registry.

use klamm_client_core::registry::{Registry, RegistryFault};

use super::schema::{RegisteredSchema, Schema};
use crate::config::Config;
use crate::error::{Error, ErrorKind, Result};

/// A client of a Schema Registry. Nothing is cached, and every future can be dropped at any time.
///
/// A request is tried at each URL of `schema.registry.url`, and repeated `max.retries` times. A subject, version or id that
/// does not exist gives [`ErrorKind::NotFound`], and another refusal [`ErrorKind::Registry`]; both have a
/// [`registry_code`](Error::registry_code).
///
/// ```
/// # async fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
/// use klamm_client::registry::{Schema, SchemaRegistry};
///
/// let registry = SchemaRegistry::new(&config.set("schema.registry.url", "http://localhost:8081"))?;
/// let id = registry.register("temperatures-value", &Schema::avro(r#""double""#)).await?;
/// # Ok(()) }
/// ```
#[derive(Clone, Debug)]
pub struct SchemaRegistry(Registry);

impl SchemaRegistry {
    /// A client that connects with its first request. It needs no `bootstrap.servers`.
    ///
    /// # Errors
    /// `schema.registry.url` is missing, or a setting is invalid.
    ///
    /// ```
    /// # fn example() -> klamm_client::Result<()> {
    /// let config = klamm_client::Config::default()
    ///     .set("schema.registry.url", "https://registry-1:8081,https://registry-2:8081")
    ///     .set("basic.auth.user.info", "billing:secret");
    /// let registry = klamm_client::registry::SchemaRegistry::new(&config)?;
    /// # Ok(()) }
    /// ```
    pub fn new(config: &Config) -> Result<SchemaRegistry> {
        Registry::new(config.of_registry()?).map(SchemaRegistry).map_err(failed)
    }

    /// Adds a version to a subject, unless it has this schema already. Returns the id of the schema.
    ///
    /// # Errors
    /// The schema is invalid or incompatible, or a reference does not exist.
    ///
    /// ```
    /// # use klamm_client::registry::{Schema, SchemaRegistry};
    /// # async fn example(registry: SchemaRegistry, schema: Schema) -> klamm_client::Result<()> {
    /// let id = registry.register("orders-value", &schema).await?;
    /// # Ok(()) }
    /// ```
    pub async fn register(&self, subject: &str, schema: &Schema) -> Result<i32> {
        self.0.register(subject, &schema.0).await.map_err(failed)
    }

    /// The version of a subject that has this schema.
    ///
    /// # Errors
    /// There is none.
    ///
    /// ```
    /// # use klamm_client::registry::{Schema, SchemaRegistry};
    /// # async fn example(registry: SchemaRegistry, schema: Schema) -> klamm_client::Result<()> {
    /// let version = registry.look_up("orders-value", &schema).await?.version;
    /// # Ok(()) }
    /// ```
    pub async fn look_up(&self, subject: &str, schema: &Schema) -> Result<RegisteredSchema> {
        self.0.look_up(subject, &schema.0).await.map(RegisteredSchema::of).map_err(failed)
    }

    /// The reasons why the subject's compatibility level refuses this schema. There are none if it can be registered.
    ///
    /// # Errors
    /// The schema is invalid, or a reference does not exist.
    ///
    /// ```
    /// # use klamm_client::registry::{Schema, SchemaRegistry};
    /// # async fn example(registry: SchemaRegistry, schema: Schema) -> klamm_client::Result<()> {
    /// for reason in registry.incompatibilities("orders-value", &schema).await? {
    ///     eprintln!("{reason}");
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn incompatibilities(&self, subject: &str, schema: &Schema) -> Result<Vec<String>> {
        self.0.incompatibilities(subject, &schema.0).await.map_err(failed)
    }

    /// The schema with this id.
    ///
    /// # Errors
    /// There is none.
    pub async fn schema(&self, id: i32) -> Result<Schema> {
        self.0.schema(id).await.map(Schema).map_err(failed)
    }

    /// One version of a subject.
    ///
    /// # Errors
    /// The subject or the version does not exist.
    ///
    /// ```
    /// # async fn example(registry: klamm_client::registry::SchemaRegistry) -> klamm_client::Result<()> {
    /// let first = registry.version("orders-value", 1).await?;
    /// # Ok(()) }
    /// ```
    pub async fn version(&self, subject: &str, version: i32) -> Result<RegisteredSchema> {
        self.0.version(subject, Some(version)).await.map(RegisteredSchema::of).map_err(failed)
    }

    /// The latest version of a subject.
    ///
    /// # Errors
    /// The subject does not exist.
    pub async fn latest(&self, subject: &str) -> Result<RegisteredSchema> {
        self.0.version(subject, None).await.map(RegisteredSchema::of).map_err(failed)
    }

    /// The numbers of a subject's versions, without deleted ones.
    ///
    /// # Errors
    /// The subject does not exist.
    pub async fn versions(&self, subject: &str) -> Result<Vec<i32>> {
        self.0.versions(subject).await.map_err(failed)
    }

    /// The names of all subjects, without deleted ones.
    ///
    /// # Errors
    /// The registry cannot be reached, or refuses the credentials.
    pub async fn subjects(&self) -> Result<Vec<String>> {
        self.0.subjects().await.map_err(failed)
    }
}

fn failed(fault: RegistryFault) -> Error {
    Error::of_registry(fault, ErrorKind::Registry)
}
