//! The requests to a REST catalog.
//!
//! - `client`: sends them with the login, and explains their errors
//!
//! The library's own client has neither our TLS and proxies, nor signatures for Amazon, nor renewal of tokens.

mod client;

use std::collections::HashMap;

pub use client::Fault;
use client::{Client, parse};
use iceberg::spec::{
    MAIN_BRANCH, PartitionSpec, Schema, SnapshotReference, SnapshotRetention, TableMetadata,
};
use iceberg::{TableRequirement, TableUpdate};
use klamm_base::percent;
use klamm_connect_api::{Failure, Properties};
use klamm_http::Method;
use serde::Deserialize;
use serde_json::json;

use crate::options::{CatalogOptions, TableName};

/// A table as the catalog has it.
pub struct Loaded {
    pub metadata: TableMetadata,
    /// Its branches and tags, which the library's metadata does not list.
    pub refs: HashMap<String, SnapshotReference>,
    /// The properties for its object stores, by the beginnings of the locations to which they apply. The longest comes
    /// first, and the last one is empty.
    pub stores: Vec<(String, Properties)>,
}

#[derive(Deserialize)]
struct Configuration {
    defaults: Option<Properties>,
    overrides: Option<Properties>,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct TableResponse {
    metadata: TableMetadata,
    config: Option<Properties>,
    storage_credentials: Option<Vec<StorageCredential>>,
}

#[derive(Deserialize)]
struct StorageCredential {
    prefix: String,
    config: Properties,
}

#[derive(Deserialize)]
struct RefsResponse {
    metadata: Refs,
}

#[derive(Deserialize)]
struct Refs {
    refs: Option<HashMap<String, SnapshotReference>>,
}

pub struct Catalog {
    client: Client,
    /// The URL below which the namespaces are.
    base: String,
    /// The user's properties, together with those of the catalog.
    properties: Properties,
}

impl Catalog {
    /// Logs in, and asks for the catalog's configuration.
    ///
    /// # Errors
    /// The catalog cannot be reached, or refuses the login or the warehouse.
    pub async fn open(options: CatalogOptions) -> Result<Catalog, Failure> {
        let CatalogOptions { uri, headers, login, properties: given } = options;
        let client = Client::new(headers, login)?;
        let query = given.get("warehouse").map(|name| format!("?warehouse={}", percent::encode(name)));
        let url = format!("{uri}/v1/config{}", query.unwrap_or_default());
        let body = client.send(Method::Get, &url, None).await.map_err(|fault| match fault.status {
            Some(400 | 404) => {
                fault.failure.remedy("check iceberg.catalog.uri and iceberg.catalog.warehouse")
            }
            _ => fault.failure,
        })?;
        let Configuration { defaults, overrides } = parse(&body, "configuration")?;
        let mut properties = defaults.unwrap_or_default();
        properties.extend(given);
        properties.extend(overrides.unwrap_or_default());
        // The login stays with the address that the user has given, even if the catalog names another one.
        let base = match properties.get("prefix").map(|prefix| prefix.trim_matches('/')) {
            Some("") | None => format!("{uri}/v1"),
            Some(prefix) => format!("{uri}/v1/{prefix}"),
        };
        Ok(Catalog { client, base, properties })
    }

    /// Whether the catalog is Amazon's S3 Tables, which maintains its tables itself.
    pub fn is_s3_tables(&self) -> bool {
        ["rest.signing-name", "warehouse"]
            .iter()
            .any(|name| self.properties.get(*name).is_some_and(|it| it.contains("s3tables")))
    }

    fn namespace_url(&self, name: &TableName) -> String {
        let separator = self.properties.get("namespace-separator").map_or("%1F", String::as_str);
        let levels: Vec<String> = name.namespace().into_iter().map(percent::encode).collect();
        format!("{}/namespaces/{}", self.base, levels.join(separator))
    }

    fn table_url(&self, name: &TableName) -> String {
        format!("{}/tables/{}", self.namespace_url(name), percent::encode(name.table()))
    }

    /// `None` if the table or its namespace does not exist.
    ///
    /// # Errors
    /// The request has failed.
    pub async fn load(&self, name: &TableName) -> Result<Option<Loaded>, Failure> {
        match self.client.send(Method::Get, &self.table_url(name), None).await {
            Ok(body) => Ok(Some(self.loaded(&body)?)),
            Err(fault) if fault.status == Some(404) => Ok(None),
            Err(fault) => Err(fault.failure),
        }
    }

    /// Creates a table and its namespace, unless another task has just done so.
    ///
    /// # Errors
    /// A request has failed.
    pub async fn create(
        &self,
        name: &TableName,
        schema: &Schema,
        spec: &PartitionSpec,
        properties: &Properties,
    ) -> Result<(), Failure> {
        let namespace = name.namespace();
        for depth in 1..=namespace.len() {
            let request = json!({"namespace": namespace[..depth], "properties": {}});
            let created =
                self.client.send(Method::Post, &format!("{}/namespaces", self.base), Some(&request)).await;
            // The namespace may exist although the user has no right to create one.
            if let Err(fault) = created
                && !matches!(fault.status, Some(400 | 403 | 409))
            {
                return Err(fault.failure);
            }
        }
        let mut request = json!({
            "name": name.table(), "schema": schema, "partition-spec": spec, "properties": properties, "stage-create": false,
        });
        if self.properties.get("rest.signing-name").is_some_and(|service| service == "glue") {
            request["location"] = self.location_in_glue(name).await?.into();
        }
        match self
            .client
            .send(Method::Post, &format!("{}/tables", self.namespace_url(name)), Some(&request))
            .await
        {
            Err(fault) if fault.status != Some(409) => Err(fault.failure),
            _ => Ok(()),
        }
    }

    /// Glue does not choose a location for a new table, so it goes into that of its database.
    async fn location_in_glue(&self, name: &TableName) -> Result<String, Failure> {
        let body =
            self.client.send(Method::Get, &self.namespace_url(name), None).await.map_err(|it| it.failure)?;
        let namespace: serde_json::Value = parse(&body, "namespace")?;
        let folder =
            ["location", "locationUri"].into_iter().find_map(|key| namespace["properties"][key].as_str());
        let folder = folder.ok_or_else(|| {
            Failure::fatal(
                "Glue needs a location for it; give its database a location, or create the table yourself",
            )
        })?;
        Ok(format!("{}/{}", folder.trim_end_matches('/'), name.table()))
    }

    /// Applies all updates if all requirements hold. The response has no credentials, so `stores` is not to be used.
    ///
    /// # Errors
    /// The catalog has refused them, or it is not known whether it has applied them.
    pub async fn commit(
        &self,
        name: &TableName,
        requirements: &[TableRequirement],
        updates: &[TableUpdate],
    ) -> Result<Loaded, Fault> {
        let identifier = json!({"namespace": name.namespace(), "name": name.table()});
        let request = json!({"identifier": identifier, "requirements": requirements, "updates": updates});
        let body = self.client.send(Method::Post, &self.table_url(name), Some(&request)).await?;
        Ok(self.loaded(&body)?)
    }

    fn loaded(&self, body: &[u8]) -> Result<Loaded, Failure> {
        let TableResponse { metadata, config, storage_credentials } = parse(body, "table")?;
        let mut refs = parse::<RefsResponse>(body, "table")?.metadata.refs.unwrap_or_default();
        if let Some(id) = metadata.current_snapshot_id() {
            let main = || SnapshotReference::new(id, SnapshotRetention::branch(None, None, None));
            refs.entry(MAIN_BRANCH.to_owned()).or_insert_with(main);
        }
        let common = overlaid(&self.properties, config.unwrap_or_default());
        let vended = storage_credentials.unwrap_or_default().into_iter();
        let mut stores: Vec<_> = vended.map(|it| (it.prefix, overlaid(&common, it.config))).collect();
        stores.push((String::new(), common));
        stores.sort_by_key(|(prefix, _)| std::cmp::Reverse(prefix.len()));
        Ok(Loaded { metadata, refs, stores })
    }
}

fn overlaid(base: &Properties, further: Properties) -> Properties {
    let mut all = base.clone();
    // A session token belongs to its key.
    if further.contains_key("s3.access-key-id") {
        all.remove("s3.session-token");
    }
    all.extend(further);
    all
}
